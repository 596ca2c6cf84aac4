<!-- The usage of a tenant: its sums, and one of them day by day. -->
<script lang="ts">
  import type { UsageDay } from '../../api/types';
  import { connection } from '../../app/live.svelte';
  import { router } from '../../app/router.svelte';
  import { t } from '../../i18n';
  import { compact, rate, size, utcDay } from '../../i18n/format';
  import Card from '../../ui/Card.svelte';
  import Segments from '../../ui/Segments.svelte';
  import { lastDays } from './usage';

  let { days }: { days: UsageDay[] } = $props();

  const [HEIGHT, BOTTOM] = [132, 110];
  const FORMATS = { requests: compact, receivedBytes: size, sentBytes: size, cpuSeconds: (seconds: number) => `${rate(seconds)} s` };
  const METRICS = Object.keys(FORMATS) as (keyof typeof FORMATS)[];
  let width = $state(0);
  let pointed = $state<number>();

  const length = $derived(router.param('days') === '100' ? '100' : '30');
  const metric = $derived(METRICS.find((name) => name === router.param('usage')) ?? 'requests');
  const shown = $derived(lastDays(days, Number(length), connection.nowMs));
  const peak = $derived(Math.max(...shown.map((day) => day[metric])));
  const step = $derived(width / shown.length);
  const day = $derived(shown[pointed ?? shown.length - 1]);
  const date = (position: number) => utcDay((shown.at(position)?.at ?? 0) * 1000);
</script>

<Card title={t.usage.title} description={t.usage.description}>
  {#snippet actions()}
    <Segments
      label={t.usage.period}
      options={t.usage.periods}
      selected={length}
      onselect={(id) => router.set({ days: id === '100' && id })}
    />
  {/snippet}
  <div class="sums" role="group" aria-label={t.usage.metric}>
    {#each METRICS as name (name)}
      <button type="button" aria-pressed={name === metric} onclick={() => router.set({ usage: name !== 'requests' && name })}>
        <span class="small muted">{t.usage[name]}</span>
        <strong>{FORMATS[name](shown.reduce((sum, day) => sum + day[name], 0))}</strong>
      </button>
    {/each}
  </div>
  <div bind:clientWidth={width}>
    <svg
      height={HEIGHT}
      role="img"
      aria-label={t.usage.summary(t.usage[metric], FORMATS[metric](peak))}
      onpointermove={(event) => (pointed = Math.floor(event.offsetX / step))}
      onpointerleave={() => (pointed = undefined)}
    >
      {#each shown as { at, [metric]: value }, position (at)}
        <!-- A day with any traffic must differ from one without. -->
        {const height = $derived(value ? Math.max(4, (BOTTOM * value) / peak) : 2)}
        <rect
          class={{ empty: !value, pointed: position === pointed }}
          x={step * (position + 0.15)}
          y={BOTTOM - height}
          width={step * 0.7}
          {height}
          rx="1.5"
        />
      {/each}
      <text y={HEIGHT - 4}>{date(0)}</text>
      <text x={width / 2} y={HEIGHT - 4} text-anchor="middle">{date(shown.length / 2)}</text>
      <text x={width} y={HEIGHT - 4} text-anchor="end">{date(-1)}</text>
    </svg>
  </div>
  <div class="legend row small muted">
    <span>{t.usage.peak} <strong>{FORMATS[metric](peak)}</strong></span>
    {#if day}<span>{utcDay(day.at * 1000)} <strong>{FORMATS[metric](day[metric])}</strong></span>{/if}
  </div>
</Card>

<style>
  .sums {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(120px, 1fr));
    gap: 8px;
    margin-bottom: 18px;
  }
  button {
    display: grid;
    padding: 7px 12px;
    border: 1px solid var(--border);
    border-radius: var(--radius-small);
    background: none;
    text-align: start;
    cursor: pointer;
  }
  [aria-pressed='true'] {
    border-color: var(--accent);
    background: var(--accent-soft);
  }
  strong {
    color: var(--text);
    font-variant-numeric: tabular-nums;
  }
  svg {
    display: block;
    width: 100%;
  }
  svg * {
    pointer-events: none;
  }
  rect {
    fill: var(--accent);
  }
  .empty {
    fill: var(--border-strong);
  }
  .pointed {
    opacity: 0.6;
  }
  text {
    fill: var(--muted);
    font-size: 11px;
  }
  .legend {
    justify-content: space-between;
    margin-top: 8px;
  }
</style>
