<!-- One end of a request's way. A forwarded request continues to the endpoints of its backend. -->
<script lang="ts">
  import type { Backend, Share } from '../../api/types';
  import { session } from '../../app/session.svelte';
  import { t } from '../../i18n';
  import { percent } from '../../i18n/format';
  import Badge from '../../ui/Badge.svelte';
  import Icon from '../../ui/Icon.svelte';
  import Meter from '../../ui/Meter.svelte';
  import { outcomeTone } from './outcome';
  import Settings from './Settings.svelte';

  let { share, backends }: { share: Share; backends: Backend[] } = $props();

  const ENDPOINTS_MAX = 8;
  const tone = $derived(outcomeTone(share));
</script>

<div class="result stack tight">
  <div class="head">
    {#if share.action === 'forward'}
      <strong>{share.backend}</strong>
    {:else if share.action === 'respond'}
      <span class="row">
        <strong>{t.explain.responds(share.status)}</strong>
        {#if share.flag}<span title={t.explain.flag}><Badge {tone}>{share.flag}</Badge></span>{/if}
      </span>
    {:else}
      <strong>{share.action === 'close' ? t.explain.closes : t.explain.hidden}</strong>
    {/if}
    {#if share.percent < 100}<strong class="share">{percent(share.percent / 100)}</strong>{/if}
  </div>
  {#if share.percent < 100}<Meter part={share.percent / 100} tone={tone === 'ok' ? 'info' : tone} />{/if}

  {#if share.action === 'forward'}
    {const backend = $derived(backends.find(({ name }) => name === share.backend))}
    {const endpoints = $derived(backend?.endpoints ?? [])}
    {#if share.target}<div class="small"><span class="muted">{t.explain.receives}</span> <code>{share.host}{share.target}</code></div>{/if}
    <Settings fields={backend?.policies} steps={backend?.steps} />
    <div class="row small">
      <span class="muted">{t.explain.endpoints}</span>
      {#each endpoints.slice(0, ENDPOINTS_MAX) as { address, ready }, index (index)}
        <code class="chip">
          <span class={ready ? 'ok' : 'warn'}><Icon name={ready ? 'ok' : 'alert'} size={12} /></span>
          {address}{ready ? '' : ` (${t.explain.notReady})`}
        </code>
      {:else}
        {session.sees(/([^\s/]+)\//.exec(share.backend)?.[1] ?? '') ? t.common.none : t.object.otherNamespace}
      {/each}
      {#if endpoints.length > ENDPOINTS_MAX}<span class="muted">{t.common.more(endpoints.length - ENDPOINTS_MAX)}</span>{/if}
    </div>
  {:else}
    <span lang="en">{share.reason}</span>
    {#if share.action === 'respond' && share.location}<div class="small">
        <span class="muted">Location</span> <code>{share.location}</code>
      </div>{/if}
  {/if}
</div>

<style>
  .result {
    gap: 5px;
    padding: 10px 14px 12px;
    border: 1px solid var(--border-strong);
    border-radius: 9px;
  }
  .head {
    display: flex;
    justify-content: space-between;
    gap: 12px;
  }
  .share {
    flex: none;
  }
</style>
