<!-- Whether each host has HTTPS, and the ways to get it and to enforce it. -->
<script lang="ts">
  import Icon from '../../ui/Icon.svelte';
  import CertificateFields from '../controls/CertificateFields.svelte';
  import ProblemAt from '../controls/ProblemAt.svelte';
  import Switch from '../controls/Switch.svelte';
  import { listenerFor } from '../model/https';
  import ManagedNotice from '../review/ManagedNotice.svelte';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';

  let { route }: { route: Route } = $props();
  const { https } = $derived(route);

  const rows = $derived(
    https.hosts.map((host) => {
      const listener = listenerFor(https.listeners, 'HTTPS', host);
      if (!listener) return { host, secure: false, text: t.https.uncovered };
      if (!https.used.some(({ name }) => name === listener.name)) return { host, secure: false, text: t.https.unused(listener.name) };
      return { host, secure: true, text: https.uncovered.includes(host) ? t.https.planned(listener.name) : t.https.covered(listener.name) };
    }),
  );
</script>

{#if https.gateway && (rows.length > 0 || https.available)}
  <div class="stack https">
    {#if rows.length > 0}
      <ul class="plain stack tight" aria-label="HTTPS">
        {#each rows as { host, secure, text } (host)}
          <li data-tone={secure ? 'ok' : 'warn'}>
            <span class="icon"><Icon name={secure ? 'lock' : 'alert'} /></span>
            <span class="wrap"><strong>{host}</strong> {text}</span>
          </li>
        {/each}
      </ul>
    {/if}
    {#if https.uncovered.length > 0}
      <Switch
        label={t.https.add}
        description={https.obstacle ?? t.https.addText(https.gateway.object.name)}
        checked={https.adding}
        disabled={https.obstacle !== undefined}
        onchange={(adding) => https.setAdding(adding)}
      >
        <ManagedNotice document={https.gatewayDocument} />
        <CertificateFields certificate={https.certificate} choices={route.surroundings.choices} />
      </Switch>
      {#if https.failure}<p class="small bad" role="alert" lang="en">{https.failure.message}</p>{/if}
    {/if}
    {#if https.available}
      <Switch label={t.https.only} description={t.https.onlyText} checked={https.only} onchange={(only) => https.setOnly(only)} />
    {/if}
    {#if https.mayRedirect}
      <Switch
        label={t.https.redirect}
        description={t.https.redirectText}
        checked={https.redirect}
        onchange={(on) => (https.redirect = on)}
      />
    {/if}
  </div>
{/if}
<ProblemAt key="gateway:" label={t.https.add} />
<ProblemAt key="redirect:" label={t.https.redirect} />

<style>
  .https {
    gap: 14px;
  }
  li {
    display: flex;
    gap: 8px;
    padding: 8px 12px;
    border-radius: var(--radius-small);
    background: var(--tone-soft);
  }
  .icon {
    display: flex;
    padding-top: 2px;
    color: var(--tone);
  }
</style>
