<!-- Revisions with their objects. `compact` shows less of each. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { Change } from '../api/types';
  import { objectKey } from '../app/links';
  import { t } from '../i18n';
  import { dateTime } from '../i18n/format';
  import Badge from '../ui/Badge.svelte';
  import { actionTones } from '../ui/tone';
  import Author from './Author.svelte';
  import ObjectLink from './ObjectLink.svelte';
  import When from './When.svelte';

  let { changes, compact, actions }: { changes: Change[]; compact?: boolean; actions?: Snippet<[Change]> } = $props();

  const GATEWAYS_MAX = 3;
  const objectsMax = $derived(compact ? 3 : 16);
</script>

<ol class="list">
  {#each changes as change (`${change.revision} ${change.atMs}`)}
    {const more = $derived(change.moreObjects + Math.max(0, change.objects.length - objectsMax))}
    <li>
      <div class="when">
        <strong><When atMs={change.atMs} /></strong>
        {#if !compact}<span class="small muted">{dateTime(change.atMs)}</span>{/if}
        <span class="small muted">{t.changes.revision(change.revision)}</span>
      </div>
      <div class="stack tight">
        {#each change.objects.slice(0, objectsMax) as changed, index (index)}
          <div class="object">
            <Badge tone={actionTones[changed.action]}>{t.actions[changed.action]}</Badge>
            <span class="what"><ObjectLink object={changed.object} withKind gone={changed.action === 'deleted'} /></span>
            <span class="small muted"><Author {changed} /></span>
          </div>
        {:else}
          <span class="muted">{t.changes.indirect}</span>
        {/each}
        {#if more}<span class="small muted">{t.common.more(more)}</span>{/if}
        {#if !compact && change.gateways.length}
          <div class="row small muted">
            {t.changes.affects}
            {#each change.gateways.slice(0, GATEWAYS_MAX) as gateway (objectKey(gateway))}<ObjectLink object={gateway} />{/each}
            {#if change.gateways.length > GATEWAYS_MAX}{t.common.more(change.gateways.length - GATEWAYS_MAX)}{/if}
          </div>
        {/if}
        {#if !change.isRestored}{@render actions?.(change)}{/if}
      </div>
    </li>
  {/each}
</ol>

<style>
  li {
    display: grid;
    grid-template-columns: 200px minmax(0, 1fr);
    gap: 8px 20px;
  }
  .when {
    display: flex;
    flex-direction: column;
  }
  .object {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 2px 10px;
    min-height: 24px;
  }
  .what {
    flex: 1 1 180px;
  }
  ol {
    container-type: inline-size;
  }
  @container (width < 720px) {
    li {
      grid-template-columns: minmax(0, 1fr);
      gap: 4px;
    }
    .when {
      flex-flow: row wrap;
      justify-content: space-between;
      column-gap: 12px;
      font-size: 0.8125rem;
    }
  }
</style>
