<!-- The rows of a list of names with values. With `comparable`, each row also has the type of its comparison. -->
<script lang="ts">
  import Fields from '../controls/Fields.svelte';
  import Select from '../controls/Select.svelte';
  import Text from '../controls/Text.svelte';
  import type { Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';

  interface Props {
    draft: Draft;
    path: Path;
    /** The parents that stay when the last row goes; see `Draft.remove`. */
    keep: number;
    name: string;
    comparable?: boolean;
  }

  let { draft, path, keep, name, comparable }: Props = $props();
</script>

{#each { length: draft.listAt(path).length }, index (index)}
  {const type = $derived([...path, index, 'type'])}
  <Fields
    widths={comparable ? 'lml' : ''}
    remove={{ label: t.controls.remove(`${name} ${index + 1}`), action: () => draft.remove([...path, index], keep) }}
  >
    <Text {draft} path={[...path, index, 'name']} label={name} />
    {#if comparable}
      <Select
        key={draft.key(type)}
        label={t.match.comparison}
        value={draft.textAt(type) || 'Exact'}
        options={Object.entries(t.match.valueTypes)}
        onselect={(selected) => draft.set(type, selected)}
      />
    {/if}
    <Text {draft} path={[...path, index, 'value']} label={t.match.value} />
  </Fields>
{/each}
