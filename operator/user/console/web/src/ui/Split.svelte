<!-- A wide and a narrow column of cards. `urgent` is at the top of the narrow column, and on a phone above both. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  let { urgent, children, aside }: { urgent: Snippet; children: Snippet; aside: Snippet } = $props();
</script>

<div class="split">
  <div class="stack">{@render urgent()}</div>
  <div class="stack wide">{@render children()}</div>
  <div class="stack">{@render aside()}</div>
</div>

<style>
  .split {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 16px;
  }
  @container main (width >= 860px) {
    .split {
      grid-template: auto 1fr / minmax(0, 1.8fr) minmax(0, 1fr);
    }
    .wide {
      grid-area: 1 / 1 / 3;
    }
  }
</style>
