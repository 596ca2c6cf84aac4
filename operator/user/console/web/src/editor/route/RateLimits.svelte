<!-- The rate limits of a TrafficPolicy. Keys for which the form has no option are shown, and stay. -->
<script lang="ts">
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import Select from '../controls/Select.svelte';
  import Text from '../controls/Text.svelte';
  import { freeName } from '../model/objects';
  import { listAt, textAt, type Value } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';

  let { draft }: { draft: Draft } = $props();
  const LIMITS = ['spec', 'rateLimits'];
  const limits = $derived(draft.listAt(LIMITS));
  const names = $derived(limits.map((limit) => textAt(limit, ['name'])));

  const keyOf = (limit: Value) =>
    listAt(limit, ['by'])
      .map((key) => `${textAt(key, ['type'])} ${textAt(key, ['name'])}`.trim())
      .join(', ');

  function selectKey(index: number, type: string) {
    draft.set([...LIMITS, index, 'by'], type === '' ? undefined : [{ type }]);
  }

  const add = () => draft.append(LIMITS, { name: freeName('limit', names), rate: { count: 1000, interval: '1s' } });
</script>

<Group label={t.policies.features.rateLimit.label} hideLabel adders={[{ label: t.rateLimit.add, action: add }]}>
  {#each limits as limit, index (index)}
    {const own = $derived([...LIMITS, index])}
    <Fields widths="sml" remove={limits.length > 1 && { label: t.controls.remove(names[index] ?? ''), action: () => draft.remove(own) }}>
      <Text {draft} path={[...own, 'rate', 'count']} label={t.rateLimit.count} numeric />
      <Select
        key={draft.key([...own, 'rate', 'interval'])}
        label={t.rateLimit.interval}
        value={textAt(limit, ['rate', 'interval'])}
        options={Object.entries(t.rateLimit.intervals)}
        onselect={(interval) => draft.set([...own, 'rate', 'interval'], interval)}
      />
      <Select
        key={draft.key([...own, 'by'])}
        label={t.rateLimit.by}
        hint={textAt(limit, ['mode']) === 'Observe' ? t.rateLimit.observes : undefined}
        value={keyOf(limit)}
        options={Object.entries(t.rateLimit.keys)}
        onselect={(type) => selectKey(index, type)}
      />
    </Fields>
  {/each}
</Group>
