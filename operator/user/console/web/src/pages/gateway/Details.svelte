<!-- The addresses, certificates, shards, pool and policies of a Gateway. -->
<script lang="ts">
  import type { GatewayDetail } from '../../api/types';
  import { objectKey, tenantLink } from '../../app/links';
  import { session } from '../../app/session.svelte';
  import { t } from '../../i18n';
  import Expiry from '../../parts/Expiry.svelte';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Policies from '../../parts/Policies.svelte';
  import Card from '../../ui/Card.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import Places from './Places.svelte';

  let { detail }: { detail: GatewayDetail } = $props();

  const CERTIFICATES_MAX = 8;
  const row = $derived(detail.gateway);
  const certificates = $derived.by(() => {
    const all = row.listeners.flatMap((listener) => listener.certificates);
    return [...new Map(all.map((certificate) => [objectKey(certificate.secret), certificate])).values()].sort(
      (a, b) => a.notAfter - b.notAfter,
    );
  });
</script>

<Card title={t.common.details}>
  <dl class="facts">
    <dt>{t.gateway.address}</dt>
    <dd>
      {#each row.addresses as address, index (index)}
        <div class="address"><code>{address}</code><CopyButton text={address} label="{t.common.copy} {address}" iconOnly /></div>
      {:else}
        <span class="muted">{t.gateway.noAddress}</span>
      {/each}
    </dd>
    {#if !row.foreign}
      <dt>{t.gateway.certificates}</dt>
      <dd>
        {#each certificates.slice(0, CERTIFICATES_MAX) as { secret, notAfter } (objectKey(secret))}
          <div><ObjectLink object={secret} within={row.object.namespace} /> <span class="muted">· <Expiry {notAfter} /></span></div>
        {:else}
          <span class="muted">{t.common.none}</span>
        {/each}
        {#if certificates.length > CERTIFICATES_MAX}<span class="muted">{t.common.more(certificates.length - CERTIFICATES_MAX)}</span>{/if}
      </dd>
      <dt>{t.nav.shards}</dt>
      <dd class="row">
        {#each detail.shards as shard (shard)}<span class="chip">{t.shards.named(shard)}</span>{:else}<span class="muted">
            {t.common.none}
          </span>{/each}
      </dd>
      {#if session.value.admin}<Places shards={detail.shards} />{/if}
      <dt>{t.gateway.policies}</dt>
      <dd><Policies policies={detail.policies} within={row.object.namespace} /></dd>
    {/if}
    {#if row.tenant}
      <dt>{t.list.tenant}</dt>
      <dd><a href={tenantLink(row.tenant)}>{row.tenant.split('/').at(-1)}</a></dd>
    {/if}
    {#if detail.class}
      <dt>GatewayClass</dt>
      <dd>{detail.class}</dd>
    {/if}
  </dl>
</Card>

<style>
  .address {
    display: flex;
    align-items: center;
    gap: 4px;
    margin-block: -3px;
  }
</style>
