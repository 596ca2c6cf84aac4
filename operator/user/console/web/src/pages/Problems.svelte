<script lang="ts">
  import { api } from '../api/client';
  import { live } from '../app/live.svelte';
  import { router } from '../app/router.svelte';
  import { t } from '../i18n';
  import { ti } from '../i18n/incidents';
  import Filters from '../parts/Filters.svelte';
  import { listQuery } from '../parts/listQuery';
  import PagedList from '../parts/PagedList.svelte';
  import Card from '../ui/Card.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import Notice from '../ui/Notice.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import IncidentSection from './problems/IncidentSection.svelte';
  import ProblemList from './problems/ProblemList.svelte';

  const list = live(() => api.incidents(listQuery()));
  const notes = live(() => api.problems({ ...listQuery(), offset: 0, notes: true }));
  // Open incidents come first.
  const allHaveEnded = $derived(list.data?.offset === 0 && typeof list.data.items[0]?.endedMs === 'number' && !router.param('q'));
</script>

<PageHeader title={t.nav.problems} description={t.problems.description} />
<Filters search={t.problems.search} />
{#if allHaveEnded}<Notice tone="ok" title={ti.none}>{ti.noneText}</Notice>{/if}
<PagedList {list}>
  {#snippet empty()}<EmptyState icon="ok" tone="ok" title={t.problems.none} text={t.problems.noneText} />{/snippet}
  {#snippet children(incidents)}
    {#each incidents as incident, index (index)}<IncidentSection {incident} />{/each}
  {/snippet}
</PagedList>
{#if notes.data?.total}
  {const more = $derived(notes.data.total - notes.data.items.length)}
  <Card title={ti.notes} description={more > 0 ? ti.more(more) : undefined} flush><ProblemList problems={notes.data.items} /></Card>
{/if}
