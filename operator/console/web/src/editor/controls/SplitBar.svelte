<!-- How requests are divided among backends. -->
<script lang="ts">
  let { parts }: { parts: { name: string; percent: number }[] } = $props();
</script>

<div class="stack tight">
  <div class="bar" aria-hidden="true">
    {#each parts as { percent }, index (index)}
      <span class="color{index % 4}" hidden={percent === 0} {@attach (span) => span.style.setProperty('flex-grow', String(percent))}></span>
    {/each}
  </div>
  <ul class="plain row small">
    {#each parts as { name, percent }, index (index)}
      <li class="wrap"><span class="dot color{index % 4}"></span>{name} <strong>{percent}%</strong></li>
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
  .color0 {
    background: var(--accent-solid);
  }
  .color1 {
    background: #e8960c;
  }
  .color2 {
    background: #13a597;
  }
  .color3 {
    background: #d2529d;
  }
</style>
