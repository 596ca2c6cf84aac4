<!-- A message in a colored box. With `alert`, a screen reader announces it when it appears. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from './Icon.svelte';
  import type { IconName } from './icons';
  import { type Tone, toneIcons } from './tone';

  interface Props {
    tone?: Tone;
    icon?: IconName;
    title?: string;
    alert?: boolean;
    children?: Snippet;
    actions?: Snippet;
  }

  let { tone = 'info', icon, title, alert, children, actions }: Props = $props();
</script>

<div class="notice" data-tone={tone} role={alert ? 'alert' : undefined}>
  <span class="icon"><Icon name={icon ?? toneIcons[tone]} size={18} /></span>
  <div class="text wrap">
    {#if title}<strong>{title}</strong>{/if}
    {#if children}<div>{@render children()}</div>{/if}
  </div>
  {#if actions}<div class="row">{@render actions()}</div>{/if}
</div>

<style>
  .notice {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-start;
    gap: 10px;
    padding: 11px 14px;
    border: 1px solid color-mix(in srgb, var(--tone) 22%, transparent);
    border-radius: var(--radius);
    background: var(--tone-soft);
  }
  .icon {
    display: flex;
    padding-top: 1px;
    color: var(--tone);
  }
  .text {
    display: grid;
    flex: 1 1 180px;
    gap: 2px;
  }
</style>
