<!-- The short form of an explanation: the rule, the policies and the outcomes. -->
<script lang="ts">
  import { ApiError } from '../../api/client';
  import type { Answer, Share } from '../../api/types';
  import { isHidden } from '../../app/links';
  import { t as common } from '../../i18n';
  import Badge from '../../ui/Badge.svelte';
  import { percents } from '../model/weights';
  import { t } from '../texts';

  let { title, answer, emphasized }: { title: string; answer: Answer | ApiError | undefined; emphasized?: boolean } = $props();
  /** The server begins its reason with this, except for datagrams. The page has these words in the user's language. */
  const CLOSED = 'the connection is closed: ';
  const isRefusal = (outcome: Share) => outcome.action === 'respond' && outcome.flag !== null && outcome.status < 500;
</script>

<section class={['wrap', { emphasized }]} aria-label={title}>
  <h3 class="small muted">{title}</h3>
  {#if answer === undefined}
    <p class="muted">{common.common.loading}</p>
  {:else if answer instanceof ApiError}
    <p class="small muted" lang="en">{answer.message}</p>
  {:else}
    <ul class="plain">
      {#each answer.outcomes as outcome, index (index)}<li class={{ small: outcome.action !== 'forward' }}>
          {#if answer.outcomes.length > 1}<strong class="percent">{Math.round(outcome.percent * 10) / 10}%</strong>{/if}
          {#if outcome.action === 'forward'}
            <code>{outcome.backend}</code>
          {:else if outcome.action === 'respond'}
            <Badge tone={outcome.status >= 500 ? 'bad' : outcome.status >= 400 ? 'warn' : 'info'}>{outcome.status}</Badge>
            <span lang="en">{outcome.location ?? outcome.reason}</span>
          {:else if outcome.action === 'close'}
            {#if outcome.reason.startsWith(CLOSED)}{t.sample.closed}{/if} <span lang="en">{outcome.reason.replace(CLOSED, '')}</span>
          {:else}
            {t.sample.hidden}
          {/if}
        </li>
      {/each}
    </ul>
    {#if answer.rule && answer.rule.backends.length > 0 && answer.outcomes.every(isRefusal)}
      {const shares = $derived(percents(answer.rule.backends.map(({ weight }) => weight)))}
      <p class="small muted">{t.sample.admitted}</p>
      <ul class="plain">
        {#each answer.rule.backends as { name }, index (index)}
          <li>
            {#if shares.length > 1}<strong class="percent">{shares[index]}%</strong>{/if} <code>{name ?? '500'}</code>
          </li>
        {/each}
      </ul>
    {/if}
    {#if answer.rule && !isHidden(answer.rule.route)}
      <p class="small muted">{t.sample.rule(answer.rule.route.name, answer.rule.index + 1)}</p>
    {/if}
    {#if answer.requestPolicies.length > 0}
      <div class="row" lang="en">
        {#each answer.requestPolicies as { field, value }, index (index)}<Badge icon="shield">
            <span title={value}>{field}</span>
          </Badge>{/each}
      </div>
    {/if}
    {#each answer.assumptions as assumption (assumption)}<p class="small muted" lang="en">{assumption}</p>{/each}
  {/if}
</section>

<style>
  section {
    min-height: 96px;
    padding: 10px 12px;
    border: 1px solid var(--border);
    border-radius: var(--radius-small);
  }
  section,
  ul {
    display: grid;
    align-content: start;
    gap: 4px;
  }
  .emphasized {
    border-color: color-mix(in srgb, var(--accent) 35%, transparent);
    background: color-mix(in srgb, var(--accent-soft) 55%, transparent);
  }
  .percent {
    display: inline-block;
    min-width: 34px;
    font-variant-numeric: tabular-nums;
  }
</style>
