<!-- A bar for a part of 1. A text next to it must give the value. -->
<script lang="ts">
  import type { Tone } from './tone';

  let { part, tone = 'info' }: { part: number; tone?: Tone } = $props();
</script>

<svg data-tone={tone} aria-hidden="true"><rect width="{100 * Math.min(1, Math.max(0, part))}%" height="100%" rx="2.5" /></svg>

<style>
  svg {
    display: block;
    width: 100%;
    height: 5px;
    margin: 5px 0;
    border-radius: 3px;
    background: var(--border);
    fill: var(--tone);
  }
  [data-tone='bad'] {
    background: color-mix(in srgb, var(--tone) 25%, transparent);
  }
</style>
