<!-- After the save of a route: the address at which it answers, and the way to its page. -->
<script lang="ts">
  import { browserLink, objectLink } from '../../app/links';
  import { session } from '../../app/session.svelte';
  import Button from '../../ui/Button.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import { sampleFor } from '../model/sample';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';

  let { route }: { route: Route } = $props();

  const url = $derived.by(() => {
    const { browserPort } = session.value;
    const { gateway, https } = route;
    const { url } = sampleFor(route.draft.value, undefined, https.used);
    if (!URL.canParse(url)) return undefined;
    const hasHost = https.hosts.length > 0 || https.used.some(({ hostname }) => hostname);
    if (browserPort === null) return hasHost ? url : undefined;
    const { hostname, pathname, search } = new URL(url);
    const origin = browserLink(hasHost || !gateway ? hostname : `${gateway.name}.${gateway.namespace}`, browserPort);
    return origin && origin + pathname.slice(1) + search;
  });
</script>

{#if url}
  <div class="address"><code class="wrap">{url}</code><CopyButton text={url} label={t.result.copyUrl} iconOnly /></div>
{/if}
<div class="row">
  {#if url}<Button icon="external" href={url} newTab>{t.result.open}</Button>{/if}
  <Button variant="primary" href={objectLink(route.object)}>{t.result.route}</Button>
</div>

<style>
  .address {
    position: relative;
    display: flex;
    align-items: center;
    gap: 6px;
    padding: 4px 4px 4px 12px;
    border-radius: var(--radius-small);
    background: var(--surface-2);
  }
  .row {
    justify-content: center;
  }
</style>
