// The days of the chart of usage. [pure]
import type { UsageDay } from '../../api/types';

const DAY_SECONDS = 86_400;

/** The last `length` days in UTC, including today and those without traffic. */
export function lastDays(days: UsageDay[], length: number, nowMs: number): UsageDay[] {
  // The clock of the browser can be behind that of the operator.
  const today = Math.max(Math.floor(nowMs / 1000 / DAY_SECONDS) * DAY_SECONDS, days.at(-1)?.at ?? 0);
  const known = new Map(days.map((day) => [day.at, day]));
  return Array.from({ length }, (_, position) => {
    const at = today - (length - 1 - position) * DAY_SECONDS;
    return known.get(at) ?? { at, requests: 0, receivedBytes: 0, sentBytes: 0, cpuSeconds: 0 };
  });
}
