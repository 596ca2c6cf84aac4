// The pools of shards. Pool N has the shards from 1000 × N.

import type { Pool, PoolPlacement, ShardRow } from '../api/types';

const SHARDS_MAX = 1000;

/** A pool with its shards. */
export interface ShardPool extends PoolPlacement {
  shards: ShardRow[];
  /** Whether the pool is gone, although some of its shards still run. */
  removed: boolean;
}

/** The position of a shard in its pool, from 0. */
export const positionOf = (shard: number) => shard % SHARDS_MAX;

const firstOfPool = (shard: number) => shard - positionOf(shard);

/** All pools, the main one first. Each shard is in exactly one of them. */
export function poolsOf({ pools, object, size, shards }: Pool): ShardPool[] {
  const empty = { name: '', object: null, size: null, gateways: 0, zones: [] };
  // An older operator has only the main pool, and does not list it.
  const known = pools.length ? pools : [{ ...empty, name: object?.name ?? 'default', firstShard: 0, object, size }];
  const all = new Map<number, ShardPool>(known.map((pool) => [pool.firstShard, { ...pool, shards: [], removed: false }]));
  for (const row of shards) {
    const firstShard = firstOfPool(row.shard);
    const pool = all.get(firstShard) ?? { ...empty, firstShard, shards: [], removed: true };
    pool.shards.push(row);
    all.set(firstShard, pool);
  }
  return [...all.values()];
}

/** The pools that have some of these shards, each with the known zones of those. */
export function placesOf(pools: ShardPool[], shards: number[]): { name: string; zones: string[] }[] {
  const own = new Set(shards);
  const firstShards = new Set(shards.map(firstOfPool));
  return pools
    .filter((pool) => !pool.removed && firstShards.has(pool.firstShard))
    .map((pool) => {
      const zones = pool.shards.flatMap(({ shard, zone }) => (zone && own.has(shard) ? [zone] : []));
      return { name: pool.name, zones: [...new Set(zones)].sort() };
    });
}
