<!-- The names that a tenant owns, and where it runs. -->
<script lang="ts">
  import { api, withQuery } from '../../api/client';
  import type { TenantDetail } from '../../api/types';
  import { live } from '../../app/live.svelte';
  import { session } from '../../app/session.svelte';
  import { t } from '../../i18n';
  import { list } from '../../i18n/format';
  import { placesOf, poolsOf } from '../../parts/pools';
  import Card from '../../ui/Card.svelte';

  let { detail }: { detail: TenantDetail } = $props();

  const pools = live(async () => (session.value.admin ? poolsOf(await api.pool()) : []));
  const tiers: Record<string, string> = $derived(t.tiers);
  const more = $derived(detail.namespaceCount - detail.namespaces.length);
</script>

{#snippet none()}<span class="muted">{t.common.none}</span>{/snippet}

<Card title={t.common.details}>
  <dl class="facts">
    <dt>{t.tenant.hostnames}</dt>
    <dd>
      {#each detail.hostnames as hostname, index (index)}<div>{hostname}</div>{:else}{@render none()}{/each}
    </dd>
    <dt>{t.tenant.namespaces}</dt>
    <dd>
      {#each detail.namespaces as namespace (namespace)}
        <a href={withQuery('/routes', { namespace })}>{namespace}</a>
      {:else}{@render none()}{/each}
      {#if more}<span class="muted">{t.common.more(more)}</span>{/if}
    </dd>
    <dt>{t.tenant.tier}</dt>
    <dd>{tiers[detail.tier] ?? detail.tier}</dd>
    <dt>{t.nav.shards}</dt>
    <dd class="row">
      {#each detail.shards as shard (shard)}<span class="chip">{t.shards.named(shard)}</span>{:else}<span class="muted">
          {detail.tenant.routes && !detail.tenant.gateways ? t.tenant.guest : t.common.none}
        </span>{/each}
    </dd>
    {#each placesOf(pools.data ?? [], detail.shards) as { name, zones }, index (index)}
      <dt>{t.shards.pool}</dt>
      <dd>
        <a href="/shards">{name}</a>
        {#if zones.length}<span class="muted">{t.shards.zones(zones.length, list(zones))}</span>{/if}
      </dd>
    {/each}
  </dl>
</Card>

<style>
  a {
    display: block;
    width: fit-content;
    min-height: 24px;
  }
</style>
