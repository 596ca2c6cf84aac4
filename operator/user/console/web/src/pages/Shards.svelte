<script lang="ts">
  import { api } from '../api/client';
  import type { ShardRow } from '../api/types';
  import { editLink } from '../app/links';
  import { live } from '../app/live.svelte';
  import { t } from '../i18n';
  import { bytes, count, percent, rate } from '../i18n/format';
  import { loadTone } from '../parts/judge';
  import Badge from '../ui/Badge.svelte';
  import Button from '../ui/Button.svelte';
  import Card from '../ui/Card.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Meter from '../ui/Meter.svelte';
  import Notice from '../ui/Notice.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import Stat from '../ui/Stat.svelte';
  import Stats from '../ui/Stats.svelte';
  import { toneIcons } from '../ui/tone';
  import Replicas from './Replicas.svelte';

  const TONES = { connected: 'ok', silent: 'warn', disconnected: 'bad' } as const;

  const view = live(() => api.pool());
  const drainButton = import('../editor/DrainButton.svelte');
  const pool = $derived(view.data);
  const sum = (of: (shard: ShardRow) => number) => pool?.shards.reduce((total, shard) => total + of(shard), 0) ?? 0;
</script>

<PageHeader title={t.nav.shards} description={t.shards.description}>
  {#snippet actions()}
    {#if pool?.object}<Button icon="edit" href={editLink(pool.object)}>{t.shards.editPool}</Button>{/if}
  {/snippet}
</PageHeader>

{#if view.error}
  <Card flush><ErrorState error={view.error} retry={view.refresh} /></Card>
{:else if !pool}
  <Card flush><Skeleton lines={6} /></Card>
{:else}
  {const connected = $derived(sum((shard) => Number(shard.state === 'connected')))}
  {#if pool.size?.shortage}<Notice tone="warn" title={t.shards.shortage}><span lang="en">{pool.size.shortage}</span></Notice>{/if}
  <Stats>
    <Stat label={t.shards.connected} value="{connected} / {pool.shards.length}" tone={connected < pool.shards.length ? 'bad' : undefined}>
      {#if pool.size}{t.shards.sizeReason} <span lang="en">{pool.size.reason}</span>{/if}
    </Stat>
    <Stat label={t.shards.load} value={pool.size ? percent(pool.size.loadPercent / 100) : '–'}>{t.shards.loadText}</Stat>
    <Stat label={t.traffic.requests} value={rate(sum((shard) => shard.requestsPerSec))} unit={t.traffic.unit}>
      {t.shards.openConnections(sum((shard) => shard.connections))}
    </Stat>
    <Stat label={t.shards.revision} value={String(pool.revision)}>{t.shards.revisionText}</Stat>
  </Stats>

  <Card flush>
    {#if pool.shards.length}
      <table class="table" aria-label={t.nav.shards}>
        <thead>
          <tr>
            <th>{t.shards.shard}</th>
            <th class="state">{t.list.state}</th>
            <th>CPU</th>
            <th>{t.shards.memory}</th>
            <th class="number">{t.nav.gateways}</th>
            <th class="number traffic">{t.traffic.title}</th>
            <th class="number">{t.shards.revision}</th>
            <th class="action"><span class="visually-hidden">{t.shards.actions}</span></th>
          </tr>
        </thead>
        <tbody>
          {#each pool.shards as shard (shard.shard)}
            <tr>
              <th scope="row">
                <div class="name">{t.shards.named(shard.shard)}</div>
                <span class="small muted truncate">{[shard.zone, shard.version].filter(Boolean).join(' · ')}</span>
              </th>
              <td data-label={t.list.state}>
                <div class="row">
                  <Badge tone={TONES[shard.state]} icon={toneIcons[TONES[shard.state]]}>{t.shardStates[shard.state]}</Badge>
                  {#if shard.drained}<Badge tone="info">{shard.gateways ? t.shards.draining : t.shards.drained}</Badge>{/if}
                </div>
              </td>
              <td data-label="CPU">
                {percent(shard.cpuPercent / 100, 0)}
                <Meter part={shard.cpuPercent / 100} tone={loadTone(shard.cpuPercent / 100)} />
              </td>
              <td data-label={t.shards.memory}>
                {bytes(shard.memoryBytes)}
                {#if shard.memoryPercent}
                  <span class="small muted">{percent(shard.memoryPercent / 100)}</span>
                  <Meter part={shard.memoryPercent / 100} tone={loadTone(shard.memoryPercent / 100)} />
                {/if}
              </td>
              <td class="number" data-label={t.nav.gateways}>{count(shard.gateways)}</td>
              <td class="number" data-label={t.traffic.title}>
                {rate(shard.requestsPerSec)} <span class="small muted">{t.traffic.unit}</span>
                <div class="small muted">{t.shards.connections(shard.connections)}</div>
              </td>
              <td class="number" data-label={t.shards.revision}>{shard.revision ?? '–'}</td>
              <td class="number">
                {#await drainButton}
                  <span aria-busy="true"></span>
                {:then { default: DrainButton }}
                  <DrainButton {pool} {shard} onchange={view.refresh} />
                {:catch}
                  <Button small onclick={() => location.reload()}>{t.app.reload}</Button>
                {/await}
              </td>
            </tr>
          {/each}
        </tbody>
      </table>
    {:else}
      <EmptyState icon="shards" title={t.shards.none} text={t.shards.noneText} />
    {/if}
  </Card>

  <Replicas replicas={pool.replicas} />
{/if}

<style>
  .state,
  .traffic {
    width: 15%;
  }
  .action {
    width: 14%;
  }
</style>
