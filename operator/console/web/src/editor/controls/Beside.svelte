<!-- A form, and on a wide screen the YAML that it produces. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Card from '../../ui/Card.svelte';
  import Diff from '../review/Diff.svelte';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';

  let { draft, children }: { draft: Draft; children: Snippet } = $props();
</script>

<div class="sides">
  <div class="stack">{@render children()}</div>
  <div class="yaml">
    <Card title={t.route.resulting} flush>
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (a keyboard must be able to scroll it) -->
      <div class="lines" role="group" aria-label="YAML" tabindex="0">
        <Diff before={draft.base?.yaml ?? ''} after={draft.text} whole />
      </div>
    </Card>
  </div>
</div>

<style>
  .sides {
    display: grid;
    align-items: start;
    gap: 16px;
  }
  .yaml {
    position: sticky;
    top: 16px;
    display: none;
  }
  .lines {
    max-height: calc(100vh - 170px);
    overflow-y: auto;
  }
  @container (min-width: 940px) {
    .sides {
      grid-template-columns: minmax(0, 5fr) minmax(375px, 3fr);
    }
    .yaml {
      display: block;
    }
  }
</style>
