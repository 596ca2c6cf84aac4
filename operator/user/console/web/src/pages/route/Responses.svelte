<!-- The responses and connections of the last minute by status, cause and backend. -->
<script lang="ts">
  import type { Responses } from '../../api/types';
  import { t } from '../../i18n';
  import { count, duration, percent } from '../../i18n/format';
  import { ti } from '../../i18n/incidents';
  import Card from '../../ui/Card.svelte';
  import Status from './Status.svelte';

  /** `place` names a listener, whose table has only the clients that reached no route. */
  let { responses, place }: { responses: Responses; place?: string } = $props();
  const { requests, latency, counts } = $derived(responses);
  const hasRequests = $derived(counts.some(({ response }) => response.status !== 0));
  const title = $derived(place ?? (hasRequests ? t.incident.responses : ti.connectionsTitle));
  const total = $derived(hasRequests && !place ? t.incident.lastMinute(requests) : ti.connections(requests));
  const unit = $derived(hasRequests ? t.traffic.requests : ti.connectionsTitle);
  const unlisted = $derived(counts.reduce((rest, one) => rest - one.count, requests));
</script>

<Card {title} description={place ? `${ti.beforeRoutes} ${total}` : total} flush>
  {#snippet actions()}
    {#if latency}
      <span class="small muted">{t.incident.latency}</span>
      {#each Object.entries(latency) as [name, ms] (name)}<span class="chip">{name} <strong>{duration(ms)}</strong></span>{/each}
    {/if}
  {/snippet}
  <table class="table" aria-label={title}>
    <thead>
      <tr>
        <th class="status">{t.incident.status}</th>
        <th>{t.incident.cause}</th>
        <th class="backend">{t.explain.backend}</th>
        <th class="number requests">{unit}</th>
      </tr>
    </thead>
    <tbody>
      {#each counts as { response, count: number }, index (index)}
        <tr>
          <th scope="row"><Status {response} /></th>
          <td class="wrap cause" lang="en">
            {response.cause ?? '–'}
            {#if response.fix}<div class="small muted">{response.fix}</div>{/if}
          </td>
          <td class="wrap" data-label={t.explain.backend}>{response.backend ?? '–'}</td>
          <td class="number" data-label={unit}>
            {count(number)} <span class="small muted">{percent(number / requests)}</span>
          </td>
        </tr>
      {/each}
      {#if unlisted > 0.05 * requests}<tr><td class="small muted" colspan="4">{t.incident.unlisted(unlisted)}</td></tr>{/if}
    </tbody>
  </table>
</Card>

<style>
  .status,
  .requests {
    width: 15%;
  }
  .backend {
    width: 22%;
  }
  .cause {
    grid-column: 1 / -1;
  }
</style>
