<!-- The pool and the zones of a Gateway, as entries of its details. Only administrators can read the pools. -->
<script lang="ts">
  import { api } from '../../api/client';
  import { live } from '../../app/live.svelte';
  import { t } from '../../i18n';
  import { list } from '../../i18n/format';
  import { placesOf, poolsOf } from '../../parts/pools';

  let { shards }: { shards: number[] } = $props();

  const pools = live(() => api.pool().then(poolsOf));
</script>

{#each placesOf(pools.data ?? [], shards) as { name, zones }, index (index)}
  <dt>{t.shards.pool}</dt>
  <dd>
    <a href="/shards">{name}</a>
    {#if zones.length}<span class="muted">· {t.shards.zones(zones.length, list(zones))}</span>{/if}
  </dd>
{/each}
