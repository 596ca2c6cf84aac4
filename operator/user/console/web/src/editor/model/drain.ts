// The change of a ShardPool that drains a shard or ends its drain.

import type { Document, Edit, Pool, ShardRow } from '../../api/types';
import { set } from './document';
import { manifest } from './objects';
import { parse } from './parse';
import { render } from './render';
import { listAt } from './value';

const DRAINED = ['spec', 'drainedShards'] as const;

/** The object that a folder without a ShardPool gets. */
export const NEW_POOL = { kind: 'ShardPool', namespace: 'shardway-system', name: 'shardway' };

export function drainedIn(document: Document | null): number[] {
  return listAt(parse(document?.yaml ?? '').value, DRAINED).filter((item) => typeof item === 'number');
}

/** The shards that could take the Gateways of `shard`. `drained` is from the ShardPool, which can be newer than `pool`. */
export function remaining(pool: Pool, shard: number, drained: readonly number[] = []): ShardRow[] {
  return pool.shards.filter((row) => row.shard !== shard && row.state === 'connected' && !row.drained && !drained.includes(row.shard));
}

export function drainEdit(pool: Pool, document: Document | null, shard: number, drain: boolean): Edit {
  const others = drainedIn(document).filter((item) => item !== shard);
  const drained = drain ? [...others, shard].sort((a, b) => a - b) : others;
  const text = document?.yaml ?? render(manifest(NEW_POOL, { spec: { shards: pool.shards.length } }));
  // The list stays when it is empty: without it, `spec` could be left without any field.
  return { object: document?.object ?? NEW_POOL, yaml: set(text, DRAINED, drained), version: document?.version ?? null };
}
