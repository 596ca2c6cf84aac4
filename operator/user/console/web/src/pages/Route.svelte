<script lang="ts">
  import { api, withQuery } from '../api/client';
  import type { ObjectRef } from '../api/types';
  import { browserLink, editLink, fullName, objectKey } from '../app/links';
  import { live } from '../app/live.svelte';
  import { session } from '../app/session.svelte';
  import { t } from '../i18n';
  import { percent } from '../i18n/format';
  import Author from '../parts/Author.svelte';
  import { byShare } from '../parts/backends';
  import Endpoints from '../parts/Endpoints.svelte';
  import HealthNotice from '../parts/HealthNotice.svelte';
  import { routeRates } from '../parts/judge';
  import ObjectLink from '../parts/ObjectLink.svelte';
  import Policies from '../parts/Policies.svelte';
  import RecentChanges from '../parts/RecentChanges.svelte';
  import TrafficChart from '../parts/TrafficChart.svelte';
  import When from '../parts/When.svelte';
  import Badge from '../ui/Badge.svelte';
  import Button from '../ui/Button.svelte';
  import Card from '../ui/Card.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Meter from '../ui/Meter.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import { sampleUrl } from './explain/sample';
  import { backendKey } from './gateway/layout';

  let { object }: { object: ObjectRef } = $props();

  const detail = live(async () => {
    const [own, changes] = await Promise.all([api.route(object), api.changes({ object: objectKey(object), limit: 1 })]);
    // Only the view of a Gateway has listeners and endpoints. The Gateway may be missing; the route's state then says so.
    const [parent, query] = [own.gateways[0], { object: objectKey(object) }];
    const gateway = parent && (await api.gateway(parent.namespace, parent.name, query).catch(() => undefined));
    return { ...own, gateway, change: changes.items[0] };
  });

  const route = $derived(detail.data?.route);
  const gateway = $derived(detail.data?.gateway);
  const listeners = $derived.by(() => {
    const names = gateway?.routes.items[0]?.listeners ?? [];
    return gateway?.gateway.listeners.filter(({ name }) => names.includes(name)) ?? [];
  });

  const explainLink = $derived(
    withQuery('/explain', {
      url: sampleUrl(listeners, route?.hostnames, gateway?.gateway.addresses),
      gateway: gateway && fullName(gateway.gateway.object),
    }),
  );
  const openLink = $derived.by(() => {
    const port = session.value.browserPort;
    if (!port || !['HTTPRoute', 'Ingress'].includes(object.kind) || !gateway || route?.health.state === 'failed') return undefined;
    const { name, namespace } = gateway.gateway.object;
    return browserLink(route?.hostnames[0] ?? listeners[0]?.hostname ?? `${name}.${namespace}`, port);
  });
</script>

{#if detail.error}
  <ErrorState page error={detail.error} retry={detail.refresh} />
{:else}
  <PageHeader
    title={object.name}
    crumbs={[
      { label: t.nav.routes, href: '/routes' },
      { label: object.namespace, href: withQuery('/routes', { namespace: object.namespace }) },
    ]}
  >
    {#snippet badges()}<Badge>{object.kind}</Badge>{/snippet}
    {#snippet actions()}
      {#if openLink}<Button icon="external" href={openLink} newTab>{t.route.open}</Button>{/if}
      <Button icon="explain" href={explainLink}>{t.nav.explain}</Button>
      {#if object.kind === 'HTTPRoute'}
        <Button icon="split" href={editLink(object, 'canary')}>{t.route.canary}</Button>
        <Button icon="flask" href={editLink(object, 'ab')}>{t.route.abTest}</Button>
      {/if}
      {#if editLink(object)}<Button variant="primary" icon="edit" href={editLink(object)}>{t.common.edit}</Button>{/if}
    {/snippet}
  </PageHeader>

  {#if detail.data && route}
    {const { history, change } = $derived(detail.data)}
    {const changed = $derived(change?.objects.find((other) => objectKey(other.object) === objectKey(object)))}
    <HealthNotice health={route.health} />
    <div class="columns">
      <Card title={t.common.details}>
        <dl class="facts">
          <dt>{t.route.hosts}</dt>
          <dd class="row">
            {#each route.hostnames as host, index (index)}<code class="chip">{host}</code>{:else}{t.route.allHosts}{/each}
          </dd>
          <dt>{t.nav.gateways}</dt>
          <dd class="stack tight">
            {#each route.parents as parent, index (index)}
              <ObjectLink object={parent} withKind={parent.kind !== 'Gateway'} />
            {:else}
              <span class="muted">{t.common.none}</span>
            {/each}
          </dd>
          {#if listeners.length}
            <dt>{t.gateway.listeners}</dt>
            <dd class="row">
              {#each listeners as { name, protocol, publicPort }, index (index)}<span class="chip" title={name}>
                  {protocol}
                  {publicPort}
                </span>{/each}
            </dd>
          {/if}
          <dt>{t.gateway.policies}</dt>
          <dd><Policies policies={route.policies} within={object.namespace} /></dd>
          {#if change && changed}
            <dt>{t.route.lastChange}</dt>
            <dd class="row"><When atMs={change.atMs} /><span class="muted"><Author {changed} /></span></dd>
          {/if}
        </dl>
      </Card>
      <Card title={t.route.backends} flush>
        {#if route.backends.length}
          <ul class="list">
            {#each byShare(route.backends) as backend, index (index)}
              {const node = $derived(gateway?.backends.find((other) => backendKey(other) === backendKey(backend)))}
              <li>
                <div class="backend">
                  <span>
                    <ObjectLink object={backend.object} within={object.namespace} withKind={backend.object.kind !== 'Service'} />
                    {#if backend.port}<span class="small muted">{t.backend.port(backend.port)}</span>{/if}
                  </span>
                  {#if backend.percent !== null}<strong>{percent(backend.percent / 100)}</strong>{/if}
                </div>
                {#if backend.percent !== null}<Meter part={backend.percent / 100} />{/if}
                {#if node}<div class="small"><Endpoints backend={node} /></div>{/if}
              </li>
            {/each}
          </ul>
        {:else}
          <EmptyState icon="service" title={t.route.noBackend} text={t.route.noBackendText} />
        {/if}
      </Card>
    </div>
    <div class="columns">
      {#if routeRates(route)}<TrafficChart {history} />{/if}
      <RecentChanges object={objectKey(object)} />
    </div>
  {:else}
    <Card flush><Skeleton lines={6} /></Card>
  {/if}
{/if}

<style>
  .backend {
    display: flex;
    justify-content: space-between;
    gap: 16px;
  }
  .backend strong {
    flex: none;
  }
</style>
