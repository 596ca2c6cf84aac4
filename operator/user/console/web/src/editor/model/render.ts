// Writes new values as YAML, in the style of the document around them. It never folds a line.

import { entries, isEmpty, isMapping, type Value } from './value';

export interface Style {
  /** Spaces before the keys of a nested mapping. */
  indent: number;
  /** Spaces between the column of a key and the dashes of its list. */
  dashIndent: number;
}

export const KUBECTL: Style = { indent: 2, dashIndent: 0 };

export type Quote = '"' | "'" | '';

/** Words that YAML 1.1 does not read as strings. */
const KEYWORD = /^(y|n|yes|no|on|off|true|false|null)$/i;
/** Everything that some parser reads as a number or a date. Addresses and durations do not match. */
const NUMBER = /^([\d_]*\.?[\d_]*(e_*[-+]?_*\d[\d_]*)?|0[xob][\da-f_]+|[\d_]+(:[\d_]+)+(\.[\d_]*)?|\d{4}-\d\d?-\d\d?([t ].*)?)$/i;
const PLAIN = /^[\w/][\w/.@=+*~:; -]*$/;

export function scalar(value: string | number | boolean | null, quote: Quote = ''): string {
  if (typeof value !== 'string') return String(value);
  if (quote === "'" && /^[ -~]*$/.test(value)) return `'${value.replaceAll("'", "''")}'`;
  if (quote === '' && PLAIN.test(value) && !/: |[: ]$/.test(value) && !KEYWORD.test(value) && !NUMBER.test(value)) return value;
  // JSON leaves these characters as they are, but YAML 1.1 reads them as line breaks or refuses them.
  const escape = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value).replace(/[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g, escape);
}

/** One line: `{name: shop, port: 80}`. */
export function flow(value: Value): string {
  if (Array.isArray(value)) return `[${value.map(flow).join(', ')}]`;
  if (isMapping(value))
    return `{${entries(value)
      .map(([key, item]) => flowEntry(key, item))
      .join(', ')}}`;
  // Parsers disagree about a colon in a plain scalar of a flow collection.
  return scalar(value, typeof value === 'string' && value.includes(':') ? '"' : '');
}

export function flowEntry(key: string, value: Value): string {
  return `${flow(key)}: ${flow(value)}`;
}

/** The lines of a value in block style. */
export function block(value: Value, style: Style): string[] {
  if (typeof value !== 'object' || value === null) return [scalar(value)];
  if (isEmpty(value)) return [flow(value)];
  if (Array.isArray(value)) return value.flatMap((item) => blockItem(item, style));
  return entries(value).flatMap(([key, item]) => blockEntry(key, item, style));
}

export function blockEntry(key: string, value: Value, style: Style): string[] {
  const lines = block(value, style);
  if (typeof value !== 'object' || isEmpty(value)) return [`${scalar(key)}: ${lines.join('')}`];
  const margin = ' '.repeat(Array.isArray(value) ? style.dashIndent : style.indent);
  return [`${scalar(key)}:`, ...lines.map((line) => margin + line)];
}

export function blockItem(value: Value, style: Style): string[] {
  return block(value, style).map((line, index) => (index === 0 ? '- ' : '  ') + line);
}

/** A whole new document. */
export function render(value: Value): string {
  return block(value, KUBECTL).join('\n') + '\n';
}
