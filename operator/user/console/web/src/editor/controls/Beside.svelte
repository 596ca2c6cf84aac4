<!-- A form, and on a wide screen the YAML that it produces. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Card from '../../ui/Card.svelte';
  import { diff } from '../model/diff';
  import Diff from '../review/Diff.svelte';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';

  let { draft, children }: { draft: Draft; children: Snippet } = $props();
  let previous: string | undefined;

  /** In a long document, the line that has just changed can be out of view. */
  function followChange(element: HTMLElement) {
    const line = diff(previous ?? draft.text, draft.text).find(({ kind }) => kind !== 'same');
    previous = draft.text;
    if (!line) return;
    const top = (element.scrollHeight * line.after) / draft.text.split('\n').length;
    if (top < element.scrollTop || top > element.scrollTop + element.clientHeight) element.scrollTop = top - element.clientHeight / 2;
  }
</script>

<div class="sides">
  <div class="stack">{@render children()}</div>
  <div class="yaml">
    <Card title={t.route.resulting} flush>
      <!-- svelte-ignore a11y_no_noninteractive_tabindex (a keyboard must be able to scroll it) -->
      <div class="lines" role="group" aria-label="YAML" tabindex="0" {@attach followChange}>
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
