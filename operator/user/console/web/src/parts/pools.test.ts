import { expect, test } from 'vitest';
import type { Pool, PoolPlacement, ShardRow } from '../api/types';
import { placesOf, poolsOf } from './pools';

const listed = (name: string, firstShard: number) => ({ name, firstShard }) as PoolPlacement;
const rows = (zones: Record<number, string | null>) =>
  Object.entries(zones).map(([shard, zone]) => ({ shard: Number(shard), zone }) as ShardRow);

const pools = poolsOf({
  pools: [listed('public', 0), listed('idle', 1000), listed('internal', 3000)],
  shards: rows({ 0: 'b', 1: 'a', 2: 'c', 999: 'a', 2000: 'a', 3000: 'c', 3001: null }),
} as Pool);

test('each shard is listed in its pool, also if that is gone, and a pool without shards is listed too', () => {
  expect(pools.map(({ name, removed, shards }) => [name, removed, shards.map(({ shard }) => shard)])).toEqual([
    ['public', false, [0, 1, 2, 999]],
    ['idle', false, []],
    ['internal', false, [3000, 3001]],
    ['', true, [2000]],
  ]);
});

test('the shards of an older operator are in the main pool', () => {
  const object = { kind: 'ShardPool', namespace: 'system', name: 'edge' };
  const size = { shards: 1, loadPercent: 5, reason: 'spec.shards', shortage: null };
  const shards = rows({ 0: 'a' });
  expect(poolsOf({ pools: [], object, size, shards, revision: 1, replicas: [] })).toMatchObject([
    { name: 'edge', object, size, shards, removed: false },
  ]);
});

test('a tenant has the pools and the zones of its own shards only', () => {
  expect(placesOf(pools, [0, 1, 999, 2000, 3001])).toEqual([
    { name: 'public', zones: ['a', 'b'] },
    { name: 'internal', zones: [] },
  ]);
  expect(placesOf(pools, [1000])).toEqual([{ name: 'idle', zones: [] }]);
  expect(placesOf(pools, [])).toEqual([]);
});
