<!-- A RequestHeaderModifier or a ResponseHeaderModifier. -->
<script lang="ts">
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import Text from '../controls/Text.svelte';
  import type { Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';
  import Pairs from './Pairs.svelte';

  let { draft, path }: { draft: Draft; path: Path } = $props();
  const adders = $derived(
    (['set', 'add', 'remove'] as const).map((verb) => ({
      label: t.filters.verbs[verb],
      action: () => draft.append([...path, verb], verb === 'remove' ? '' : { name: '', value: '' }),
    })),
  );
</script>

<Group label={t.match.headers} hideLabel {adders}>
  <Pairs {draft} path={[...path, 'set']} keep={path.length} name={t.filters.headers.set} />
  <Pairs {draft} path={[...path, 'add']} keep={path.length} name={t.filters.headers.add} />
  {#each { length: draft.listAt([...path, 'remove']).length }, index (index)}
    {const own = $derived([...path, 'remove', index])}
    <Fields remove={{ label: t.controls.remove(`${t.filters.headers.remove} ${index + 1}`), action: () => draft.remove(own, path.length) }}>
      <Text {draft} path={own} label={t.filters.headers.remove} />
    </Fields>
  {/each}
</Group>
