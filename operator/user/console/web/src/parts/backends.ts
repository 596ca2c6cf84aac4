import type { RouteBackend } from '../api/types';

/** The largest share first. The server lists them by rule, which often puts a canary before the stable version. */
export const byShare = (backends: RouteBackend[]) => backends.toSorted((a, b) => (b.percent ?? 0) - (a.percent ?? 0));
