<!-- The name of an object, as a link if the user can open it. `within` is a namespace that goes without saying. -->
<script lang="ts">
  import type { ObjectRef } from '../api/types';
  import { fullName, isHidden, objectLink } from '../app/links';
  import { session } from '../app/session.svelte';
  import { t } from '../i18n';
  import Icon from '../ui/Icon.svelte';

  let { object, within, withKind, gone }: { object: ObjectRef; within?: string; withKind?: boolean; gone?: boolean } = $props();

  // A Gateway of another namespace has a page for those whose routes it serves.
  const href = $derived(!gone && (object.kind === 'Gateway' || session.sees(object.namespace)) ? objectLink(object) : undefined);
  const name = $derived(object.namespace === within ? object.name : fullName(object));
</script>

<span class="wrap">
  {#if isHidden(object)}
    <span class="muted"><Icon name="hidden" size={14} /> {t.object.hidden(object.kind)}</span>
  {:else}
    {#if withKind}<span class="muted">{object.kind}</span>{/if}
    {#if href}<a {href}>{name}</a>{:else}<span>{name}</span>{/if}
  {/if}
</span>

<style>
  .wrap > :last-child:not(.muted) {
    font-weight: 550;
  }
</style>
