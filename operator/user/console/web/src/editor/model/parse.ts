// Reads YAML as kubectl does: version 1.1 with merge keys, but dates and numbers such as 1:30 stay strings.

import { type Document, isMap, isNode, isScalar, isSeq, parseDocument, type Tags } from 'yaml';
import type { Path, Value } from './value';

export interface Parsed {
  tree: Document.Parsed;
  /** `undefined` if the text has an error. */
  value: Value | undefined;
  error: { line: number; message: string } | null;
}

const withoutTimes = (tags: Tags): Tags =>
  tags.filter((tag) => typeof tag === 'string' || (tag.format !== 'TIME' && !tag.tag.endsWith(':timestamp')));

export function parse(text: string): Parsed {
  const tree = parseDocument(text, { version: '1.1', customTags: withoutTimes, keepSourceTokens: true, prettyErrors: false });
  const [error] = tree.errors;
  if (error) {
    const message =
      error.code === 'MULTIPLE_DOCS' ? 'The editor takes one document. Remove the line "---" and what follows it.' : error.message;
    return { tree, value: undefined, error: { line: lineAt(text, error.pos[0]), message } };
  }
  try {
    // The copy separates an alias from its anchor, and throws for an alias inside its own anchor.
    return { tree, value: JSON.parse(JSON.stringify(tree.toJS() ?? null)) as Value, error: null };
  } catch (cause) {
    return {
      tree,
      value: undefined,
      error: { line: 1, message: String(cause instanceof Error ? cause.message : cause).split('\n')[0] ?? '' },
    };
  }
}

/** The line of a field, from 1. For a field that is missing, it is the line of the closest parent. */
export function lineOf(text: string, path: Path): number {
  let node: unknown = parse(text).tree.contents;
  let offset = isNode(node) ? (node.range?.[0] ?? 0) : 0;
  for (const step of path) {
    const pair = isMap(node) ? node.items.find(({ key }) => isScalar(key) && key.source === step) : undefined;
    const start = isSeq(node) && typeof step === 'number' ? node.items[step] : pair?.key;
    if (!isNode(start)) break;
    offset = start.range?.[0] ?? offset;
    node = pair ? pair.value : start;
  }
  return lineAt(text, offset);
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}
