<!-- The reasons of the routes that the picture marks. -->
<script lang="ts">
  import { withQuery } from '../../api/client';
  import type { GatewayDetail } from '../../api/types';
  import { fullName, objectKey } from '../../app/links';
  import { t } from '../../i18n';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Card from '../../ui/Card.svelte';
  import HealthBadge from '../../ui/HealthBadge.svelte';

  let { detail }: { detail: GatewayDetail } = $props();

  const ROUTES_MAX = 5;
  const routes = $derived(detail.routes.items.map(({ route }) => route));
  const failing = $derived(
    routes
      .filter(({ health, trafficProblems }) => ['failed', 'degraded'].includes(health.state) || trafficProblems.length > 0)
      .slice(0, ROUTES_MAX),
  );
</script>

{#if failing.length}
  <Card title={t.nav.problems} flush>
    {#snippet actions()}
      {#if detail.gateway.failingRoutes > failing.length}
        <a class="small" href={withQuery('/routes', { gateway: fullName(detail.gateway.object), failing: true })}>
          {t.gateway.allFailing(detail.gateway.failingRoutes)}
        </a>
      {/if}
    {/snippet}
    <ul class="list">
      {#each failing as { object, health, trafficProblems } (objectKey(object))}
        <li class="stack tight">
          <div class="row"><HealthBadge {health} /><ObjectLink {object} withKind /></div>
          {#each [...trafficProblems, ...health.messages] as message, index (index)}<p class="wrap" lang="en">{message}</p>{/each}
        </li>
      {/each}
    </ul>
  </Card>
{/if}
