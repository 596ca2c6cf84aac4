import { expect, test } from 'vitest';
import type { Share } from '../../api/types';
import { answerTone } from './outcome';

test('an answer with assumptions is not a success, and a failure stays one', () => {
  const [forward, close] = [{ action: 'forward' } as Share, { action: 'close' } as Share];
  expect(answerTone({ outcomes: [forward], assumptions: [] })).toBe('ok');
  expect(answerTone({ outcomes: [forward], assumptions: ['the password is right'] })).toBe('neutral');
  expect(answerTone({ outcomes: [close], assumptions: ['the password is right'] })).toBe('bad');
});
