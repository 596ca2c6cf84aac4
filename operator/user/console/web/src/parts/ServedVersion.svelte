<!-- The version record of an object: which generation is served, since when, why, and why a hold has ended. -->
<script lang="ts">
  import type { VersionRecord } from '../api/types';
  import { t } from '../i18n';
  import Badge from '../ui/Badge.svelte';
  import { toneIcons } from '../ui/tone';
  import ObjectLink from './ObjectLink.svelte';
  import When from './When.svelte';

  /** `shown` has the messages that the page shows elsewhere. */
  let { record, withObject, shown = [] }: { record: VersionRecord; withObject?: boolean; shown?: string[] } = $props();

  const { isServed, servedGeneration, newestGeneration, causes, endOfHold, sinceMs } = $derived(record);
  const served = $derived.by(() => {
    if (!isServed) return t.version.none;
    if (servedGeneration !== null) return t.version.served(servedGeneration);
    return causes.length ? t.version.earlier : t.version.newestServed;
  });
  const messages = $derived(
    [...causes.map(({ message }) => message), ...(endOfHold === null ? [] : [endOfHold])].filter((message) => !shown.includes(message)),
  );
</script>

<div class="stack tight">
  <div class="row">
    {#each causes as { cause, isProblem } (cause)}
      {const tone = $derived(isProblem ? 'bad' : cause === 'Pinned' ? 'warn' : 'info')}
      <Badge {tone} icon={toneIcons[tone]}>{t.version.causes[cause]}</Badge>
    {/each}
    {#if endOfHold !== null}<Badge>{t.version.ended}</Badge>{/if}
    {#if withObject}<ObjectLink object={record.object} withKind />{/if}
    <span>
      {served}
      {#if newestGeneration !== null && newestGeneration !== servedGeneration}{t.version.newest(newestGeneration)}{/if}
    </span>
    {#if sinceMs !== null}<span class="small muted">{t.version.since} <When atMs={sinceMs} /></span>{/if}
  </div>
  {#each messages as message, index (index)}<p class="wrap" lang="en">{message}</p>{/each}
</div>
