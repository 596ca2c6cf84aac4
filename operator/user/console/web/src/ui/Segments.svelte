<!-- A few buttons of which one is pressed. -->
<script lang="ts" generics="Id extends string">
  interface Props {
    label: string;
    options: Record<Id, string>;
    selected: Id;
    onselect: (id: Id) => void;
  }

  let { label, options, selected, onselect }: Props = $props();
</script>

<div role="group" aria-label={label}>
  {#each Object.keys(options) as Id[] as id (id)}
    <button type="button" aria-pressed={id === selected} onclick={() => onselect(id)}>{options[id]}</button>
  {/each}
</div>

<style>
  div {
    display: flex;
    padding: 2px;
    border-radius: var(--radius-small);
    background: var(--surface-2);
  }
  button {
    min-height: 26px;
    padding: 0 10px;
    border: 0;
    border-radius: 5px;
    background: none;
    color: var(--muted);
    font-size: 0.75rem;
    font-weight: 600;
    white-space: nowrap;
    cursor: pointer;
  }
  [aria-pressed='true'] {
    background: var(--surface);
    color: var(--text);
    box-shadow: 0 0 0 1px var(--border-strong);
  }
</style>
