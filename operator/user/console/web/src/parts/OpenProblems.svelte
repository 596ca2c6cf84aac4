<!-- The first open incidents of a tenant, of a namespace, or of all. -->
<script lang="ts">
  import { api, withQuery } from '../api/client';
  import type { ListQuery } from '../api/types';
  import { live } from '../app/live.svelte';
  import { t } from '../i18n';
  import IncidentHead from '../pages/problems/IncidentHead.svelte';
  import Card from '../ui/Card.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Icon from '../ui/Icon.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import ObjectLink from './ObjectLink.svelte';

  let { tenant, namespace }: Pick<ListQuery, 'tenant' | 'namespace'> = $props();

  const incidents = live(() => api.incidents({ tenant, namespace, failing: true, limit: 3 }));
</script>

<Card title={t.overview.problems} flush>
  {#snippet actions()}
    <a class="small" href={withQuery('/problems', { tenant, namespace })}>{t.overview.showAll(incidents.data?.total ?? 0)}</a>
  {/snippet}
  {#if incidents.error}
    <ErrorState error={incidents.error} retry={incidents.refresh} />
  {:else if !incidents.data}
    <Skeleton lines={1} />
  {:else}
    <ul class="list">
      {#each incidents.data.items as incident, index (index)}
        {const first = $derived(incident.problems[0])}
        {const more = $derived(incident.problems.length - 1 + incident.moreProblems)}
        <li class="stack tight">
          <IncidentHead {incident} />
          <div>
            {#if first?.object}<ObjectLink object={first.object} withKind />{/if}
            {#if more}<span class="small muted">{t.common.more(more)}</span>{/if}
            <p class="small wrap" lang="en">{first?.message}</p>
          </div>
        </li>
      {:else}
        <li class="row"><span class="ok"><Icon name="ok" /></span>{t.problems.none}</li>
      {/each}
    </ul>
  {/if}
</Card>
