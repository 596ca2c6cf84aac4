<!-- The filters above a list. A filter that only a link can set shows as a button that removes it. -->
<script lang="ts">
  import type { SortKey } from '../api/types';
  import { router } from '../app/router.svelte';
  import { t } from '../i18n';
  import Button from '../ui/Button.svelte';
  import NamespaceFilter from './NamespaceFilter.svelte';
  import Search from './Search.svelte';
  import SortBy from './SortBy.svelte';

  let {
    search,
    namespaces = true,
    failing,
    sort,
  }: { search: string; namespaces?: boolean; failing?: boolean; sort?: SortKey[] } = $props();
</script>

<div class="row" role="search">
  <Search label={search} />
  {#if namespaces}<NamespaceFilter onselect={(namespace) => router.set({ namespace, offset: 0 })} />{/if}
  {#if sort}<SortBy keys={sort} />{/if}
  {#if failing}
    <label class="row">
      <input
        type="checkbox"
        checked={router.param('failing') === 'true'}
        onchange={(event) => router.set({ failing: event.currentTarget.checked, offset: 0 })}
      />
      {t.list.onlyFailing}
    </label>
  {/if}
  {#each ['gateway', 'object', 'tenant'] as const as name (name)}
    {#if router.param(name)}
      {const text = $derived(`${t.list[name]}: ${router.param(name)}`)}
      <Button small icon="close" label={t.list.removeFilter(text)} onclick={() => router.set({ [name]: '', offset: 0 })}>
        <span class="truncate">{text}</span>
      </Button>
    {/if}
  {/each}
</div>

<style>
  label {
    gap: 4px;
    min-height: 36px;
    padding: 0 6px;
  }
</style>
