<!-- How requests are divided among backends. -->
<script lang="ts">
  import { colorOf } from './colors';

  let { parts }: { parts: { name: string; percent: number }[] } = $props();
</script>

<div class="stack tight">
  <div class="bar" aria-hidden="true">
    {#each parts as { percent }, index (index)}
      <span {@attach colorOf(index)} hidden={percent === 0} {@attach (span) => span.style.setProperty('flex-grow', String(percent))}></span>
    {/each}
  </div>
  <ul class="plain row small">
    {#each parts as { name, percent }, index (index)}
      <li class="wrap"><span class="dot" {@attach colorOf(index)}></span>{name} <strong>{percent}%</strong></li>
    {/each}
  </ul>
</div>

<style>
  .bar {
    display: flex;
    gap: 2px;
    height: 8px;
    overflow: hidden;
    border-radius: 4px;
    background: var(--surface-2);
  }
  .bar span {
    transition: flex-grow 0.15s;
  }
  ul {
    gap: 2px 16px;
  }
  .dot {
    display: inline-block;
    width: 8px;
    height: 8px;
    margin-right: 6px;
    border-radius: 50%;
  }
  .bar span,
  .dot {
    background: var(--color);
  }
</style>
