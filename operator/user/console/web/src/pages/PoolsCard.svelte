<!-- Each pool with its connected shards and its load. Only administrators can read the pools. -->
<script lang="ts">
  import { api } from '../api/client';
  import { live } from '../app/live.svelte';
  import { t } from '../i18n';
  import { percent } from '../i18n/format';
  import { loadTone } from '../parts/judge';
  import { poolsOf } from '../parts/pools';
  import Card from '../ui/Card.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Meter from '../ui/Meter.svelte';
  import Skeleton from '../ui/Skeleton.svelte';

  const pools = live(() => api.pool().then(poolsOf));
</script>

<Card title={t.overview.pools} flush>
  {#snippet actions()}<a class="small" href="/shards">{t.overview.showShards}</a>{/snippet}
  {#if pools.error}
    <ErrorState error={pools.error} retry={pools.refresh} />
  {:else if !pools.data}
    <Skeleton lines={2} />
  {:else}
    <ul class="list">
      {#each pools.data.filter((pool) => !pool.removed) as { name, firstShard, shards, size } (firstShard)}
        {const connected = $derived(shards.filter(({ state }) => state === 'connected').length)}
        {const load = $derived((size?.loadPercent ?? 0) / 100)}
        <li>
          <div class="row">
            <strong class="wrap">{name}</strong>
            <span class="small muted">{t.shards.load} {percent(load)}</span>
          </div>
          <Meter part={load} tone={loadTone(load)} />
          <span class={['small', connected < shards.length ? 'bad' : 'muted']}>
            {shards.length ? t.overview.connected(connected, shards.length) : size ? t.shards.idle : t.shards.none}
          </span>
        </li>
      {/each}
    </ul>
  {/if}
</Card>

<style>
  .row {
    justify-content: space-between;
  }
</style>
