<!-- For each listener: its handshakes, and the clients that reached no route. -->
<script lang="ts">
  import type { ListenerResponses } from '../../api/types';
  import { ti } from '../../i18n/incidents';
  import FailedRequests from '../route/FailedRequests.svelte';
  import Responses from '../route/Responses.svelte';

  let { listeners }: { listeners: ListenerResponses[] } = $props();
</script>

{#each listeners as { listener, responses }, index (index)}
  {const title = $derived(listener === null ? ti.noListener : ti.listener(listener))}
  {#if responses.requests}<Responses {responses} place={title} />{/if}
  {#if responses.failedRequests.length}<FailedRequests requests={responses.failedRequests} place={title} />{/if}
{/each}
