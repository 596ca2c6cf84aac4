<!-- A share in percent: a slider, and an input for an exact number. -->
<script lang="ts">
  import { t } from '../texts';

  let { label, percent, onchange }: { label: string; percent: number; onchange: (percent: number) => void } = $props();

  function type({ currentTarget }: { currentTarget: HTMLInputElement }) {
    if (currentTarget.value !== '' && currentTarget.valueAsNumber >= 0) onchange(Math.min(Math.round(currentTarget.valueAsNumber), 100));
  }
</script>

<div>
  <input type="range" min="0" max="100" aria-label={label} aria-valuetext="{percent}%" bind:value={() => Math.round(percent), onchange} />
  <input
    type="number"
    min="0"
    max="100"
    aria-label={t.controls.inPercent(label)}
    value={percent}
    oninput={type}
    onblur={({ currentTarget }) => (currentTarget.value = String(percent))}
  />
  <span class="muted" aria-hidden="true">%</span>
</div>

<style>
  div {
    display: flex;
    align-items: center;
    gap: 6px;
  }
  [type='range'] {
    flex: 1;
    min-width: 60px;
    height: 24px;
    margin: 0 6px 0 0;
    cursor: pointer;
  }
  [type='number'] {
    width: 56px;
    font-variant-numeric: tabular-nums;
    text-align: end;
    appearance: textfield;
  }
  [type='number']::-webkit-inner-spin-button {
    display: none;
  }
</style>
