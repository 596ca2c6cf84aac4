// The content of a document as plain data, and paths into it. A draft can have any shape, so each reader tolerates wrong types.

export type Value = null | boolean | number | string | Value[] | Mapping;
export interface Mapping {
  [key: string]: Value | undefined;
}
export type Path = readonly (string | number)[];

export function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function at(root: Value | undefined, path: Path): Value | undefined {
  let value = root;
  for (const step of path) {
    if (typeof step === 'number') value = Array.isArray(value) ? value[step] : undefined;
    else value = isMapping(value) && Object.hasOwn(value, step) ? value[step] : undefined;
  }
  return value;
}

/** A scalar as the text of an input; empty for anything else. */
export function textAt(root: Value | undefined, path: Path): string {
  const value = at(root, path);
  return value === undefined || typeof value === 'object' ? '' : String(value);
}

export function listAt(root: Value | undefined, path: Path): Value[] {
  const value = at(root, path);
  return Array.isArray(value) ? value : [];
}

export function textsAt(root: Value | undefined, path: Path): string[] {
  return listAt(root, path).map((item) => textAt(item, []));
}

export function keysAt(root: Value | undefined, path: Path): string[] {
  const value = at(root, path);
  return isMapping(value) ? entries(value).map(([key]) => key) : [];
}

/** The entries of a mapping. `undefined` stands for an omitted key. */
export function entries(mapping: Mapping): [string, Value][] {
  return Object.entries(mapping).filter((entry): entry is [string, Value] => entry[1] !== undefined);
}

/** A copy with `value` at `path`, and with the parents that it needs. `undefined` removes the key or the item. */
export function withValue(root: Value | undefined, path: Path, value: Value | undefined): Value {
  const [step, ...rest] = path;
  if (step === undefined) return value ?? null;
  const child = rest.length > 0 ? withValue(at(root, [step]), rest, value) : value;
  if (typeof step === 'string') return { ...(isMapping(root) ? root : {}), [step]: child };
  const items = Array.isArray(root) ? [...root] : [];
  items.splice(step, 1, ...(child === undefined ? [] : [child]));
  return items;
}

/** Deep equality. The order of keys has no meaning. */
export function same(a: Value | undefined, b: Value | undefined): boolean {
  if (Array.isArray(a) && Array.isArray(b)) return a.length === b.length && a.every((item, index) => same(item, b[index]));
  if (isMapping(a) && isMapping(b)) {
    const pairs = entries(a);
    return pairs.length === entries(b).length && pairs.every(([key, value]) => same(value, at(b, [key])));
  }
  return Object.is(a, b);
}

export function isEmpty(value: Value | undefined): boolean {
  if (Array.isArray(value)) return value.length === 0;
  return isMapping(value) ? entries(value).length === 0 : value === undefined || value === null;
}

export function startsWith(path: Path, prefix: Path): boolean {
  return prefix.length <= path.length && prefix.every((step, index) => step === path[index]);
}

/** What the user typed into a field for a number. Other text stays text, so that it is not lost and the checks can report it. */
export function numberOrText(text: string): number | string {
  return /^(0|[1-9]\d{0,14})$/.test(text) ? Number(text) : text;
}
