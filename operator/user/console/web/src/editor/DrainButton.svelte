<!-- Drains a shard after a confirmation, or ends its drain. Like `shardway drain`, it also changes a ShardPool that Helm or Argo CD manages. -->
<script lang="ts">
  import { api, ApiError } from '../api/client';
  import type { ShardRow } from '../api/types';
  import type { ShardPool } from '../parts/pools';
  import Button from '../ui/Button.svelte';
  import Dialog from '../ui/Dialog.svelte';
  import Notice from '../ui/Notice.svelte';
  import { drainedIn, drainEdit, remaining } from './model/drain';
  import { t } from './texts';

  let { pool, shard, onchange }: { pool: ShardPool; shard: ShardRow; onchange: () => void } = $props();
  /** Somebody else can undo a change before the row shows it. */
  const PENDING_MAX_MS = 30_000;
  let open = $state(false);
  /** Fixed when the dialog opens, so that a live update cannot reverse the meaning of its button. */
  let drain = $state(true);
  let busy = $state(false);
  let failure = $state<{ message: string; lang?: string }>();
  /** What has been saved, until the row shows it. */
  let pending = $state<boolean>();
  const targets = $derived(remaining(pool, shard.shard).map((row) => row.shard));
  const isLast = $derived(drain && targets.length === 0);

  $effect(() => {
    if (pending === shard.drained) pending = undefined;
  });
  $effect(() => {
    if (pending === undefined) return;
    const timer = setTimeout(() => (pending = undefined), PENDING_MAX_MS);
    return () => clearTimeout(timer);
  });

  function ask() {
    [drain, failure, open] = [!shard.drained, undefined, true];
  }

  async function write(): Promise<typeof failure> {
    let document = pool.object && (await api.document(pool.object));
    for (let attempt = 0; attempt < 2; attempt++) {
      if (drain && remaining(pool, shard.shard, drainedIn(document)).length === 0) return { message: t.drain.lastText };
      const { errors, conflicts } = await api.save([drainEdit(pool, document, shard.shard, drain)]);
      if (errors[0]) return { message: errors[0].message, lang: 'en' };
      if (!conflicts[0]) return undefined;
      document = conflicts[0].current;
    }
    return { message: t.drain.conflict };
  }

  async function confirm() {
    busy = true;
    failure = await write().catch((error) => ({ message: ApiError.from(error).message, lang: 'en' }));
    busy = false;
    if (failure) return;
    [open, pending] = [false, drain];
    onchange();
  }
</script>

<Button
  small
  busy={pending !== undefined}
  aria-label={pending !== undefined ? undefined : shard.drained ? t.drain.undoShard(shard.shard) : t.drain.shard(shard.shard)}
  onclick={ask}
>
  {pending !== undefined ? t.drain.pending : shard.drained ? t.drain.undo : t.drain.button}
</Button>

<Dialog bind:open title={drain ? t.drain.title(shard.shard) : t.drain.undoTitle(shard.shard)}>
  {#if isLast}
    <Notice tone="bad" title={t.drain.last}>{t.drain.lastText}</Notice>
  {:else if drain}
    <p>{t.drain.moves(shard.gateways, targets)}</p>
    <p class="muted">{t.drain.text}</p>
    {#if targets.length === 1}<Notice tone="warn">{t.drain.single}</Notice>{/if}
    {#if !pool.object}<p class="small muted">{t.drain.createsPool(pool.name)}</p>{/if}
  {:else}
    <p>{t.drain.undoText}</p>
  {/if}
  {#if failure}<Notice tone="bad" title={t.drain.failed} alert><span lang={failure.lang}>{failure.message}</span></Notice>{/if}
  {#snippet actions()}
    <Button onclick={() => (open = false)}>{t.flow.cancel}</Button>
    {#if !isLast}<Button variant="primary" {busy} onclick={confirm}>{drain ? t.drain.button : t.drain.undo}</Button>{/if}
  {/snippet}
</Dialog>
