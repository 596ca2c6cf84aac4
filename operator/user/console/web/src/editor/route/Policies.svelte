<!-- The usual policies of a route. Each switch adds a field to a SecurityPolicy or a TrafficPolicy that is saved with the route. -->
<script lang="ts">
  import { editLink } from '../../app/links';
  import Card from '../../ui/Card.svelte';
  import Notice from '../../ui/Notice.svelte';
  import TextList from '../controls/TextList.svelte';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';
  import FeatureSwitch from './FeatureSwitch.svelte';
  import Login from './Login.svelte';
  import RateLimits from './RateLimits.svelte';

  let { route }: { route: Route } = $props();
  const { policies, https } = $derived(route);
  const ADDRESSES = ['spec', 'clientIPs'];

  function requireLogin() {
    policies.setLogin(policies.lastLogin);
    // A password must not travel in plain text.
    if (https.plain && https.available) https.setOnly(true);
  }
</script>

<Card title={t.policies.title} description={t.policies.text} flush>
  {#if policies.failure}
    <div class="item"><Notice tone="warn" title={t.policies.unknown}><span lang="en">{policies.failure.message}</span></Notice></div>
  {:else}
    <div class="item">
      <FeatureSwitch {policies} feature="login" onenable={requireLogin}>
        {#snippet children(draft)}<Login {route} {draft} />{/snippet}
      </FeatureSwitch>
    </div>
    <div class="item">
      <FeatureSwitch {policies} feature="addresses" onenable={() => policies.turnOn('addresses', 'clientIPs', {})}>
        {#snippet children(draft)}
          <div class="lists">
            <TextList {draft} path={[...ADDRESSES, 'allow']} {...t.addresses.allow} placeholder="10.0.0.0/8" />
            <TextList {draft} path={[...ADDRESSES, 'deny']} {...t.addresses.deny} placeholder="203.0.113.7" />
          </div>
        {/snippet}
      </FeatureSwitch>
    </div>
    <div class="item">
      <FeatureSwitch
        {policies}
        feature="rateLimit"
        onenable={() =>
          policies.turnOn('rateLimit', 'rateLimits', [{ name: 'limit', rate: { count: 100, interval: '1s' }, by: [{ type: 'ClientIP' }] }])}
      >
        {#snippet children(draft)}<RateLimits {draft} />{/snippet}
      </FeatureSwitch>
    </div>
    <div class="item">
      <FeatureSwitch {policies} feature="compression" onenable={() => policies.turnOn('compression', 'compression', {})} />
    </div>
    {#each policies.furtherSettings as { object, fields } (object.kind + object.name)}
      <p class="item small muted wrap">
        {t.policies.further(fields.join(', '))}
        <a href={editLink(object)}>{object.kind} {object.name}</a>
      </p>
    {/each}
  {/if}
</Card>

<style>
  .item {
    padding: 14px 18px;
  }
  .item + .item {
    border-top: 1px solid var(--border);
  }
  .lists {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 220px), 1fr));
    gap: 12px;
  }
</style>
