// Differences between two texts by lines: for the preview, for a patch, and for merging concurrent edits.

export interface Line {
  kind: 'same' | 'removed' | 'added';
  text: string;
  /** The numbers of the line in both texts, from 1. The text that lacks the line has the number of its next line. */
  before: number;
  after: number;
}

/** Above this size of the table, the changed middle counts as replaced as a whole. */
const CELLS_MAX = 4_000_000;
const CONTEXT = 3;

export function diff(before: string, after: string): Line[] {
  const [a, b] = [linesOf(before), linesOf(after)];
  let head = 0;
  while (head < Math.min(a.length, b.length) && a[head] === b[head]) head++;
  let tail = 0;
  while (tail < Math.min(a.length, b.length) - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++;
  const [endA, endB] = [a.length - tail, b.length - tail];
  const common = commonLengths(a.slice(head, endA), b.slice(head, endB));

  const lines: Line[] = [];
  let [i, j] = [0, 0];
  while (i < a.length || j < b.length) {
    let kind: Line['kind'];
    if (i < head || (i >= endA && j >= endB) || (i < endA && j < endB && a[i] === b[j])) kind = 'same';
    else if (i < endA && (j >= endB || common(i + 1 - head, j - head) >= common(i - head, j + 1 - head))) kind = 'removed';
    else kind = 'added';
    lines.push({ kind, text: (kind === 'added' ? b[j] : a[i]) ?? '', before: i + 1, after: j + 1 });
    if (kind !== 'added') i++;
    if (kind !== 'removed') j++;
  }
  return lines;
}

/** The changed lines with their neighbours. */
export function hunks(lines: Line[]): Line[][] {
  const groups: Line[][] = [];
  let last = -2;
  for (const [index, line] of lines.entries()) {
    if (lines.slice(Math.max(index - CONTEXT, 0), index + CONTEXT + 1).every(({ kind }) => kind === 'same')) continue;
    if (index > last + 1) groups.push([]);
    groups.at(-1)?.push(line);
    last = index;
  }
  return groups;
}

export const SIGNS = { same: ' ', removed: '-', added: '+' } as const;

/** The format of `diff -u`. `null` is a document that does not exist. */
export function unified(file: string, before: string | null, after: string | null): string {
  const out = [`--- ${before === null ? '/dev/null' : `a/${file}`}`, `+++ ${after === null ? '/dev/null' : `b/${file}`}`];
  for (const hunk of hunks(diff(before ?? '', after ?? ''))) {
    const range = (side: 'before' | 'after', absent: Line['kind']) => {
      const count = hunk.filter(({ kind }) => kind !== absent).length;
      return `${(hunk[0]?.[side] ?? 1) - (count === 0 ? 1 : 0)},${count}`;
    };
    out.push(`@@ -${range('before', 'added')} +${range('after', 'removed')} @@`, ...hunk.map(({ kind, text }) => SIGNS[kind] + text));
  }
  return out.join('\n') + '\n';
}

/** Rows for two columns. A removed line is beside the line that replaces it. */
export function sideBySide(lines: Line[]): [Line | null, Line | null][] {
  const rows: [Line | null, Line | null][] = [];
  let open = 0;
  for (const line of lines) {
    const row = rows[open];
    if (line.kind === 'removed') rows.push([line, null]);
    else if (line.kind === 'same') open = rows.push([line, line]);
    else if (row) [row[1], open] = [line, open + 1];
    else open = rows.push([null, line]);
  }
  return rows;
}

/** Both edits of `base` in one text; `null` if they change the same or adjacent lines in different ways. */
export function merge(base: string, mine: string, theirs: string): string | null {
  const all = [...replacements(base, mine), ...replacements(base, theirs)].sort((a, b) => a.from - b.from);
  const distinct = all.filter((item, index) => JSON.stringify(item) !== JSON.stringify(all[index - 1]));
  if (distinct.some((item, index) => item.from <= (distinct[index - 1]?.to ?? -1))) return null;
  const lines = linesOf(base);
  for (const { from, to, added } of distinct.reverse()) lines.splice(from, to - from, ...added);
  return lines.map((line) => line + (theirs.includes('\r\n') ? '\r\n' : '\n')).join('');
}

function replacements(base: string, edited: string) {
  const found: { from: number; to: number; added: string[] }[] = [];
  for (const { kind, text, before } of diff(base, edited)) {
    if (kind === 'same') continue;
    let last = found.at(-1);
    if (last?.to !== before - 1) found.push((last = { from: before - 1, to: before - 1, added: [] }));
    if (kind === 'removed') last.to++;
    else last.added.push(text);
  }
  return found;
}

/** The length of the longest common subsequence of each pair of suffixes. */
function commonLengths(a: string[], b: string[]): (i: number, j: number) => number {
  if (a.length * b.length > CELLS_MAX) return () => 0;
  const width = b.length + 1;
  const table = new Uint32Array((a.length + 1) * width);
  const common = (i: number, j: number) => table[i * width + j] ?? 0;
  for (let i = a.length - 1; i >= 0; i--) {
    for (let j = b.length - 1; j >= 0; j--) {
      table[i * width + j] = a[i] === b[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
    }
  }
  return common;
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.replace(/\r?\n$/, '').split(/\r?\n/);
}
