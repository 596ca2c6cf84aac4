<!-- A text, a number, or one of some values. An optional field that is empty is not in the document. -->
<script lang="ts">
  import type { Config } from '@sjsf/form';
  import Choice from '../controls/Choice.svelte';
  import Control from '../controls/Control.svelte';
  import Select from '../controls/Select.svelte';
  import { remove, set } from '../model/document';
  import { at } from '../model/value';
  import { t } from '../texts';
  import { hintOf, pathOf, stepsToKeep, useForm } from './form';
  import { labelOf } from './labels';
  import { groupOf, suggestionsFor } from './references';
  import { valueOf } from './schema';

  let { config }: { config: Config } = $props();
  const form = useForm();
  const { draft } = form;
  const { schema, required } = $derived(config);
  const path = $derived(pathOf(config));
  const parent = $derived(path.slice(0, -1));
  const isItem = $derived(typeof path.at(-1) === 'number');
  let lastTyped = $state('');
  // The document has 99.9 for "99.90", but the input must keep what the user is typing.
  const value = $derived(schema.type === 'number' && valueOf(schema, lastTyped) === at(draft.value, path) ? lastTyped : draft.textAt(path));
  const field = $derived({
    key: draft.key(path),
    label: labelOf(path),
    hideLabel: isItem,
    hint: isItem ? undefined : hintOf(draft, config),
  });
  const preset = $derived(schema.default === undefined || schema.default === '' ? undefined : t.form.default(String(schema.default)));
  const suggestions = $derived(suggestionsFor(draft.value, path, form.surroundings));

  const options = $derived.by((): [string, string][] | undefined => {
    const unset: [string, string][] =
      required && !isItem && value !== '' ? [] : [['', required ? t.controls.choose : (preset ?? t.form.unset)]];
    if (schema.type === 'boolean') return [...unset, ['true', t.form.yes], ['false', t.form.no]];
    return schema.enum && [...unset, ...schema.enum.map((option): [string, string] => [String(option), String(option)])];
  });

  function write(typed: string) {
    lastTyped = typed;
    draft.revise(path, (text) => {
      if (typed === '' && isItem && draft.listAt(parent).length <= 1) return remove(text, parent, stepsToKeep(draft, parent));
      if (typed === '' && !required) return withGroup(remove(text, path, stepsToKeep(draft, path)), typed);
      const changed = withGroup(set(text, path, typed === '' ? '' : valueOf(schema, typed)), typed);
      // With the name of an object of another kind, a policy would protect nothing.
      return path[1] === 'targetRefs' && path[3] === 'kind' ? set(changed, [...parent, 'name'], '') : changed;
    });
  }

  /** The group of a reference follows its kind. An omitted group stays omitted, unless it would then be wrong. */
  function withGroup(text: string, kind: string): string {
    const [group, place] = [groupOf(kind), [...parent, 'group']];
    const isNeeded = draft.has(place) || kind === 'XBackend';
    return path.at(-1) === 'kind' && group !== undefined && isNeeded ? set(text, place, group) : text;
  }
</script>

{#if options}
  <Select {...field} hintLang="en" {value} {options} onselect={write} />
{:else if suggestions.length > 0}
  <Choice {...field} hintLang="en" {value} options={suggestions} unset={required ? undefined : (preset ?? t.form.unset)} onchoose={write} />
{:else}
  <Control {...field} hintLang="en">
    {#snippet children(control)}
      {const example = $derived(schema.format && t.form.example(schema.format === 'duration' ? '30s' : '64Ki'))}
      <input
        {...control}
        aria-required={(required && !isItem) || undefined}
        placeholder={preset ?? example}
        inputmode={schema.type === 'integer' ? 'numeric' : schema.type === 'number' ? 'decimal' : undefined}
        bind:value={() => value, write}
      />
    {/snippet}
  </Control>
{/if}
