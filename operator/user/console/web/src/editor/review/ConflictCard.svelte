<!-- Both versions of an object that someone else has changed. Each button only changes the draft; the user must still save. -->
<script lang="ts">
  import type { Conflict } from '../../api/types';
  import { fullName } from '../../app/links';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import Notice from '../../ui/Notice.svelte';
  import { diff, type Line, merge, sideBySide } from '../model/diff';
  import type { Resolution, Saving } from '../state/saving.svelte';
  import { t } from '../texts';
  import DiffLine from './DiffLine.svelte';

  let { saving, conflict }: { saving: Saving; conflict: Conflict } = $props();
  const { object, current } = $derived(conflict);
  const change = $derived(saving.changeOf(object));
  const mine = $derived(change?.edit.yaml ?? null);
  const name = $derived(`${object.kind} ${fullName(object)}`);
  const rows = $derived(sideBySide(diff(current?.yaml ?? '', mine ?? '')));
  const mayMerge = $derived(
    current && !saving.deleting && merge(change?.base?.yaml ?? '', change?.draft?.text ?? '', current.yaml) !== null,
  );
  const keep = $derived(
    current ? (mine === null ? t.conflict.deleteAnyway : t.conflict.mine) : mine === null ? t.conflict.proceed : t.conflict.recreate,
  );

  const resolve = (resolution: Resolution) => () => saving.resolve(conflict, resolution);
</script>

{#snippet cell(line: Line | null, side: 'before' | 'after')}
  <td class={line?.kind ?? 'absent'}>
    {#if line}<DiffLine {line} number={line[side]} />{/if}
  </td>
{/snippet}

<Notice tone="warn" title={current ? t.conflict.changed(name) : t.conflict.deleted(name)} alert>
  <p>{mayMerge ? t.conflict.mergeable : t.conflict.text}</p>
  <div class="row choices">
    {#if mayMerge}<Button variant="primary" busy={saving.busy} onclick={resolve('merge')}>{t.conflict.merge}</Button>{/if}
    {#if current}<Button disabled={saving.busy} onclick={resolve('theirs')}>{t.conflict.theirs}</Button>{/if}
    <Button variant={current ? 'danger' : 'secondary'} disabled={saving.busy} onclick={resolve('mine')}>{keep}</Button>
  </div>
</Notice>
<Card flush>
  <table>
    <thead>
      <tr>
        <th scope="col">{t.conflict.current}{current ? '' : ` (${t.result.deleted})`}</th>
        <th scope="col">{t.conflict.yours}{mine === null ? ` (${t.result.deleted})` : ''}</th>
      </tr>
    </thead>
    <tbody class="mono" lang="en">
      {#each rows as [theirs, yours], index (index)}
        <tr>{@render cell(theirs, 'before')}{@render cell(yours, 'after')}</tr>
      {/each}
    </tbody>
  </table>
</Card>

<style>
  .choices {
    margin-top: 10px;
  }
  table {
    width: 100%;
    margin-bottom: 8px;
    border-collapse: collapse;
    table-layout: fixed;
  }
  th {
    padding: 12px 18px;
    border-bottom: 1px solid var(--border);
    font-weight: 600;
    text-align: start;
  }
  td {
    padding: 0;
    vertical-align: top;
  }
  :is(td, th):first-child {
    border-right: 1px solid var(--border);
  }
  .absent {
    background: var(--surface-2);
  }
  .added {
    background: var(--ok-soft);
  }
  .removed {
    background: var(--bad-soft);
  }
</style>
