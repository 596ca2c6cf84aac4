<!-- Fields side by side, which wrap on a narrow screen. `widths` has a letter for each: s is narrow, m is medium, and l takes the rest. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Button from '../../ui/Button.svelte';

  interface Props {
    widths?: string;
    /** Adds a button that removes the row. */
    remove?: { label: string; action: () => void } | false;
    /** Whether the labels of the fields are visible, so that the button must be lower. */
    labelled?: boolean;
    children: Snippet;
  }

  let { widths = '', remove, labelled = true, children }: Props = $props();

  /** The button disappears with its row, and the focus would return to the start of the page. */
  function removeRow(event: MouseEvent) {
    const group = (event.currentTarget as HTMLElement).closest<HTMLElement>('[tabindex="-1"]');
    if (remove) remove.action();
    group?.focus({ preventScroll: true });
  }
</script>

<div class="line">
  <div class={['fields', ...[...widths].map((width, index) => `${width}${index + 1}`)]}>{@render children()}</div>
  {#if remove}
    <div class={{ labelled }}><Button variant="ghost" icon="close" label={remove.label} onclick={removeRow} /></div>
  {/if}
</div>

<style>
  .line {
    display: flex;
    gap: 4px;
  }
  .labelled {
    padding-top: 23.5px;
  }
  .fields {
    display: flex;
    flex: 1;
    flex-wrap: wrap;
    gap: 8px 12px;
    min-width: 0;
  }
  .fields > :global(*) {
    flex: 100 1 136px;
    min-width: 0;
  }
  .s1 > :global(:nth-child(1)),
  .s2 > :global(:nth-child(2)),
  .s3 > :global(:nth-child(3)) {
    flex: 1 1 96px;
  }
  .m1 > :global(:nth-child(1)),
  .m2 > :global(:nth-child(2)),
  .m3 > :global(:nth-child(3)) {
    flex: 1 1 160px;
  }
</style>
