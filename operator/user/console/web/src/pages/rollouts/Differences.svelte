<script lang="ts">
  import type { RevisionDiff } from '../../api/types';
  import { objectKey } from '../../app/links';
  import { t } from '../../i18n';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Badge from '../../ui/Badge.svelte';
  import { actionTones } from '../../ui/tone';
  import Lines from './Lines.svelte';

  let { diff }: { diff: RevisionDiff } = $props();
</script>

<div class="differences stack tight">
  {#each diff.objects as { object, action, lines } (objectKey(object))}
    <div class="row"><Badge tone={actionTones[action]}>{t.actions[action]}</Badge><ObjectLink {object} withKind gone /></div>
    <Lines {lines} />
  {/each}
  {#if diff.total > diff.objects.length}
    <p class="small muted">{t.diff.unlisted(diff.total - diff.objects.length)}</p>
  {:else if !diff.total}
    <p class="small muted">{t.diff.none}</p>
  {/if}
</div>

<style>
  .differences {
    padding: 10px 12px;
    border: 1px solid var(--border);
    border-radius: var(--radius-small);
  }
</style>
