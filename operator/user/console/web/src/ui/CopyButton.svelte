<!-- Copies a text. With `iconOnly`, the label is only its accessible name. -->
<script lang="ts">
  import { t } from '../i18n';
  import Button from './Button.svelte';
  import type { IconName } from './icons';

  interface Props {
    text: string;
    label?: string;
    icon?: IconName;
    iconOnly?: boolean;
    small?: boolean;
    variant?: 'primary' | 'secondary' | 'ghost';
  }

  let { text, label, icon = 'copy', iconOnly, small, variant }: Props = $props();
  let result = $state<'copied' | 'copyFailed'>();
  const shownIcon = $derived(result ? (result === 'copied' ? 'check' : 'error') : icon);

  async function copy() {
    try {
      await navigator.clipboard.writeText(text);
      result = 'copied';
    } catch {
      result = 'copyFailed';
    }
    setTimeout(() => (result = undefined), 2000);
  }
</script>

{#if iconOnly}
  <Button variant="ghost" small icon={shownIcon} label={label ?? t.common.copy} onclick={copy} />
{:else}
  <Button {variant} {small} icon={shownIcon} onclick={copy}>{result ? t.common[result] : (label ?? t.common.copy)}</Button>
{/if}
<span class="visually-hidden" aria-live="polite">{result ? t.common[result] : ''}</span>
