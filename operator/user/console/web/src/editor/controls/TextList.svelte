<!-- A list of strings. An empty list shows one empty input, so that the first item needs no click. -->
<script lang="ts">
  import { remove, set } from '../model/document';
  import type { Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';
  import Control from './Control.svelte';
  import Fields from './Fields.svelte';
  import Group from './Group.svelte';

  interface Props {
    draft: Draft;
    path: Path;
    label: string;
    /** The name of one item. */
    item: string;
    add: string;
    hint?: string;
    placeholder?: string;
  }

  let { draft, path, label, item, add, hint, placeholder }: Props = $props();
  const count = $derived(draft.listAt(path).length);

  function write(index: number, value: string) {
    const isGone = value === '' && count === 1;
    draft.revise([...path, index], (text) => (isGone ? remove(text, path) : set(text, [...path, index], value.trim())));
  }
</script>

<Group {label} {hint} adders={[count > 0 && { label: add, action: () => draft.append(path, '') }]}>
  {#each { length: Math.max(count, 1) }, index (index)}
    {const name = $derived(index === 0 ? item : `${item} ${index + 1}`)}
    {const action = () => draft.remove([...path, index], path.length - 1)}
    <Fields labelled={false} remove={count > 1 && { label: t.controls.remove(name), action }}>
      <Control key={draft.key([...path, index])} label={name} hideLabel>
        {#snippet children(control)}
          <input {...control} {placeholder} bind:value={() => draft.textAt([...path, index]), (value) => write(index, value)} />
        {/snippet}
      </Control>
    </Fields>
  {/each}
</Group>
