<!-- A card with one page of a list, and all states in which there is none. -->
<script lang="ts" generics="Item">
  import type { Snippet } from 'svelte';
  import type { Page } from '../api/types';
  import type { Live } from '../app/live.svelte';
  import { router } from '../app/router.svelte';
  import { t } from '../i18n';
  import { count } from '../i18n/format';
  import Button from '../ui/Button.svelte';
  import Card from '../ui/Card.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import { isFiltered, PAGE_SIZE } from './listQuery';

  let { list, empty, children }: { list: Live<Page<Item>>; empty: Snippet; children: Snippet<[Item[]]> } = $props();

  const lastOffset = (total: number) => Math.max(0, Math.ceil(total / PAGE_SIZE) - 1) * PAGE_SIZE;

  // Deletions or an old link can leave the offset past the end.
  $effect(() => {
    if (list.data && !list.stale && list.data.offset > 0 && list.data.offset >= list.data.total)
      router.set({ offset: lastOffset(list.data.total) });
  });

  function turnTo(offset: number) {
    router.go(router.with({ offset: Math.max(0, offset) }));
    document.querySelector('main')?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
</script>

<Card flush>
  {#if list.error}
    <ErrorState error={list.error} retry={list.refresh} />
  {:else if !list.data}
    <Skeleton lines={6} />
  {:else}
    {const { items, offset, total } = $derived(list.data)}
    <div aria-busy={list.stale}>
      {#if items.length}
        {@render children(items)}
      {:else if isFiltered()}
        <EmptyState icon="search" title={t.list.noMatch} text={t.list.noMatchText}>
          <Button href={router.path}>{t.list.clear}</Button>
        </EmptyState>
      {:else}
        {@render empty()}
      {/if}
    </div>
    {#if total > PAGE_SIZE || offset > 0}
      <nav class="row" aria-label={t.list.pages}>
        <span class="small muted">{t.list.range(count(offset + 1), count(offset + items.length), count(total))}</span>
        <Button small icon="chevronLeft" label={t.list.previous} disabled={offset === 0} onclick={() => turnTo(offset - PAGE_SIZE)} />
        <Button
          small
          icon="chevronRight"
          label={t.list.next}
          disabled={offset + PAGE_SIZE >= total}
          onclick={() => turnTo(offset + PAGE_SIZE)}
        />
      </nav>
    {/if}
  {/if}
</Card>
<p class="visually-hidden" aria-live="polite">{list.data && isFiltered() ? t.list.results(list.data.total) : ''}</p>

<style>
  [aria-busy='true'] {
    opacity: 0.55;
    transition: opacity 0.1s 0.2s;
  }
  nav {
    padding: 10px 18px;
    border-top: 1px solid var(--border);
  }
  nav span {
    flex: 1;
  }
</style>
