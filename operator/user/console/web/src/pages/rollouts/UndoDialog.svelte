<!-- Previews and saves one Rollback for each namespace of a revision. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { api, ApiError } from '../../api/client';
  import { fullName } from '../../app/links';
  import { router } from '../../app/router.svelte';
  import { t } from '../../i18n';
  import Button from '../../ui/Button.svelte';
  import Dialog from '../../ui/Dialog.svelte';
  import Notice from '../../ui/Notice.svelte';
  import Skeleton from '../../ui/Skeleton.svelte';
  import Differences from './Differences.svelte';
  import Lines from './Lines.svelte';
  import { NAMESPACES_MAX, type Planned, type Selection, selectionsOf, TARGETS_MAX, undoEdit } from './undo';

  let { revision, namespace, onclose }: { revision: number; namespace: string; onclose: () => void } = $props();
  let open = $state(true);
  let selections = $state.raw<Selection[]>([]);
  let unlisted = $state(0);
  let whole = $state(false);
  let planned = $state.raw<Planned[]>();
  let accepted = $state(false);
  let busy = $state(false);
  let failure = $state<{ message: string; lang?: string }>();
  let saved = $state.raw<string[]>([]);
  let previous = 0;
  let newest = 0;

  const needsWhole = $derived(selections.some(({ targets }) => targets.length > TARGETS_MAX));
  const lost = $derived(planned?.flatMap(({ plan }) => plan.lost) ?? []);
  const notes = $derived(planned?.flatMap(({ plan }) => plan.notes) ?? []);
  const effective = $derived(planned?.filter(({ plan }) => plan.namespaces.length > 0) ?? []);
  const failureOf = (error: unknown) => ({ message: ApiError.from(error).message, lang: 'en' });

  onMount(() => void start().catch((error) => (failure = failureOf(error))));

  async function start() {
    previous = await api.previousRevision(revision);
    const diff = await api.diff(previous, revision, namespace);
    const all = selectionsOf(diff);
    unlisted = diff.total - diff.objects.length;
    if (all.length > NAMESPACES_MAX) {
      failure = { message: t.undo.tooMany(NAMESPACES_MAX) };
      return;
    }
    selections = all;
    await preview(needsWhole);
  }

  const plans = () =>
    Promise.all(
      selections.map(async (selection): Promise<Planned> => {
        const targets = whole ? [] : selection.targets;
        return { ...selection, targets, previous, plan: await api.rollbackPlan(previous, selection.namespace, targets) };
      }),
    );

  async function preview(isWhole: boolean) {
    const number = ++newest;
    [whole, planned, accepted, failure] = [isWhole, undefined, false, undefined];
    const result = await plans().catch(failureOf);
    if (number !== newest) return;
    if (Array.isArray(result)) planned = result;
    else failure = result;
  }

  async function write(): Promise<typeof failure> {
    // `force` accepts any loss, also that of a restriction that is newer than the preview.
    const [current, { rollbacks }] = await Promise.all([plans(), api.rollouts()]);
    if (!open) return undefined;
    if (JSON.stringify(current) !== JSON.stringify(planned)) {
      [planned, accepted] = [current, false];
      return { message: t.undo.outdated };
    }
    const existing = rollbacks.map(({ object }) => object);
    const result = await api.save(effective.map((one) => undoEdit(revision, one, existing)));
    saved = [...saved, ...result.saved.map(({ object }) => fullName(object))];
    if (result.errors[0]) return { message: result.errors[0].message, lang: 'en' };
    return result.conflicts[0] && { message: t.undo.conflict };
  }

  async function confirm() {
    [busy, failure] = [true, undefined];
    failure = await write().catch(failureOf);
    busy = false;
    if (open && !failure) router.go('/rollouts');
  }
</script>

<Dialog bind:open wide title={t.undo.title(revision)} {onclose}>
  <p>{t.undo.text}</p>
  {#if selections.length}
    <label>
      <input type="checkbox" checked={whole} disabled={needsWhole || busy} onchange={(event) => preview(event.currentTarget.checked)} />
      <span class="wrap">{t.undo.whole(selections.map((selection) => selection.namespace))}</span>
    </label>
    {#if needsWhole}<p class="small muted">{t.undo.needsWhole(TARGETS_MAX)}</p>{/if}
  {/if}
  {#if unlisted}<Notice tone="warn">{t.undo.unlisted(unlisted)}</Notice>{/if}
  {#if planned}
    {#each effective as one (one.namespace)}
      <Differences diff={one.plan.diff} />
    {:else}
      <Notice title={t.undo.nothing}>{t.undo.nothingText}</Notice>
    {/each}
    {#if notes.length}<Notice title={t.undo.notes}><Lines lines={notes} /></Notice>{/if}
    {#if lost.length}
      <Notice tone="warn" title={t.undo.lost}><Lines lines={lost} /></Notice>
      <label><input type="checkbox" bind:checked={accepted} disabled={busy} />{t.undo.accept}</label>
    {/if}
  {:else if !failure}
    <Skeleton lines={3} />
  {/if}
  {#if failure}
    <Notice tone="bad" title={t.undo.failed} alert>
      <p lang={failure.lang}>{failure.message}</p>
      {#if saved.length}<p>{t.undo.saved(saved)}</p>{/if}
    </Notice>
  {/if}
  {#snippet actions()}
    <Button onclick={() => (open = false)}>{t.common.cancel}</Button>
    <Button
      variant={lost.length ? 'danger' : 'primary'}
      {busy}
      disabled={!effective.length || (lost.length > 0 && !accepted)}
      onclick={confirm}
    >
      {t.undo.button}
    </Button>
  {/snippet}
</Dialog>

<style>
  label {
    display: flex;
    align-items: baseline;
    gap: 8px;
  }
</style>
