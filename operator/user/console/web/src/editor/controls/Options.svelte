<!-- A few alternatives that are all visible, so that each takes one click. -->
<script lang="ts" generics="Id extends string">
  interface Props {
    label: string;
    hideLabel?: boolean;
    options: { id: Id; label: string; description?: string; disabled?: boolean }[];
    selected: string | undefined;
    onselect: (id: Id) => void;
  }

  let { label, hideLabel, options, selected, onselect }: Props = $props();
  const name = $props.id();
</script>

<fieldset>
  <legend class={{ 'visually-hidden': hideLabel }}>{label}</legend>
  <div class={{ cards: options.some(({ description }) => description) }}>
    {#each options as option (option.id)}
      <label>
        <input type="radio" {name} checked={option.id === selected} disabled={option.disabled} onchange={() => onselect(option.id)} />
        <span class="wrap">
          {option.label}
          {#if option.description}<span class="description small muted">{option.description}</span>{/if}
        </span>
      </label>
    {/each}
  </div>
</fieldset>

<style>
  legend {
    margin-bottom: 4px;
    padding: 0;
    font-size: 0.8125rem;
    font-weight: 550;
  }
  div {
    display: flex;
    flex-wrap: wrap;
    gap: 8px;
  }
  .cards {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--option-width, 170px)), 1fr));
  }
  label {
    display: flex;
    align-items: flex-start;
    gap: 8px;
    padding: 7px 12px 7px 10px;
    border: 1px solid var(--border-strong);
    border-radius: var(--radius-small);
    font-weight: 550;
    cursor: pointer;
  }
  label:hover {
    background: var(--surface-2);
  }
  label:has(:checked) {
    border-color: var(--accent);
    background: var(--accent-soft);
  }
  label:has(:disabled) {
    background: var(--surface-2);
    color: var(--muted);
    cursor: not-allowed;
  }
  input {
    flex: none;
    margin: 4px 0 0;
  }
  .description {
    display: block;
    font-weight: 400;
  }
</style>
