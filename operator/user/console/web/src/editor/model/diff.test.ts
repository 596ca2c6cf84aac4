import { expect, test } from 'vitest';
import { diff, merge, sideBySide, unified } from './diff';

const lines = (letters: string) => [...letters].map((letter) => `${letter}\n`).join('');

test('a patch has the format of diff -u', () => {
  expect(unified('f', lines('abcdefghijk'), lines('Abcdefghij'))).toBe(
    '--- a/f\n+++ b/f\n@@ -1,4 +1,4 @@\n-a\n+A\n b\n c\n d\n@@ -8,4 +8,3 @@\n h\n i\n j\n-k\n',
  );
  expect(unified('f', null, lines('a'))).toBe('--- /dev/null\n+++ b/f\n@@ -0,0 +1,1 @@\n+a\n');
});

test('a replaced line is beside its replacement', () => {
  const rows = sideBySide(diff(lines('abcd'), lines('aXdYZ')));
  expect(rows.map(([left, right]) => (left?.text ?? '-') + (right?.text ?? '-'))).toEqual(['aa', 'bX', 'c-', 'dd', '-Y', '-Z']);
});

test('a merge keeps changes in different places, and refuses others', () => {
  const base = lines('abcde');
  expect(merge(base, lines('Abcde'), lines('abcef'))).toBe(lines('Abcef'));
  expect(merge(base, lines('aBcde'), lines('aBcdE'))).toBe(lines('aBcdE'));
  expect(merge(base, lines('aXcde'), lines('aYcde'))).toBeNull();
  expect(merge(base, lines('aXcde'), lines('abYde'))).toBeNull();
  expect(merge(base, lines('abcdeX'), lines('abcdeY'))).toBeNull();
});
