<!-- What a save would mean for requests: lost restrictions, warnings, hosts that get another route, and rules that get no request. -->
<script lang="ts">
  import type { ObjectRef, Preview } from '../../api/types';
  import { fullName, isHidden } from '../../app/links';
  import Badge from '../../ui/Badge.svelte';
  import Card from '../../ui/Card.svelte';
  import Icon from '../../ui/Icon.svelte';
  import type { IconName } from '../../ui/icons';
  import { t } from '../texts';

  let { outlook }: { outlook: Preview } = $props();
  const { warnings, hostChanges, shadowed, lostRestrictions } = $derived(outlook);
  // The server computes no effects for edits with errors, which still reach the review if they become a patch.
  const isComplete = $derived(!outlook.incomplete && outlook.errors.length === 0);
  const nameOf = (route: ObjectRef) => (isHidden(route) ? t.effects.hiddenRoute : fullName(route));
  const hostOf = (host: string) => (host === '*' ? t.effects.allHosts : host);
</script>

{#snippet heading(text: string, icon: IconName, tone: string)}
  <h3><span class={tone}><Icon name={icon} /></span>{text}</h3>
{/snippet}

{#snippet none(text: string, unknown: string)}
  {#if isComplete}{@render heading(text, 'ok', 'ok')}{:else}{@render heading(unknown, 'info', 'muted')}{/if}
{/snippet}

<Card title={t.effects.title} flush>
  <section>
    {#if lostRestrictions.length === 0}
      {@render none(t.effects.noLostRestrictions, t.effects.unknown.lostRestrictions)}
    {:else}
      {@render heading(t.effects.lostRestrictions, 'alert', 'bad')}
      <ul class="plain">
        {#each lostRestrictions as { requests, restriction, source, effect, client }, index (index)}
          <li class="wrap">
            <div class="row">
              <span><strong>{hostOf(requests.host)}:{requests.port}</strong> <code>{requests.matches}</code></span>
              <Badge tone={effect === 'changed' ? 'warn' : 'bad'}>{t.effects.loss[effect]}</Badge>
            </div>
            <p class="small muted">{source.kind} {isHidden(source) ? t.effects.ofOtherNamespace : fullName(source)}: {restriction}</p>
            <p class="small muted">
              {t.effects.example(client)} <code>{[requests.method, requests.url, ...requests.headers].join(' ')}</code>
            </p>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
  <section>
    {#if hostChanges.length === 0}
      {@render none(t.effects.noHostChanges, t.effects.unknown.hostChanges)}
    {:else}
      {const takes = $derived(hostChanges.some(({ from }) => from))}
      {@render heading(t.effects.hostChanges, takes ? 'alert' : 'route', takes ? 'warn' : 'ok')}
      <ul class="plain">
        {#each hostChanges as { host, port, requests, from, to, gateway }, index (index)}
          <li class="wrap">
            <div class="row">
              <span><strong>{hostOf(host)}:{port}</strong> <code>{requests}</code></span>
              {#if !from}<Badge tone="ok">{t.effects.gains}</Badge>
              {:else if !to}<Badge tone="bad">{t.effects.loses}</Badge>
              {:else}<Badge tone="warn">{t.effects.moves}</Badge>{/if}
            </div>
            <p class="small muted">{t.effects.hostChange(from && nameOf(from), to && nameOf(to), fullName(gateway))}</p>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
  <section>
    {#if shadowed.length === 0}
      {@render none(t.effects.noShadowed, t.effects.unknown.shadowed)}
    {:else}
      {@render heading(t.effects.shadowed, 'alert', 'warn')}
      <ul class="plain">
        {#each shadowed as { route, rule, position, host, by, byRule }, index (index)}
          <li class="wrap">
            <strong>{t.effects.match(nameOf(route), rule + 1, position + 1)}</strong>
            <p class="small muted">{t.effects.shadowedBy(hostOf(host), nameOf(by), byRule === null ? null : byRule + 1)}</p>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
  <section>
    {#if warnings.length === 0}
      {@render none(t.effects.noWarnings, t.effects.unknown.warnings)}
    {:else}
      {@render heading(t.effects.warnings, 'alert', 'warn')}
      <ul class="plain">
        {#each warnings as { object, field, message }, index (index)}
          <li class="wrap">
            <p lang="en">{message}</p>
            <p class="small muted">{object.kind} {nameOf(object)} <code>{field}</code></p>
          </li>
        {/each}
      </ul>
    {/if}
  </section>
</Card>

<style>
  section {
    padding: 11px 18px;
  }
  section + section {
    border-top: 1px solid var(--border);
  }
  h3 {
    display: flex;
    gap: 8px;
    font-weight: 500;
  }
  h3 span {
    display: flex;
    padding-top: 2px;
  }
  li {
    margin: 8px 0 0 24px;
  }
  .row {
    gap: 2px 8px;
  }
</style>
