<!-- Settings that most users do not need. It opens by itself when one of its fields has a problem. -->
<script lang="ts">
  import { type Snippet, untrack } from 'svelte';
  import Icon from '../../ui/Icon.svelte';
  import { useProblems } from '../state/problems.svelte';

  interface Props {
    title: string;
    /** What the settings are now, for the closed state. */
    summary?: string;
    /** The keys of its controls begin with one of these. */
    keys: string[];
    open?: boolean;
    children: Snippet;
  }

  let { title, summary, keys, open = $bindable(false), children }: Props = $props();
  const problems = useProblems();
  const hasProblem = $derived(problems.errors.some((problem) => keys.some((key) => problem.key.startsWith(key))));

  $effect(() => {
    // The setter of a binding can read state, on which this effect must not depend.
    if (hasProblem) untrack(() => (open = true));
  });
</script>

<details bind:open>
  <summary>
    <span class="chevron"><Icon name="chevronRight" size={14} /></span>
    <span class="title">{title}</span>
    {#if summary}<span class="small muted truncate">{summary}</span>{/if}
  </summary>
  <div class="stack">{@render children()}</div>
</details>

<style>
  details {
    border-top: 1px solid var(--border);
  }
  summary {
    display: flex;
    align-items: center;
    gap: 8px;
    min-height: 40px;
    border-radius: 4px;
    list-style: none;
  }
  summary::-webkit-details-marker {
    display: none;
  }
  .chevron {
    display: flex;
    color: var(--muted);
    transition: rotate 0.15s;
  }
  [open] > summary .chevron {
    rotate: 90deg;
  }
  .title {
    flex: none;
    font-weight: 550;
  }
  .stack {
    gap: 12px;
    padding: 2px 0 14px;
  }
</style>
