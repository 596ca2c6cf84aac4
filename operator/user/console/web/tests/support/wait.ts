import { setTimeout } from 'node:timers/promises';

/** Only a failing test waits this long. */
export const DEADLINE_MS = Number(process.env.SHARDWAY_DEADLINE_MS ?? 120_000);

/** Asks until the result is truthy. An exception counts as "not yet", and the last one is reported at the deadline. */
export async function until<T>(what: string, ask: () => T | Promise<T>): Promise<NonNullable<Exclude<T, false>>> {
  const deadline = Date.now() + DEADLINE_MS;
  let cause: unknown;
  while (Date.now() < deadline) {
    try {
      const result = await ask();
      if (result) return result as NonNullable<Exclude<T, false>>;
    } catch (error) {
      cause = error;
    }
    await setTimeout(50);
  }
  throw new Error(`gave up waiting for ${what}`, { cause });
}
