<!-- One large figure with its label. It belongs in a `Stats`. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { Tone } from './tone';

  let { label, value, unit, tone, children }: { label: string; value: string; unit?: string; tone?: Tone; children?: Snippet } = $props();
</script>

<div>
  <dt class="small muted">{label}</dt>
  <dd>
    <span class={['value', tone]}>{value}</span>
    {#if unit}<span class="muted">{unit}</span>{/if}
  </dd>
  {#if children}<dd class="note muted">{@render children()}</dd>{/if}
</div>

<style>
  div {
    padding: 12px 18px 14px;
    border: 1px solid var(--border);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  .value {
    font-size: 1.375rem;
    font-weight: 650;
    font-variant-numeric: tabular-nums;
    letter-spacing: -0.01em;
  }
  .note {
    font-size: 0.75rem;
  }
</style>
