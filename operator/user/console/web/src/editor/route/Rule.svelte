<!-- One rule: its backends, and folded away, its matches, filters and timeouts. -->
<script lang="ts">
  import Button from '../../ui/Button.svelte';
  import Fields from '../controls/Fields.svelte';
  import Fold from '../controls/Fold.svelte';
  import Group from '../controls/Group.svelte';
  import Text from '../controls/Text.svelte';
  import { describeMatches, RULES } from '../model/rules';
  import { at, keysAt, type Path, textAt } from '../model/value';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';
  import Backends from './Backends.svelte';
  import Filters, { filterTitle } from './Filters.svelte';
  import Match from './Match.svelte';

  interface Props {
    route: Route;
    index: number;
    open: { matches: boolean; more: boolean };
    onyaml: (path: Path) => void;
  }

  let { route, index, open = $bindable(), onyaml }: Props = $props();
  const { draft } = $derived(route);
  const rule = $derived([...RULES, index]);
  const matches = $derived([...rule, 'matches']);
  const count = $derived(draft.listAt(matches).length);
  const others = $derived(
    keysAt(draft.value, rule).filter((key) => !['name', 'matches', 'filters', 'backendRefs', 'timeouts'].includes(key)),
  );
  const summary = $derived.by(() => {
    const filters = draft.listAt([...rule, 'filters']).map((filter) => filterTitle(textAt(filter, ['type'])));
    const timeout = draft.textAt([...rule, 'timeouts', 'request']) || draft.textAt([...rule, 'timeouts', 'backendRequest']);
    return [...filters, timeout && t.timeouts.summary(timeout), ...others].filter(Boolean).join(', ') || t.rules.none;
  });
</script>

<div class="backends"><Backends {route} rule={index} {onyaml} /></div>
<Fold
  title={t.match.title}
  summary={describeMatches(at(draft.value, rule)) || t.match.all}
  keys={[draft.key(matches)]}
  bind:open={() => open.matches, (matches) => (open = { ...open, matches })}
>
  <Group
    label={t.match.title}
    hideLabel
    adders={[count > 0 && { label: t.match.add, action: () => draft.append(matches, { path: { type: 'PathPrefix', value: '/' } }) }]}
  >
    {#each { length: Math.max(count, 1) }, position (position)}
      {#if position > 0}<p class="or small muted">{t.match.or}</p>{/if}
      <Match {draft} rule={index} {position} {count} />
    {/each}
  </Group>
</Fold>
<Fold
  title={t.rules.more}
  {summary}
  keys={[draft.key([...rule, 'filters']), draft.key([...rule, 'timeouts'])]}
  bind:open={() => open.more, (more) => (open = { ...open, more })}
>
  <Filters {route} rule={index} {onyaml} />
  <Fields>
    {#each ['request', 'backendRequest'] as const as field (field)}
      <Text {draft} path={[...rule, 'timeouts', field]} {...t.timeouts[field]} optional keep={rule.length} />
    {/each}
  </Fields>
  {#if others.length > 0}
    <div class="row small muted">
      {t.rules.kept(others.join(', '))}
      <Button small icon="code" onclick={() => onyaml([...rule, ...others.slice(0, 1)])}>{t.rules.editYaml}</Button>
    </div>
  {/if}
</Fold>

<style>
  .backends {
    padding-bottom: 8px;
  }
  .or {
    display: flex;
    align-items: center;
    gap: 10px;
  }
  .or::before,
  .or::after {
    flex: 1;
    border-top: 1px dashed var(--border-strong);
    content: '';
  }
</style>
