<!-- The heading of a page. It also sets the title of the document. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../i18n';
  import Icon from './Icon.svelte';

  interface Props {
    title: string;
    description?: string;
    crumbs?: { label: string; href: string }[];
    badges?: Snippet;
    actions?: Snippet;
  }

  let { title, description, crumbs = [], badges, actions }: Props = $props();

  $effect(() => {
    document.title = [title, ...crumbs.map((crumb) => crumb.label).reverse(), 'Shardway'].join(' · ');
  });
</script>

<header>
  <div class="text wrap">
    {#if crumbs.length}
      <nav class="row small muted" aria-label={t.common.breadcrumb}>
        {#each crumbs as crumb (crumb.href)}<a href={crumb.href}>{crumb.label}</a><Icon name="chevronRight" size={12} />{/each}
      </nav>
    {/if}
    <div class="row title">
      <h1>{title}</h1>
      {@render badges?.()}
    </div>
    {#if description}<p class="muted">{description}</p>{/if}
  </div>
  {#if actions}<div class="row">{@render actions()}</div>{/if}
</header>

<style>
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-end;
    justify-content: space-between;
    gap: 12px 24px;
    margin-bottom: 4px;
  }
  .text {
    display: grid;
    flex: 1 1 auto;
    min-width: min(100%, 320px);
    gap: 4px;
  }
  /* A long title moves the actions to the next line, but a long description only wraps. */
  p {
    contain: inline-size;
  }
  nav {
    gap: 6px;
  }
  nav a {
    color: inherit;
  }
  .title {
    gap: 4px 12px;
  }
</style>
