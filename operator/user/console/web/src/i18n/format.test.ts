import { beforeEach, expect, test } from 'vitest';
import { axisTop, minutes } from '../parts/chart';
import { bytes, percent, rate, relativeTime } from './format';
import { language, t } from './index';

beforeEach(() => void (language.current = 'en'));

test('rounding does not hide a rare event', () => {
  expect([0, 0.001, 0.256, 12.34, 1234.5, 123_456].map(rate)).toEqual(['0', '<0.01', '0.26', '12.3', '1,235', '123K']);
  expect([0, 0.00001, 0.2, 0.99999, 1, 1.5].map((part) => percent(part))).toEqual(['0%', '<0.1%', '20%', '99.9%', '100%', '150%']);
});

test('sizes and times use a fitting unit', () => {
  expect([20 * 2 ** 20, 1.5 * 2 ** 30].map(bytes)).toEqual(['20 MiB', '1.5 GiB']);
  const texts = [-59, -60, -47 * 3600, 400 * 86_400, 3650 * 86_400].map((seconds) => relativeTime(seconds * 1000, 0));
  expect(texts).toEqual([undefined, '1 minute ago', '47 hours ago', 'in 400 days', 'in 10 years']);
});

test('texts and formats follow the language', () => {
  expect(t.health.rolloutAfter(1, 1, '14')).toBe('Live on 1 of 1 shard after 14 ms');
  language.current = 'zh';
  expect([t.nav.gateways, rate(123_456), relativeTime(0, 120_000)]).toEqual(['网关', '12.3万', '2分钟前']);
});

test('the axes of a chart have round numbers', () => {
  expect([0, 0.01, 1, 4.2, 85, 1001].map(axisTop)).toEqual([1, 0.1, 1, 6, 100, 2000]);
  expect(minutes(610)).toEqual([360, 420, 480, 540, 600]);
});
