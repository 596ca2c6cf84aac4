<!-- The rules of a route. A single rule has no frame, so that a simple route looks simple. -->
<script lang="ts">
  import { tick } from 'svelte';
  import Button from '../../ui/Button.svelte';
  import Group from '../controls/Group.svelte';
  import ProblemAt from '../controls/ProblemAt.svelte';
  import { swap } from '../model/document';
  import { backendsOf, describeMatches, mainRule, RULES } from '../model/rules';
  import { type Path, textAt } from '../model/value';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';
  import Rule from './Rule.svelte';

  let { route, onyaml }: { route: Route; onyaml: (path: Path) => void } = $props();
  const { draft } = $derived(route);
  const rules = $derived(draft.listAt(RULES));
  const sections: HTMLElement[] = $state([]);
  /** Whether the matches and the filters of each rule are unfolded. They move with their rule. */
  const folds = $state<Record<number, { matches: boolean; more: boolean } | undefined>>({});
  let announcement = $state('');

  function add() {
    const main = [...backendsOf(Math.max(mainRule(draft.value), 0)), 0, 'port'];
    folds[rules.length] = { matches: true, more: false };
    draft.append(RULES, {
      matches: [{ path: { type: 'PathPrefix', value: '/' } }],
      backendRefs: [{ name: '', port: Number(draft.textAt(main)) || 80 }],
    });
  }

  async function move(from: number, to: number) {
    [folds[from], folds[to]] = [folds[to], folds[from]];
    draft.edit(RULES, (text) => swap(text, RULES, Math.min(from, to)));
    announcement = t.rules.moved(to + 1);
    await tick();
    sections[to]?.focus();
  }

  async function remove(index: number) {
    for (let later = index; later < rules.length; later++) folds[later] = folds[later + 1];
    draft.remove([...RULES, index]);
    await tick();
    sections[Math.min(index, rules.length - 1)]?.focus();
  }
</script>

<Group label={t.rules.title} hideLabel adders={[{ label: t.rules.add, action: add }]}>
  {#each rules as rule, index (index)}
    {const title = $derived(t.rules.rule(index + 1))}
    {const name = $derived(textAt(rule, ['name']))}
    {const policy = $derived(name ? route.policies.ofRule(name) : undefined)}
    <section class={{ framed: rules.length > 1 }} aria-label={title} tabindex="-1" bind:this={sections[index]}>
      {#if rules.length > 1}
        <header>
          <h3>{title}</h3>
          {#if name}<span class="chip">{name}</span>{/if}
          <span class={['small muted truncate', { mono: describeMatches(rule) }]}>{describeMatches(rule) || t.match.all}</span>
          <Button
            variant="ghost"
            small
            icon="arrowUp"
            label={t.rules.up(title)}
            disabled={index === 0}
            onclick={() => move(index, index - 1)}
          />
          <Button
            variant="ghost"
            small
            icon="arrowDown"
            label={t.rules.down(title)}
            disabled={index === rules.length - 1}
            onclick={() => move(index, index + 1)}
          />
          <Button
            variant="ghost"
            small
            icon="trash"
            label={policy ? t.rules.targeted(`${policy.kind} ${policy.name}`) : t.controls.remove(title)}
            disabled={policy !== undefined}
            onclick={() => remove(index)}
          />
        </header>
      {/if}
      <div class="body">
        <ProblemAt key={draft.key([...RULES, index])} label={title} />
        <Rule {route} {index} {onyaml} bind:open={() => folds[index] ?? { matches: false, more: false }, (open) => (folds[index] = open)} />
      </div>
    </section>
  {/each}
  <span class="visually-hidden" aria-live="polite">{announcement}</span>
</Group>

<style>
  .framed {
    margin-bottom: 4px;
    border: 1px solid var(--border);
    border-radius: var(--radius);
  }
  header {
    display: flex;
    align-items: center;
    gap: 2px;
    padding: 5px 6px 5px 14px;
    border-bottom: 1px solid var(--border);
    border-radius: 9px 9px 0 0;
    background: var(--surface-2);
  }
  h3 {
    flex: none;
    margin-right: 8px;
  }
  .truncate {
    flex: 1;
  }
  .framed .body {
    padding: 12px 14px 0;
  }
  section:not(.framed) {
    border-bottom: 1px solid var(--border);
  }
</style>
