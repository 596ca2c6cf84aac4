<!-- Says why there is nothing to show, and what to do next. With `page`, it is the whole page and has its heading. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';
  import type { IconName } from './icons';
  import type { Tone } from './tone';

  interface Props {
    icon: IconName;
    tone?: Tone;
    title: string;
    text?: string;
    textLang?: string;
    page?: boolean;
    children?: Snippet;
  }

  let { icon, tone = 'neutral', title, text, textLang, page, children }: Props = $props();

  $effect(() => {
    if (page) document.title = `${title} · Shardway`;
  });
</script>

<div class={['empty', { page }]} data-tone={tone}>
  <span class="icon"><Icon name={icon} size={22} /></span>
  {#if page}<h1 class="wrap">{title}</h1>{:else}<strong class="wrap">{title}</strong>{/if}
  {#if text}<p class="muted wrap" lang={textLang}>{text}</p>{/if}
  {#if children}<div class="row">{@render children()}</div>{/if}
</div>

<style>
  .empty {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    justify-items: center;
    gap: 4px;
    max-width: 520px;
    margin: 0 auto;
    padding: 40px 20px;
    text-align: center;
  }
  .page {
    gap: 8px;
    padding-top: 14vh;
  }
  .icon {
    display: flex;
    margin-bottom: 8px;
    padding: 12px;
    border-radius: 14px;
    background: var(--tone-soft);
    color: var(--tone);
  }
  strong {
    font-size: 0.9375rem;
  }
  .row {
    justify-content: center;
    max-width: 100%;
    margin-top: 12px;
  }
</style>
