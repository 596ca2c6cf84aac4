import { expect, test } from 'vitest';
import { lastDays } from './usage';

const day = (number: number, requests: number) => ({ at: number * 86_400, requests, receivedBytes: 0, sentBytes: 0, cpuSeconds: 0 });

test('the chart ends today, and has the days without traffic', () => {
  const days = [day(1, 5), day(8, 6), day(10, 7)];
  expect(lastDays(days, 4, 11.5 * 86_400_000)).toEqual([day(8, 6), day(9, 0), day(10, 7), day(11, 0)]);
  expect(lastDays(days, 2, 9.9 * 86_400_000)).toEqual([day(9, 0), day(10, 7)]);
});
