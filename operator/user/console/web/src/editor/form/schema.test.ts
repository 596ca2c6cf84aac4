import { expect, test } from 'vitest';
import { valueOf } from './schema';

test.each([
  ['99.90', 99.9],
  ['99.', 99],
  ['099', 99],
  ['99,9', '99,9'],
  ['0x10', '0x10'],
])('the number field reads %s', (typed, expected) => {
  expect(valueOf({ type: 'number' }, typed)).toBe(expected);
});
