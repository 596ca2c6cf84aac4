<!-- Selects the namespace of a page. A user with one namespace does not need it. -->
<script lang="ts">
  import { selected } from '../app/namespace.svelte';
  import { router } from '../app/router.svelte';
  import { session } from '../app/session.svelte';
  import { t } from '../i18n';

  let { onselect }: { onselect: (namespace: string) => void } = $props();

  const namespace = $derived(router.param('namespace'));
  const choices = $derived([...new Set([...session.value.namespaces, namespace])].filter(Boolean));

  $effect(() => {
    selected.namespace = namespace;
  });
</script>

{#if choices.length > 1 || namespace}
  <select aria-label={t.list.namespace} value={namespace} onchange={(event) => onselect(event.currentTarget.value)}>
    <option value="">{t.list.allNamespaces}</option>
    {#each choices as name (name)}<option value={name}>{name}</option>{/each}
  </select>
{/if}

<style>
  select {
    width: 190px;
  }
  @container main (width < 520px) {
    select {
      flex: 1 1 150px;
    }
  }
</style>
