<!-- The cause of an incident, its state and its times. -->
<script lang="ts">
  import type { Incident } from '../../api/types';
  import { ti } from '../../i18n/incidents';
  import When from '../../parts/When.svelte';
  import Badge from '../../ui/Badge.svelte';

  let { incident }: { incident: Incident } = $props();
  const { cause, sinceMs, endedMs, isRecovering } = $derived(incident);
</script>

<div class="stack tight">
  <div class="row">
    {#if endedMs !== null}
      <Badge icon="check">{ti.ended}</Badge>
    {:else if isRecovering}
      <Badge tone="warn" icon="clock">{ti.recovering}</Badge>
    {:else}
      <Badge tone="bad" icon="error">{ti.open}</Badge>
    {/if}
    {#if cause.isPlatform}<Badge tone="info" icon="shards">{ti.platform}</Badge>{/if}
    <strong class="wrap" lang="en">{cause.title}</strong>
  </div>
  <p class="small muted">
    {ti.began}
    <When atMs={sinceMs} />
    {#if endedMs !== null}· {ti.endedAt} <When atMs={endedMs} />{/if}
  </p>
</div>
