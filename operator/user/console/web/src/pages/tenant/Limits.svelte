<!-- The quotas and the rate limits of a tenant, each beside its use. -->
<script lang="ts">
  import type { TenantDetail } from '../../api/types';
  import { t } from '../../i18n';
  import { count, percent, size } from '../../i18n/format';
  import { loadTone } from '../../parts/judge';
  import Card from '../../ui/Card.svelte';
  import Meter from '../../ui/Meter.svelte';

  let { detail }: { detail: TenantDetail } = $props();

  // A newer server can send a name that the dictionary lacks.
  const names: Record<string, string> = $derived({ ...t.quotas, ...t.rateLimits });
</script>

{#snippet line(name: string, value: string, part?: number)}
  <li>
    <div class="row small">
      <span>{names[name] ?? name}</span>
      <span class={part !== undefined && part >= 0.8 ? loadTone(part) : 'muted'}>{value}</span>
    </div>
    {#if part !== undefined}<Meter {part} tone={loadTone(part)} />{/if}
  </li>
{/snippet}

<Card title={t.tenant.limits}>
  <div class="stack tight">
    {#if detail.totals}
      <ul class="plain stack tight" aria-label={t.tenants.quotas}>
        {#each detail.totals.quotas as { name, used, limit } (name)}
          {@render line(name, t.tenant.used(count(used), count(limit)), limit ? used / limit : Number(used > 0))}
        {/each}
      </ul>
    {/if}
    {#if detail.rateLimits.length}
      <ul class="plain stack tight" aria-label={t.tenant.rateLimits}>
        {#each detail.rateLimits as { name, limit, usedPercent } (name)}
          {const value = $derived(name === 'bytesPerSecond' ? size(limit) : count(limit))}
          {#if usedPercent === null}
            {@render line(name, t.tenant.atMost(value))}
          {:else}
            {@render line(name, t.tenant.used(percent(usedPercent / 100), value), usedPercent / 100)}
          {/if}
        {/each}
      </ul>
    {:else}
      <p class="small muted">{t.tenant.noRateLimit}</p>
    {/if}
    <p class="small muted wrap">{t.tenant.ask(detail.contact ?? t.tenant.platformTeam)}</p>
  </div>
</Card>

<style>
  .row {
    justify-content: space-between;
    gap: 0 8px;
    font-variant-numeric: tabular-nums;
  }
</style>
