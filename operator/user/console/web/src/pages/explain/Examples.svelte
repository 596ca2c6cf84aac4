<!-- What the page shows before the first question: requests for some of the user's own routes. -->
<script lang="ts">
  import { api, withQuery } from '../../api/client';
  import { fullName } from '../../app/links';
  import { t } from '../../i18n';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import EmptyState from '../../ui/EmptyState.svelte';
  import { sampleUrl } from './sample';

  async function examples(): Promise<[url: string, gateway: string][]> {
    const { items } = await api.gateways({ limit: 2 });
    const details = await Promise.all(items.map(({ object }) => api.gateway(object.namespace, object.name, { limit: 2 })));
    const found = details.flatMap(({ gateway, routes }) =>
      routes.items.flatMap(({ route, listeners }) => {
        const own = gateway.listeners.filter(({ name }) => listeners.includes(name));
        const url = own.length ? sampleUrl(own, route.hostnames, gateway.addresses) : undefined;
        return url ? [[url, fullName(gateway.object)] as const] : [];
      }),
    );
    return [...new Map(found)];
  }
</script>

<Card flush>
  <EmptyState icon="explain" tone="info" title={t.explain.empty} text={t.explain.emptyText}>
    <!-- The page works without examples, so it does not report that they failed to load. -->
    {#await examples().catch(() => [])}
      <span aria-busy="true"></span>
    {:then found}
      {#each found as [url, gateway] (url)}
        <Button small href={withQuery('/explain', { url, gateway })}><code class="truncate">{url}</code></Button>
      {/each}
    {/await}
  </EmptyState>
</Card>
