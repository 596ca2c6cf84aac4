// Changes of a document as replacements of text, so that all other bytes stay. Printing the changed tree would reformat the whole document.
// Each function returns `null` for a shape that it does not handle. `document.ts` verifies each result.

import { isAlias, isCollection, isMap, isScalar, isSeq, type YAMLMap, type YAMLSeq } from 'yaml';
import { blockEntry, blockItem, flow, flowEntry, type Quote, scalar } from './render';
import { indexOfKey, keyOf, type Source } from './source';
import { isEmpty, type Path, type Value } from './value';

/** A new key goes before the first existing key that follows it in one of these lists, and otherwise to the end. */
const KEY_ORDERS = [
  ['apiVersion', 'kind', 'metadata', 'spec'],
  ['parentRefs', 'hostnames', 'rules'],
  ['matches', 'filters', 'backendRefs', 'timeouts'],
  ['type', 'value'],
];

/** Writes `value` at `path`, whose parent must exist. */
export function put(source: Source, path: Path, value: Value): string | null {
  const parent = source.node(path.slice(0, -1));
  const step = path.at(-1);
  if (step === undefined || !isCollection(parent)) return null;
  const index = isMap(parent) ? indexOfKey(parent, step) : Number(step);
  if (isMap(parent) && index < 0) return addKey(source, parent, String(step), value);
  if (isSeq(parent) && index >= parent.items.length) return addItem(source, parent, parent.items.length, value);

  const old = source.node(path);
  const isScalarValue = typeof value !== 'object' || value === null;
  const isInline = isAlias(old) || (isCollection(old) ? old.flow : isScalar(old) && source.end(old) > source.start(old));
  const wasFlow = isCollection(old) && old.flow && old.items.length > 0;
  if (isInline && (parent.flow || wasFlow || isScalarValue || isEmpty(value))) {
    const quote = quoteOf(old);
    const text = isScalarValue && (quote || !parent.flow) ? scalar(value, quote) : flow(value);
    return source.splice(source.start(old), source.end(old), text);
  }
  if (parent.flow) return null;
  const item = parent.items[index];
  const start = isSeq(parent) ? source.dash(parent, index) : source.start(item);
  const lines = isSeq(parent) ? blockItem(value, source.style()) : blockEntry(String(step), value, source.style());
  return source.splice(start, source.end(item), lines.join(newLine(source, start)));
}

/** Inserts an item into a list that has items. */
export function addItem(source: Source, list: YAMLSeq, index: number, value: Value): string | null {
  if (list.items.length === 0) return null;
  if (list.flow) return addToFlow(source, list, index, flow(value));
  const neighbour = list.items[Math.max(index - 1, 0)];
  const lines =
    isCollection(neighbour) && neighbour.flow && neighbour.items.length > 0 ? [`- ${flow(value)}`] : blockItem(value, source.style());
  const separator = newLine(source, source.dash(list, 0));
  const offset = index === 0 ? source.itemLines(list, 0)[0] - 1 : source.itemLines(list, index - 1)[1];
  return source.splice(offset, offset, separator + lines.join(separator));
}

/** Removes a key or an item that is not the only one. The comments above an item describe it, so they go with it. */
export function drop(source: Source, path: Path): string | null {
  const parent = source.node(path.slice(0, -1));
  if (!isCollection(parent) || parent.items.length < 2) return null;
  const index = isMap(parent) ? indexOfKey(parent, path.at(-1)) : Number(path.at(-1));
  const [previous, item, next] = [parent.items[index - 1], parent.items[index], parent.items[index + 1]];
  if (!item) return null;
  if (parent.flow)
    return next ? source.splice(source.start(item), source.start(next), '') : source.splice(source.end(previous), source.end(item), '');
  if (isSeq(parent)) {
    const [start, end] = source.itemLines(parent, index);
    return source.splice(start, end + 1, '');
  }
  const [start, end] = [source.start(item), source.lineEnd(source.end(item))];
  if (source.text.slice(source.lineStart(start), start).trim() === '') return source.splice(source.lineStart(start), end + 1, '');
  // The key follows a dash, so what comes next moves up to that dash.
  return source.splice(start, end + source.text.slice(end).search(/\S/), '');
}

/** Exchanges the items `index` and `index + 1`, with their comments. */
export function exchange(source: Source, list: YAMLSeq, index: number): string {
  const span = (position: number): [number, number] =>
    list.flow ? [source.start(list.items[position]), source.end(list.items[position])] : source.itemLines(list, position);
  const [first, second] = [span(index), span(index + 1)];
  const { text } = source;
  return source.splice(first[0], second[1], text.slice(...second) + text.slice(first[1], second[0]) + text.slice(...first));
}

function addKey(source: Source, map: YAMLMap, key: string, value: Value): string | null {
  if (map.items.length === 0) return null;
  const later = KEY_ORDERS.flatMap((order) => (order.includes(key) ? order.slice(order.indexOf(key) + 1) : []));
  const found = map.items.findIndex((pair) => later.includes(keyOf(pair) ?? ''));
  const index = found < 0 ? map.items.length : found;
  if (map.flow) return addToFlow(source, map, index, flowEntry(key, value));
  const first = source.start(map.items[0]);
  const separator = newLine(source, first);
  const text = blockEntry(key, value, source.style()).join(separator);
  if (index === 0) return source.splice(first, first, text + separator);
  const offset = source.lineEnd(source.end(map.items[index - 1]));
  return source.splice(offset, offset, separator + text);
}

function addToFlow(source: Source, collection: YAMLMap | YAMLSeq, index: number, text: string): string {
  const first = source.start(collection.items[0]);
  const hasLines = source.lineStart(first) > source.start(collection);
  const separator = hasLines ? `,${newLine(source, first)}` : ', ';
  if (index === 0) return source.splice(first, first, text + separator);
  const offset = source.end(collection.items[index - 1]);
  return source.splice(offset, offset, separator + text);
}

/** A line end, and the spaces up to the column of `offset`. */
function newLine(source: Source, offset: number): string {
  return '\n' + ' '.repeat(source.column(offset));
}

function quoteOf(node: unknown): Quote {
  // The quotes of an empty string are not a choice of the author.
  if (!isScalar(node) || node.value === '') return '';
  return node.type === 'QUOTE_DOUBLE' ? '"' : node.type === 'QUOTE_SINGLE' ? "'" : '';
}
