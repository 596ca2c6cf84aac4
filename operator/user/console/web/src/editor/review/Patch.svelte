<!-- Instead of a save: why the console does not write these changes, and a patch for their source. -->
<script lang="ts">
  import { fullName } from '../../app/links';
  import CopyButton from '../../ui/CopyButton.svelte';
  import Notice from '../../ui/Notice.svelte';
  import { unified } from '../model/diff';
  import type { Change } from '../state/plan';
  import { t } from '../texts';
  import { MANAGERS } from './managers';

  let { changes, unsavable }: { changes: Change[]; unsavable: Change[] } = $props();
  const patch = $derived(
    changes
      .filter(({ edit }) => edit.object.kind !== 'Secret')
      .map(({ edit, base }) =>
        unified(base?.file ?? `${edit.object.kind.toLowerCase()}-${edit.object.name}.yaml`, base?.yaml ?? null, edit.yaml),
      )
      .join(''),
  );
</script>

<Notice tone="warn" title={t.patch.title}>
  {#each unsavable as { id, edit, base, refusal } (id)}
    {const object = $derived(`${edit.object.kind} ${fullName(edit.object)}`)}
    <p>
      {#if base?.managedBy}{t.patch.managed(object, MANAGERS[base.managedBy])}
      {:else if base?.readOnly}{object}: <span lang="en">{base.readOnly}</span>
      {:else}{refusal}{/if}
    </p>
  {/each}
  <details>
    <summary>{t.patch.show}</summary>
    <pre lang="en">{patch}</pre>
  </details>
  {#snippet actions()}<CopyButton text={patch} label={t.patch.copy} variant="primary" />{/snippet}
</Notice>

<style>
  summary {
    width: fit-content;
    padding: 4px 0 0;
    font-weight: 550;
  }
  pre {
    margin-top: 6px;
    background: var(--surface);
  }
</style>
