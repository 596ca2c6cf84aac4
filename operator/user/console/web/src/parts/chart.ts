// The scales of the chart of rates. [pure]
import type { Sample } from '../api/types';

export const WINDOW_SECONDS = 290;

/** The smallest round number that is at least `value`, and whose half is also round. */
export function axisTop(value: number): number {
  if (!(value > 0.1)) return value > 0 ? 0.1 : 1;
  const magnitude = 10 ** Math.floor(Math.log10(value));
  return ([1, 2, 3, 4, 6, 8].find((step) => step * magnitude >= value) ?? 10) * magnitude;
}

/** The full minutes in the window that ends at `end`, in seconds since the Unix epoch. */
export function minutes(end: number): number[] {
  const last = end - (end % 60);
  return [4, 3, 2, 1, 0].map((back) => last - back * 60).filter((at) => at >= end - WINDOW_SECONDS);
}

export function nearest(samples: Sample[], at: number): Sample | undefined {
  return samples.toSorted((a, b) => Math.abs(a.at - at) - Math.abs(b.at - at))[0];
}
