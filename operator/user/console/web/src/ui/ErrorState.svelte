<!-- A failed request, instead of its data. -->
<script lang="ts">
  import type { ApiError } from '../api/client';
  import { t } from '../i18n';
  import Button from './Button.svelte';
  import EmptyState from './EmptyState.svelte';

  let { error, retry, page }: { error: ApiError; retry?: () => void; page?: boolean } = $props();
  const icon = $derived(error.code === 'forbidden' ? 'lock' : error.code === 'notFound' ? 'search' : 'alert');
</script>

<div role="alert">
  <EmptyState {icon} tone={icon === 'alert' ? 'bad' : 'info'} title={t.error[error.code]} text={error.message} textLang="en" {page}>
    {#if retry && icon === 'alert'}
      <Button onclick={retry}>{t.common.retry}</Button>
    {:else if page}
      <Button href="/gateways">{t.common.home}</Button>
    {/if}
  </EmptyState>
</div>
