<!-- Tabs with their panel. The arrow keys, Home and End select a tab. -->
<script lang="ts" generics="Id extends string">
  import type { Snippet } from 'svelte';

  interface Props {
    label: string;
    tabs: { id: Id; label: string }[];
    selected: Id;
    onselect: (id: Id) => void;
    children: Snippet;
  }

  let { label, tabs, selected, onselect, children }: Props = $props();
  const id = $props.id();

  function move(event: KeyboardEvent, from: number) {
    const to = { ArrowLeft: from - 1, ArrowRight: from + 1, Home: 0, End: -1 }[event.key];
    const tab = to === undefined ? undefined : tabs.at(to % tabs.length);
    if (!tab) return;
    event.preventDefault();
    onselect(tab.id);
    document.getElementById(`${id}-${tab.id}`)?.focus();
  }
</script>

<div class="stack">
  <div role="tablist" aria-label={label}>
    {#each tabs as tab, index (tab.id)}
      <button
        type="button"
        role="tab"
        id="{id}-{tab.id}"
        aria-selected={tab.id === selected}
        aria-controls={id}
        tabindex={tab.id === selected ? 0 : -1}
        onclick={() => onselect(tab.id)}
        onkeydown={(event) => move(event, index)}
      >
        {tab.label}
      </button>
    {/each}
  </div>
  <div role="tabpanel" {id} aria-labelledby="{id}-{selected}">{@render children()}</div>
</div>

<style>
  [role='tablist'] {
    display: flex;
    gap: 20px;
    border-bottom: 1px solid var(--border);
  }
  button {
    margin-bottom: -1px;
    padding: 6px 2px 8px;
    border: 0;
    border-bottom: 2px solid transparent;
    background: none;
    color: var(--muted);
    font-weight: 550;
    cursor: pointer;
  }
  button:hover,
  [aria-selected='true'] {
    color: var(--text);
  }
  [aria-selected='true'] {
    border-color: var(--accent);
  }
  button:focus-visible {
    outline: 2px solid var(--accent);
  }
</style>
