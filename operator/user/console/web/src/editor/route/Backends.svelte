<!-- The backends of a rule. With several, each has a slider for its share of the requests. -->
<script lang="ts">
  import Button from '../../ui/Button.svelte';
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import ProblemAt from '../controls/ProblemAt.svelte';
  import Slider from '../controls/Slider.svelte';
  import SplitBar from '../controls/SplitBar.svelte';
  import { addCanary, backendsOf, CANARY_PERCENT, nextVersion, removeBackend, RULES, setShare } from '../model/rules';
  import { at, type Path, textAt } from '../model/value';
  import { percents, weightOf } from '../model/weights';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';
  import BackendFields from './BackendFields.svelte';

  let { route, rule, onyaml }: { route: Route; rule: number; onyaml: (path: Path) => void } = $props();
  const { draft } = $derived(route);
  const path = $derived(backendsOf(rule));
  const backends = $derived(draft.listAt(path));
  const shares = $derived(percents(backends.map(weightOf)));
  const redirects = $derived(draft.listAt([...RULES, rule, 'filters']).some((filter) => textAt(filter, ['type']) === 'RequestRedirect'));
  const nameOf = (index: number) => textAt(backends[index], ['name']) || t.backends.one(index + 1);

  const adder = $derived.by(() => {
    if (backends.length === 0) return !redirects && { label: t.backends.add, action: () => draft.append(path, { name: '', port: 80 }) };
    const next = nextVersion(at(draft.value, [...RULES, rule]), route.surroundings.choices.services);
    const action = () => draft.edit(path, (text) => addCanary(text, rule, next, CANARY_PERCENT));
    return backends.length === 1 ? { label: t.backends.addCanary, icon: 'split' as const, action } : { label: t.backends.add, action };
  });
</script>

<Group label={t.backends.title} hideLabel adders={[adder]}>
  {#each backends as backend, index (index)}
    {const own = $derived([...path, index])}
    {const action = () => draft.edit(own, (text) => removeBackend(text, rule, index))}
    <Fields widths="ls" remove={(backends.length > 1 || redirects) && { label: t.controls.remove(nameOf(index)), action }}>
      <BackendFields {route} path={own} label={index === 0 ? t.backends.service : `${t.backends.service} ${index + 1}`} />
      {#if backends.length > 1 || weightOf(backend) === 0}
        <div class="share">
          <span aria-hidden="true">{t.backends.share}</span>
          <Slider
            label={t.backends.shareOf(nameOf(index))}
            percent={shares[index] ?? 0}
            backend={index}
            onchange={(percent) => draft.revise([...own, 'weight'], (text) => setShare(text, rule, index, percent))}
          />
        </div>
      {/if}
    </Fields>
    <ProblemAt key={draft.key([...own, 'weight'])} label={t.backends.shareOf(nameOf(index))} />
    {#if draft.has([...own, 'filters'])}
      <div class="row small muted">
        {t.backends.hasFilters}
        <Button small icon="code" onclick={() => onyaml([...own, 'filters'])}>{t.rules.editYaml}</Button>
      </div>
    {/if}
  {:else}
    <p class="muted">{redirects ? t.backends.redirects : t.backends.none}</p>
  {/each}
  {#if backends.length > 1}
    <div class="split"><SplitBar parts={shares.map((percent, index) => ({ name: nameOf(index), percent }))} /></div>
  {/if}
</Group>

<style>
  .share {
    display: grid;
    align-content: start;
    gap: 4px;
  }
  .share span {
    font-size: 0.8125rem;
    font-weight: 550;
  }
  .split {
    margin-top: 6px;
  }
</style>
