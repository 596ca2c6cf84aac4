<!-- A share in percent: a slider, and an input for an exact number. -->
<script lang="ts">
  import { t } from '../texts';
  import { colorOf } from './colors';

  interface Props {
    label: string;
    percent: number;
    /** The position of the backend, for its color. */
    backend: number;
    onchange: (percent: number) => void;
  }

  let { label, percent, backend, onchange }: Props = $props();

  function type({ currentTarget }: { currentTarget: HTMLInputElement }) {
    if (currentTarget.value !== '' && currentTarget.valueAsNumber >= 0) onchange(Math.min(Math.round(currentTarget.valueAsNumber), 100));
  }
</script>

<div {@attach colorOf(backend)}>
  <input
    type="range"
    min="0"
    max="100"
    aria-label={label}
    aria-valuetext="{percent}%"
    bind:value={() => Math.round(percent), onchange}
    {@attach (range) => range.style.setProperty('--filled', `${percent}%`)}
  />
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
    width: 60px;
    height: 24px;
    margin: 0 6px 0 0;
    background: none;
    appearance: none;
    cursor: pointer;
    --track: linear-gradient(to right, var(--color) var(--filled), var(--border-strong) 0);
  }
  [type='range']::-webkit-slider-runnable-track {
    height: 4px;
    border-radius: 2px;
    background: var(--track);
  }
  [type='range']::-moz-range-track {
    height: 4px;
    border-radius: 2px;
    background: var(--track);
  }
  [type='range']::-webkit-slider-thumb {
    width: 18px;
    height: 18px;
    margin-top: -7px;
    border: 5px solid var(--color);
    border-radius: 50%;
    background: #fff;
    appearance: none;
  }
  [type='range']::-moz-range-thumb {
    width: 8px;
    height: 8px;
    border: 5px solid var(--color);
    border-radius: 50%;
    background: #fff;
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
