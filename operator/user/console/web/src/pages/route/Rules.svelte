<!-- The rules that shards serve. -->
<script lang="ts">
  import type { RouteRule } from '../../api/types';
  import { t } from '../../i18n';
  import { percent } from '../../i18n/format';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import EmptyState from '../../ui/EmptyState.svelte';

  interface Props {
    rules: RouteRule[];
    within: string;
    showHosts: boolean;
    explainLink: (rule: RouteRule) => string;
  }

  let { rules, within, showHosts, explainLink }: Props = $props();
</script>

<Card title={t.route.rules} flush>
  {#if rules.length}
    <table class="table" aria-label={t.route.rules}>
      <thead>
        <tr>
          <th>{t.route.matches}</th>
          <th>{t.route.filters}</th>
          <th class="backends">{t.route.backends}</th>
          <th class="actions"><span class="visually-hidden">{t.shards.actions}</span></th>
        </tr>
      </thead>
      <tbody>
        {#each rules as rule, index (index)}
          <tr>
            <th scope="row" class="wrap">
              {#each rule.matches as match, at (at)}<div><code>{match}</code></div>{:else}<div>{t.route.allConnections}</div>{/each}
              <span class="small muted">{[rule.field, rule.name ?? [], showHosts ? rule.hosts : []].flat().join(' · ')}</span>
            </th>
            <td class="small wrap" data-label={t.route.filters}>
              {#each rule.stepTexts ?? rule.steps as step, at (at)}<div lang="en">{step}</div>{:else}<span class="muted">–</span>{/each}
            </td>
            <td data-label={t.route.backends}>
              {#each rule.backends as { object, percent: share }, at (at)}
                <div>
                  <ObjectLink {object} {within} />{#if share !== null}<span class="muted">{` · ${percent(share / 100)}`}</span>{/if}
                </div>
              {:else}
                <span class="muted">–</span>
              {/each}
            </td>
            <td class="number">
              <Button small variant="ghost" icon="explain" href={explainLink(rule)} label={t.route.explainRule(rule.field)} />
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {:else}
    <EmptyState icon="route" title={t.route.noRule} />
  {/if}
</Card>

<style>
  .backends {
    width: 24%;
  }
  .actions {
    width: 64px;
  }
</style>
