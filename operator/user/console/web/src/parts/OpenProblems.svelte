<!-- The first problems of a tenant, of a namespace, or of all. -->
<script lang="ts">
  import { api, withQuery } from '../api/client';
  import type { ListQuery } from '../api/types';
  import { live } from '../app/live.svelte';
  import { t } from '../i18n';
  import Card from '../ui/Card.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Icon from '../ui/Icon.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import ObjectLink from './ObjectLink.svelte';

  let { tenant, namespace }: Pick<ListQuery, 'tenant' | 'namespace'> = $props();

  const problems = live(() => api.problems({ tenant, namespace, limit: 3 }));
</script>

<Card title={t.overview.problems} flush>
  {#snippet actions()}
    <a class="small" href={withQuery('/problems', { tenant, namespace })}>{t.overview.showAll(problems.data?.total ?? 0)}</a>
  {/snippet}
  {#if problems.error}
    <ErrorState error={problems.error} retry={problems.refresh} />
  {:else if !problems.data}
    <Skeleton lines={1} />
  {:else}
    <ul class="list">
      {#each problems.data.items as { object, message, error }, index (index)}
        <li data-tone={error ? 'bad' : 'info'}>
          <span class="icon"><Icon name={error ? 'error' : 'info'} /></span>
          <div>
            <span class="visually-hidden">{error ? t.problems.error : t.problems.note}</span>
            {#if object}<ObjectLink {object} withKind />{/if}
            <p class="small wrap" lang="en">{message}</p>
          </div>
        </li>
      {:else}
        <li data-tone="ok"><span class="icon"><Icon name="ok" /></span>{t.problems.none}</li>
      {/each}
    </ul>
  {/if}
</Card>

<style>
  li {
    position: relative;
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 10px;
  }
  .icon {
    display: flex;
    padding-top: 2px;
    color: var(--tone);
  }
</style>
