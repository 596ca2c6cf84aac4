// The scales of the chart of rates. [pure]
import type { Sample } from '../api/types';

/** The seconds from the first to the last sample of each range. */
export const WINDOWS = { minutes: 290, day: 95 * 900 };

/** The smallest round number that is at least `value`, and whose half is also round. */
export function axisTop(value: number): number {
  if (!(value > 0.1)) return value > 0 ? 0.1 : 1;
  const magnitude = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 3, 4, 6, 8].find((step) => step * magnitude >= value) ?? 10) * magnitude;
}

/** The full minutes in the window that ends at `end`, in seconds since the Unix epoch. */
export function minutes(end: number): number[] {
  const last = end - (end % 60);
  return [4, 3, 2, 1, 0].map((back) => last - back * 60).filter((at) => at >= end - WINDOWS.minutes);
}

/** Each sixth full hour of the local time in the day that ends at `end`, in seconds since the Unix epoch. */
export function hours(end: number): number[] {
  const last = new Date(end * 1000).setMinutes(0, 0, 0) / 1000;
  const all = Array.from({ length: 24 }, (_, hour) => last - (23 - hour) * 3600);
  return all.filter((at) => at >= end - WINDOWS.day && new Date(at * 1000).getHours() % 6 === 0);
}

export function nearest(samples: Sample[], at: number): Sample | undefined {
  return samples.toSorted((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0];
}
