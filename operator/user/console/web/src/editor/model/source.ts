// Where the nodes of a document are in its text. The text has only LF as line ends.

import { isCollection, isMap, isNode, isPair, isScalar, isSeq, type Pair, visit, type YAMLMap, type YAMLSeq } from 'yaml';
import { parse, type Parsed } from './parse';
import { KUBECTL, type Style } from './render';
import type { Path } from './value';

export class Source {
  readonly parsed: Parsed;

  constructor(readonly text: string) {
    this.parsed = parse(text);
  }

  /** The node that is written at `path`. It follows neither aliases nor merge keys. */
  node(path: Path): unknown {
    let node: unknown = this.parsed.tree.contents;
    for (const step of path) {
      if (isSeq(node) && typeof step === 'number') node = node.items[step];
      else node = isMap(node) ? node.items.find((pair) => keyOf(pair) === step)?.value : undefined;
    }
    return node;
  }

  start(node: unknown): number {
    if (isPair(node)) return this.start(node.key);
    return isNode(node) ? (node.range?.[0] ?? 0) : 0;
  }

  /** The end of the last value in a node. The range of a block collection would include the comments after it. */
  end(node: unknown): number {
    if (isPair(node)) return this.end(node.value ?? node.key);
    if (isCollection(node) && !node.flow) return this.end(node.items.at(-1));
    const end = isNode(node) ? (node.range?.[1] ?? 0) : 0;
    return this.text.slice(0, end).trimEnd().length;
  }

  /** The offset of the dash of an item of a block sequence. */
  dash(list: YAMLSeq, index: number): number {
    const items = list.srcToken?.type === 'block-seq' ? list.srcToken.items : [];
    const dashes = items.flatMap((item) => item.start.filter((token) => token.type === 'seq-item-ind'));
    return dashes[index]?.offset ?? this.start(list);
  }

  lineStart(offset: number): number {
    return offset === 0 ? 0 : this.text.lastIndexOf('\n', offset - 1) + 1;
  }

  lineEnd(offset: number): number {
    const end = this.text.indexOf('\n', offset);
    return end < 0 ? this.text.length : end;
  }

  column(offset: number): number {
    return offset - this.lineStart(offset);
  }

  /** The whole lines of an item of a block sequence, with the comments directly above it, and without the last line end. */
  itemLines(list: YAMLSeq, index: number): [number, number] {
    const floor = index > 0 ? this.end(list.items[index - 1]) : 0;
    let start = this.lineStart(this.dash(list, index));
    while (start > 0) {
      const above = this.lineStart(start - 1);
      if (above < floor || !this.text.slice(above, start).trimStart().startsWith('#')) break;
      start = above;
    }
    return [start, this.lineEnd(this.end(list.items[index]))];
  }

  /** The indentation of the first nested mapping and of the first nested list. */
  style(): Style {
    const found: Partial<Style> = {};
    visit(this.parsed.tree, {
      Pair: (_, { key, value }) => {
        if (!isCollection(value) || value.flow) return;
        const column = this.column(this.start(key));
        if (isSeq(value)) found.dashIndent ??= this.column(this.dash(value, 0)) - column;
        else found.indent ??= this.column(this.start(value.items[0])) - column;
      },
    });
    return { ...KUBECTL, ...found };
  }

  splice(from: number, to: number, text: string): string {
    return this.text.slice(0, from) + text + this.text.slice(to);
  }
}

export function keyOf(pair: Pair): string | undefined {
  return isScalar(pair.key) ? pair.key.source : undefined;
}

export function indexOfKey(map: YAMLMap, key: string | number | undefined): number {
  return map.items.findIndex((pair) => keyOf(pair) === key);
}
