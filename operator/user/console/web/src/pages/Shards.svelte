<script lang="ts">
  import { api } from '../api/client';
  import type { ShardRow } from '../api/types';
  import { live } from '../app/live.svelte';
  import { t } from '../i18n';
  import { percent, rate } from '../i18n/format';
  import { poolsOf } from '../parts/pools';
  import Card from '../ui/Card.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Notice from '../ui/Notice.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import Stat from '../ui/Stat.svelte';
  import Stats from '../ui/Stats.svelte';
  import PoolCard from './PoolCard.svelte';
  import Replicas from './Replicas.svelte';

  const view = live(() => api.pool());
  const all = $derived(view.data);
  const sum = (of: (shard: ShardRow) => number) => all?.shards.reduce((total, shard) => total + of(shard), 0) ?? 0;
</script>

<PageHeader title={t.nav.shards} description={t.shards.description} />

{#if view.error}
  <Card flush><ErrorState error={view.error} retry={view.refresh} /></Card>
{:else if !all}
  <Card flush><Skeleton lines={6} /></Card>
{:else}
  {const pools = $derived(poolsOf(all))}
  {const loads = $derived(pools.flatMap(({ size }) => (size ? [size.loadPercent / 100] : [])))}
  {const connected = $derived(sum((shard) => Number(shard.state === 'connected')))}
  {#each pools as { firstShard, name, size } (firstShard)}
    {#if size?.shortage}<Notice tone="warn" title={t.shards.shortage(name)}><span lang="en">{size.shortage}</span></Notice>{/if}
  {/each}
  <Stats>
    <Stat label={t.shards.connected} value="{connected} / {all.shards.length}" tone={connected < all.shards.length ? 'bad' : undefined}>
      {t.shards.inPools(pools.length)}
    </Stat>
    <Stat label={t.shards.load} value={loads.length ? percent(Math.max(...loads)) : '–'}>
      {pools.length > 1 ? t.shards.busiestPool : t.shards.loadText}
    </Stat>
    <Stat label={t.traffic.requests} value={rate(sum((shard) => shard.requestsPerSec))} unit={t.traffic.unit}>
      {t.shards.openConnections(sum((shard) => shard.connections))}
    </Stat>
    <Stat label={t.shards.revision} value={String(all.revision)}>{t.shards.revisionText}</Stat>
  </Stats>

  {#each pools as pool (pool.firstShard)}<PoolCard {pool} onchange={view.refresh} />{/each}

  <Replicas replicas={all.replicas} />
{/if}
