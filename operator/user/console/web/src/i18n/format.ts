// Numbers and times in the language of the page.
import { language } from './language.svelte';

// Making a format takes far longer than using it, and a page has hundreds of numbers.
const formats = new Map<string, Intl.NumberFormat>();

function number(value: number, options: Intl.NumberFormatOptions): string {
  const key = language.tag + JSON.stringify(options);
  const format = formats.get(key) ?? new Intl.NumberFormat(language.tag, options);
  formats.set(key, format);
  return format.format(value);
}

export const count = (value: number) => number(value, {});

/** A rate that is not 0 never shows as 0. */
export function rate(perSecond: number): string {
  if (perSecond > 0 && perSecond < 0.01) return '<0.01';
  if (perSecond >= 10_000) return number(perSecond, { notation: 'compact', maximumSignificantDigits: 3 });
  return number(perSecond, { maximumFractionDigits: perSecond < 1 ? 2 : perSecond < 100 ? 1 : 0 });
}

/** A part of 1. Only exactly none shows as 0%, and only exactly all as 100%. */
export function percent(part: number, digits = 1): string {
  const step = 10 ** -(digits + 2);
  const text = (value: number) => number(value, { style: 'percent', maximumFractionDigits: digits });
  if (part > 0 && part < step) return `<${text(step)}`;
  return text(part < 1 ? Math.min(part, 1 - step) : part);
}

/** Milliseconds, and seconds from 1 s on. */
export const duration = (ms: number) => (ms < 1000 ? `${count(ms)} ms` : `${number(ms / 1000, { maximumFractionDigits: 1 })} s`);

/** A count, from 10,000 on with three digits. */
export const compact = (value: number) =>
  value < 10_000 ? count(value) : number(value, { notation: 'compact', maximumSignificantDigits: 3 });

/** An amount of data in the largest unit of which it has at least one. */
export function size(byteCount: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.max(
    0,
    units.findLastIndex((_, at) => byteCount >= 1024 ** at),
  );
  return `${number(byteCount / 1024 ** power, { maximumFractionDigits: 1 })} ${units[power]}`;
}

export function bytes(value: number): string {
  const mebibytes = value / 2 ** 20;
  return mebibytes < 1024 ? `${count(Math.round(mebibytes))} MiB` : `${number(mebibytes / 1024, { maximumFractionDigits: 1 })} GiB`;
}

const UNITS = [
  ['year', 365 * 86_400, 2],
  ['day', 86_400, 2],
  ['hour', 3600, 1],
  ['minute', 60, 1],
] as const;

/** "3 minutes ago" or "in 12 days"; `undefined` within a minute of now. */
export function relativeTime(atMs: number, nowMs: number): string | undefined {
  const seconds = (atMs - nowMs) / 1000;
  const unit = UNITS.find(([, size, least]) => Math.abs(seconds) >= size * least);
  return unit && new Intl.RelativeTimeFormat(language.tag).format(Math.trunc(seconds / unit[1]), unit[0]);
}

export const dateTime = (atMs: number) => new Date(atMs).toLocaleString(language.tag, { dateStyle: 'medium', timeStyle: 'medium' });

/** A day in UTC, without its year. */
export const utcDay = (atMs: number) =>
  new Date(atMs).toLocaleDateString(language.tag, { month: 'short', day: 'numeric', timeZone: 'UTC' });

export const clockTime = (atMs: number, withSeconds = false) =>
  new Date(atMs).toLocaleTimeString(language.tag, { timeStyle: withSeconds ? 'medium' : 'short', hourCycle: 'h23' });

export const list = (items: string[]) => new Intl.ListFormat(language.tag, { style: 'narrow' }).format(items);
