<!-- The changed lines of a document with their neighbours; with `whole`, all lines. -->
<script lang="ts">
  import { diff, hunks } from '../model/diff';
  import DiffLine from './DiffLine.svelte';

  let { before, after, whole }: { before: string; after: string; whole?: boolean } = $props();
  const lines = $derived(diff(before, after));
</script>

<div class="mono diff" lang="en">
  {#each whole ? [lines] : hunks(lines) as hunk, index (index)}
    <div>
      {#each hunk as line, position (position)}
        <DiffLine {line} number={line.kind === 'removed' ? line.before : line.after} quiet={before === '' || (after === '' && !whole)} />
      {/each}
    </div>
  {/each}
</div>

<style>
  .diff {
    padding: 6px 0;
  }
  .diff > div + div {
    margin-top: 6px;
    padding-top: 6px;
    border-top: 1px dashed var(--border-strong);
  }
</style>
