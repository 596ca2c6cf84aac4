<!-- The status of a response or the end of a connection, with its flag. -->
<script lang="ts">
  import type { Response } from '../../api/types';
  import { t } from '../../i18n';
  import { ti } from '../../i18n/incidents';
  import Badge from '../../ui/Badge.svelte';

  let { response }: { response: Response } = $props();
  const { status, grpcStatus, flag, isFailure } = $derived(response);
</script>

{#if status === 0}
  <Badge tone={isFailure ? 'bad' : flag ? 'warn' : 'ok'}>{flag ? ti.closed : ti.connected}</Badge>
{:else}
  <Badge tone={isFailure ? 'bad' : status >= 400 || grpcStatus !== null ? 'warn' : 'ok'}>
    {grpcStatus === null ? status : `gRPC ${grpcStatus}`}
  </Badge>
{/if}
{#if flag}<code class="chip" title={t.explain.flag}>{flag}</code>{/if}
