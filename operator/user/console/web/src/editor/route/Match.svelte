<!-- One match of a rule. A rule without matches shows an empty one, which its first value creates. -->
<script lang="ts">
  import Control from '../controls/Control.svelte';
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import Select from '../controls/Select.svelte';
  import { METHODS, RULES } from '../model/rules';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';
  import Pairs from './Pairs.svelte';

  let { draft, rule, position, count }: { draft: Draft; rule: number; position: number; count: number } = $props();
  const match = $derived([...RULES, rule, 'matches', position]);
  const [type, value, method] = $derived([
    [...match, 'path', 'type'],
    [...match, 'path', 'value'],
    [...match, 'method'],
  ]);
  /** The only match goes with its last condition. One of several stays, because its row would vanish while the user types. */
  const keep = $derived(count > 1 ? match.length : RULES.length + 1);
  const title = $derived(t.match.one(position + 1));
  const adder = (field: string, label: string) => ({ label, action: () => draft.append([...match, field], { name: '', value: '' }) });
</script>

<Group label={title} hideLabel adders={[adder('headers', t.match.addHeader), adder('queryParams', t.match.addQuery)]}>
  <Fields widths="mls" remove={count > 1 && { label: t.controls.remove(title), action: () => draft.remove(match) }}>
    <Select
      key={draft.key(type)}
      label={t.match.pathType}
      value={draft.textAt(type) || 'PathPrefix'}
      options={Object.entries(t.match.pathTypes)}
      onselect={(selected) => draft.set(type, selected)}
    />
    <Control key={draft.key(value)} label={t.match.path}>
      {#snippet children(control)}
        <input {...control} placeholder="/" bind:value={() => draft.textAt(value), (text) => draft.set(value, text || undefined, keep)} />
      {/snippet}
    </Control>
    <Select
      key={draft.key(method)}
      label={t.match.method}
      value={draft.textAt(method)}
      options={[['', t.match.anyMethod], ...METHODS.map((name): [string, string] => [name, name])]}
      onselect={(selected) => draft.set(method, selected || undefined, keep)}
    />
  </Fields>
  <Pairs {draft} path={[...match, 'headers']} {keep} name={t.match.header} comparable />
  <Pairs {draft} path={[...match, 'queryParams']} {keep} name={t.match.query} comparable />
</Group>
