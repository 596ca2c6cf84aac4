<!-- Whether a backend can take requests. -->
<script lang="ts">
  import type { BackendNode } from '../api/types';
  import { t } from '../i18n';
  import { ti } from '../i18n/incidents';
  import Icon from '../ui/Icon.svelte';

  let { backend }: { backend: BackendNode } = $props();
  const { resolved, readyEndpoints: ready, endpoints: all } = $derived(backend);
</script>

{#if !resolved}
  <span class="bad"><Icon name="error" size={13} /> {t.backend.unresolved}</span>
{:else if ready === null || all === null}
  <span class="muted"><Icon name="hidden" size={13} /> {t.object.otherNamespace}</span>
{:else if ready === 0}
  <span class="bad"><Icon name="error" size={13} /> {t.backend.noEndpoint}</span>
{:else if backend.isFailing}
  <span class="bad"><Icon name="error" size={13} /> {ti.failingBackend}; {t.backend.ready(ready, all)}</span>
{:else}
  <span class={ready < all ? 'warn' : 'ok'}><Icon name={ready < all ? 'alert' : 'ok'} size={13} /> {t.backend.ready(ready, all)}</span>
{/if}
