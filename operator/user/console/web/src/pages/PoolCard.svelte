<!-- One pool with its size, its load and its shards. -->
<script lang="ts">
  import { editLink } from '../app/links';
  import { t } from '../i18n';
  import { bytes, count, list, percent, rate } from '../i18n/format';
  import { loadTone } from '../parts/judge';
  import type { ShardPool } from '../parts/pools';
  import Badge from '../ui/Badge.svelte';
  import Button from '../ui/Button.svelte';
  import Card from '../ui/Card.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import Meter from '../ui/Meter.svelte';
  import { toneIcons } from '../ui/tone';

  let { pool, onchange }: { pool: ShardPool; onchange: () => void } = $props();

  const TONES = { connected: 'ok', silent: 'warn', disconnected: 'bad' } as const;

  const drainButton = import('../editor/DrainButton.svelte');
  const title = $derived(pool.removed ? t.shards.removedPool(pool.firstShard) : t.shards.poolNamed(pool.name));
</script>

<Card {title} description={pool.zones.length ? t.shards.zones(pool.zones.length, list(pool.zones)) : undefined} flush>
  {#snippet actions()}
    {#if pool.size}
      <span class="small muted">
        {t.shards.figures(pool.size.shards, pool.gateways, percent(pool.size.loadPercent / 100))} · {t.shards.sizeReason}
        <span lang="en">{pool.size.reason}</span>
      </span>
    {/if}
    {#if pool.object}<Button small icon="edit" href={editLink(pool.object)}>{t.shards.editPool}</Button>{/if}
  {/snippet}
  {#if pool.shards.length}
    <table class="table" aria-label={title}>
      <thead>
        <tr>
          <th class="shard">{t.shards.shard}</th>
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
              {#if !pool.removed}{#await drainButton}
                  <span aria-busy="true"></span>
                {:then { default: DrainButton }}
                  <DrainButton {pool} {shard} {onchange} />
                {:catch}
                  <Button small onclick={() => location.reload()}>{t.app.reload}</Button>
                {/await}{/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {:else if pool.size}
    <EmptyState icon="shards" title={t.shards.idle} text={t.shards.idleText} />
  {:else}
    <EmptyState icon="shards" title={t.shards.none} text={t.shards.noneText} />
  {/if}
</Card>

<style>
  .shard,
  .state,
  .traffic {
    width: 15%;
  }
  .action {
    width: 12%;
  }
</style>
