<!-- The last requests with an error, each with a link to Explain. -->
<script lang="ts">
  import type { FailedRequest } from '../../api/types';
  import { explainLink } from '../../app/links';
  import { t } from '../../i18n';
  import { clockTime, dateTime, duration } from '../../i18n/format';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import Status from './Status.svelte';

  let { requests, place }: { requests: FailedRequest[]; place?: string } = $props();

  const title = $derived(place ? `${place}: ${t.incident.failed}` : t.incident.failed);

  const SHOWN = 5;
  let showsAll = $state(false);
</script>

<Card {title} description={t.incident.failedText} flush>
  {#snippet actions()}
    {#if !showsAll && requests.length > SHOWN}<Button small onclick={() => (showsAll = true)}>
        {t.common.more(requests.length - SHOWN)}
      </Button>{/if}
  {/snippet}
  <table class="table" aria-label={title}>
    <thead>
      <tr>
        <th>{t.explain.request}</th>
        <th class="short">{t.incident.status}</th>
        <th class="short">{t.explain.from}</th>
        <th class="short">{t.incident.time}</th>
        <th class="short"><span class="visually-hidden">{t.shards.actions}</span></th>
      </tr>
    </thead>
    <tbody>
      {#each requests.slice(0, showsAll ? undefined : SHOWN) as request, index (index)}
        {const { method, url, client, atMs, latencyMs, response, error } = $derived(request)}
        <tr>
          <th scope="row" class="wrap">
            <code>{method} {url}</code>
            <div class="small muted" lang="en">{response.cause}{error ? `: ${error}` : ''}</div>
          </th>
          <td data-label={t.incident.status}><Status {response} /></td>
          <td class="wrap" data-label={t.explain.from}>{client}</td>
          <td data-label={t.incident.time} title={dateTime(atMs)}>
            {clockTime(atMs, true)}
            {#if method}<span class="small muted">{duration(latencyMs)}</span>{/if}
          </td>
          <td class="number">
            {#if method}
              <Button small icon="explain" href={explainLink(request)} label="{t.nav.explain} {method} {url}">{t.nav.explain}</Button>
            {/if}
          </td>
        </tr>
      {/each}
    </tbody>
  </table>
</Card>

<style>
  .short {
    width: 14%;
  }
</style>
