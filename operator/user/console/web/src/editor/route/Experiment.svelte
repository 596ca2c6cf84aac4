<!-- The short form for a canary or an A/B test. It has a default for everything but the new version, and guesses that if it can. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Card from '../../ui/Card.svelte';
  import Notice from '../../ui/Notice.svelte';
  import Choice from '../controls/Choice.svelte';
  import Control from '../controls/Control.svelte';
  import Fields from '../controls/Fields.svelte';
  import Options from '../controls/Options.svelte';
  import ProblemAt from '../controls/ProblemAt.svelte';
  import Select from '../controls/Select.svelte';
  import Slider from '../controls/Slider.svelte';
  import SplitBar from '../controls/SplitBar.svelte';
  import { backendsOf, describeMatches } from '../model/rules';
  import { listAt, numberOrText, textAt } from '../model/value';
  import { percents, weightOf } from '../model/weights';
  import { Experiment } from '../state/experiment.svelte';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';
  import Beside from '../controls/Beside.svelte';

  let { route, action }: { route: Route; action: 'canary' | 'ab' } = $props();
  /** More Services than these go into a list. */
  const BUTTONS_MAX = 12;
  /** No name contains a space. */
  const OTHER = ' other';
  let typing = $state(false);
  const experiment = untrack(() => new Experiment(route, action));
  const { form } = experiment;
  const { draft } = $derived(route);
  const buttons = $derived(experiment.candidates.slice(0, BUTTONS_MAX).map(({ name }) => ({ id: name, label: name })));
  const backends = $derived(draft.listAt(backendsOf(form.rule)));
  const split = $derived(percents(backends.map(weightOf)).map((percent, index) => ({ name: textAt(backends[index], ['name']), percent })));
  const rules = $derived(
    experiment.rules.flatMap((rule, index): [string, string][] =>
      listAt(rule, ['backendRefs']).length > 0
        ? [[String(index), `${t.rules.rule(index + 1)}: ${describeMatches(rule) || t.match.all}`]]
        : [],
    ),
  );

  /** The name and the port need no fields while a button says all. */
  const isListed = $derived(
    buttons.length > 0 && !typing && experiment.portIsClear && (form.name === '' || buttons.some(({ id }) => id === form.name)),
  );

  function select(name: string) {
    typing = name === OTHER;
    experiment.selectService(typing ? '' : name);
  }

  function type(name: string) {
    typing = true;
    experiment.selectService(name);
  }

  $effect(() => experiment.apply());
  $effect(() => () => (route.experiment = undefined));
</script>

<Beside {draft}>
  <Card title={t.experiment[action].title} description={t.experiment[action].text}>
    <div class="stack">
      {#if rules.length > 1}
        <Select
          key="experiment:rule"
          label={t.experiment.rule}
          value={String(form.rule)}
          options={rules}
          onselect={(rule) => experiment.selectRule(Number(rule))}
        />
      {/if}
      {#if experiment.obstacle}<Notice tone="warn">{experiment.obstacle}</Notice>{/if}
      {#if buttons.length > 0}
        <Options
          label={t.experiment.version(experiment.stable)}
          options={[...buttons, { id: OTHER, label: t.experiment.other }]}
          selected={typing ? OTHER : form.name}
          onselect={select}
        />
      {/if}
      {#if !isListed}<Fields widths="ls">
          <Choice
            key="experiment:name"
            label={t.backends.service}
            value={form.name}
            options={experiment.candidates.length > BUTTONS_MAX ? experiment.candidates.map(({ name }) => name) : []}
            onchoose={type}
          />
          <Control key="experiment:port" label={t.backends.port}>
            {#snippet children(control)}
              <input {...control} inputmode="numeric" bind:value={() => String(form.port), (text) => (form.port = numberOrText(text))} />
            {/snippet}
          </Control>
        </Fields>{/if}
      {#if isListed}<ProblemAt key="experiment:name" label={t.experiment.version(experiment.stable)} />{/if}
      {#if action === 'canary'}
        <div class="stack tight">
          <span class="label" aria-hidden="true">{t.experiment.share}</span>
          <Slider
            label={t.experiment.share}
            percent={experiment.percent}
            backend={Math.max(
              split.findIndex(({ name }) => name === form.name),
              1,
            )}
            onchange={(percent) => (form.percent = percent)}
          />
          <SplitBar parts={split} />
        </div>
      {:else}
        <Options
          label={t.experiment.by}
          options={[
            { id: 'header', label: t.experiment.header },
            { id: 'cookie', label: t.experiment.cookie },
          ]}
          selected={form.selector.by}
          onselect={(by) => experiment.selectBy(by)}
        />
        <Fields>
          <Control key="experiment:selector.name" label={t.experiment.names[form.selector.by]}>
            {#snippet children(control)}<input {...control} bind:value={form.selector.name} />{/snippet}
          </Control>
          <Control key="experiment:selector.value" label={t.match.value}>
            {#snippet children(control)}<input {...control} bind:value={form.selector.value} />{/snippet}
          </Control>
        </Fields>
      {/if}
    </div>
  </Card>
</Beside>

<style>
  .label {
    margin-bottom: -4px;
    font-size: 0.8125rem;
    font-weight: 550;
  }
</style>
