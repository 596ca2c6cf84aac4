<!-- An input for one field of a draft. -->
<script lang="ts">
  import { numberOrText, type Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import Control from './Control.svelte';

  interface Props {
    draft: Draft;
    path: Path;
    label: string;
    hint?: string;
    placeholder?: string;
    hideLabel?: boolean;
    numeric?: boolean;
    /** An empty input removes the field, and its empty parents that are longer than `keep` steps. */
    optional?: boolean;
    keep?: number;
  }

  let { draft, path, placeholder, numeric, optional, keep, ...field }: Props = $props();

  function write(text: string) {
    draft.set(path, optional && text === '' ? undefined : numeric ? numberOrText(text) : text, keep);
  }
</script>

<Control key={draft.key(path)} {...field}>
  {#snippet children(control)}
    <input {...control} {placeholder} inputmode={numeric ? 'numeric' : undefined} bind:value={() => draft.textAt(path), write} />
  {/snippet}
</Control>
