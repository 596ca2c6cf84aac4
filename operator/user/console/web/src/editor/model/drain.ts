// The change of a ShardPool that drains a shard or ends its drain.

import type { Document, Edit, ShardRow } from '../../api/types';
import { positionOf, type ShardPool } from '../../parts/pools';
import { set } from './document';
import { manifest } from './objects';
import { parse } from './parse';
import { render } from './render';
import { listAt } from './value';

const DRAINED = ['spec', 'drainedShards'] as const;

/** The operator reads an item of `drainedShards` as a position, so 1 and 1001 name the same shard of a pool. */
const isSame = (item: number, shard: number) => positionOf(item) === positionOf(shard);

export function drainedIn(document: Document | null): number[] {
  return listAt(parse(document?.yaml ?? '').value, DRAINED).filter((item) => typeof item === 'number');
}

/** The shards that could take the Gateways of `shard`. `drained` is from the ShardPool, which can be newer than `pool`. */
export function remaining(pool: ShardPool, shard: number, drained: readonly number[] = []): ShardRow[] {
  const isDrained = (row: ShardRow) => row.drained || drained.some((item) => isSame(item, row.shard));
  return pool.shards.filter((row) => row.shard !== shard && row.state === 'connected' && !isDrained(row));
}

export function drainEdit(pool: ShardPool, document: Document | null, shard: number, drain: boolean): Edit {
  const others = drainedIn(document).filter((item) => !isSame(item, shard));
  const drained = drain ? [...others, shard].sort((a, b) => a - b) : others;
  // A folder may have no ShardPool. With another name, the new one would rename the pool in metrics and commands.
  const object = document?.object ?? { kind: 'ShardPool', namespace: 'shardway-system', name: pool.name };
  const text = document?.yaml ?? render(manifest(object, { spec: { shards: pool.shards.length } }));
  // The list stays when it is empty: without it, `spec` could be left without any field.
  return { object, yaml: set(text, DRAINED, drained), version: document?.version ?? null };
}
