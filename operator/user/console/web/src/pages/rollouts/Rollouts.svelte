<script lang="ts">
  import { api } from '../../api/client';
  import type { HeldObject, ObjectRef, StageState } from '../../api/types';
  import { fullName, objectKey } from '../../app/links';
  import { live } from '../../app/live.svelte';
  import { t } from '../../i18n';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import ServedVersion from '../../parts/ServedVersion.svelte';
  import Badge from '../../ui/Badge.svelte';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import ErrorState from '../../ui/ErrorState.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import Skeleton from '../../ui/Skeleton.svelte';
  import { type Tone, toneIcons } from '../../ui/tone';
  import ReleaseDialog from './ReleaseDialog.svelte';

  const STAGE_TONES: Record<StageState, Tone> = {
    running: 'info',
    passed: 'ok',
    noVerdict: 'neutral',
    reverted: 'bad',
    interrupted: 'warn',
  };
  const REASON_TONES: Record<string, Tone> = { Pinned: 'warn', Reverted: 'bad', Invalid: 'bad', Expired: 'neutral' };
  /** Each stage that passes ends a hold. */
  const ENDED_MAX = 20;

  const view = live(() => api.rollouts());
  const reasons: Record<string, string> = $derived(t.rollouts.reasons);
  let releasing = $state.raw<ObjectRef>();

  function closed(released: boolean) {
    releasing = undefined;
    if (!released) return;
    // The button that had the focus disappears with its row.
    document.querySelector('main')?.focus({ preventScroll: true });
    view.refresh();
  }
</script>

{#snippet condition({ object, reason, message }: HeldObject)}
  {const tone = $derived(REASON_TONES[reason] ?? 'info')}
  <div class="stack tight">
    <div class="row"><Badge {tone} icon={toneIcons[tone]}>{reasons[reason] ?? reason}</Badge><ObjectLink {object} withKind /></div>
    <p class="wrap" lang="en">{message}</p>
  </div>
{/snippet}

<PageHeader title={t.nav.rollouts} description={t.rollouts.description} />
{#if view.error}
  <Card flush><ErrorState error={view.error} retry={view.refresh} /></Card>
{:else if !view.data}
  <Card flush><Skeleton lines={6} /></Card>
{:else}
  {const { rollbacks, stages, held, heldTotal, earlier, earlierTotal, ended, oldestRevision } = $derived(view.data)}
  {const records = $derived(new Map(earlier.map((record) => [objectKey(record.object), record])))}
  {const others = $derived(earlier.filter(({ causes }) => !causes.some(({ cause }) => cause in reasons)))}
  <div class="stack">
    <Card title={t.rollouts.rollbacks} description={oldestRevision === null ? undefined : t.rollouts.oldest(oldestRevision)} flush>
      <ul class="list">
        {#each rollbacks as rollback (objectKey(rollback.object))}
          <li class="rollback">
            {@render condition(rollback)}
            <Button small aria-label="{t.release.button} {fullName(rollback.object)}" onclick={() => (releasing = rollback.object)}>
              {t.release.button}
            </Button>
          </li>
        {:else}
          <li class="muted">{t.rollouts.noRollbacks}</li>
        {/each}
      </ul>
    </Card>
    <Card title={t.rollouts.stages} description={t.rollouts.stagesText} flush>
      <ol class="list">
        {#each stages as stage, index (index)}
          {const tone = $derived(STAGE_TONES[stage.state])}
          <li class="stack tight">
            <div class="row">
              <Badge {tone} icon={stage.state === 'running' ? 'clock' : toneIcons[tone]}>{t.rollouts.states[stage.state]}</Badge>
              {#if stage.revision}<strong>{t.changes.revision(stage.revision)}</strong>{/if}
              {#if stage.shards.length}<span class="small muted">{t.rollouts.shards(stage.shards)}</span>{/if}
            </div>
            <div class="row">
              {#each stage.objects as object, at (at)}<ObjectLink {object} withKind />{/each}
              {#if stage.objectsTotal > stage.objects.length}
                <span class="small muted">{t.common.more(stage.objectsTotal - stage.objects.length)}</span>
              {/if}
            </div>
            <p class="wrap" lang="en">{stage.message}</p>
          </li>
        {:else}
          <li class="muted">{t.rollouts.noStages}</li>
        {/each}
      </ol>
    </Card>
    <Card title={t.rollouts.held} description={t.rollouts.heldText} flush>
      <ul class="list">
        {#each held as one (objectKey(one.object))}
          {const record = $derived(records.get(objectKey(one.object)))}
          <li>
            {#if record}<ServedVersion {record} withObject />{:else}{@render condition(one)}{/if}
          </li>
        {:else}
          <li class="muted">{t.rollouts.noHeld}</li>
        {/each}
        {#if heldTotal > held.length}<li class="small muted">{t.common.more(heldTotal - held.length)}</li>{/if}
      </ul>
    </Card>
    <Card title={t.version.others} description={t.version.othersText} flush>
      <ul class="list">
        {#each others as record (objectKey(record.object))}
          <li><ServedVersion {record} withObject /></li>
        {:else}
          {#if earlierTotal === heldTotal}<li class="muted">{t.version.noOthers}</li>{/if}
        {/each}
        {#if earlierTotal - heldTotal > others.length}
          <li class="small muted">{t.common.more(earlierTotal - heldTotal - others.length)}</li>
        {/if}
      </ul>
    </Card>
    <Card title={t.version.endedHolds} description={t.version.endedHoldsText} flush>
      <ul class="list">
        {#each ended.slice(0, ENDED_MAX) as record (objectKey(record.object))}
          <li><ServedVersion {record} withObject /></li>
        {:else}
          <li class="muted">{t.version.noEndedHolds}</li>
        {/each}
        {#if ended.length > ENDED_MAX}<li class="small muted">{t.common.more(ended.length - ENDED_MAX)}</li>{/if}
      </ul>
    </Card>
  </div>
{/if}
{#if releasing}<ReleaseDialog object={releasing} onclose={closed} />{/if}

<style>
  .rollback {
    display: flex;
    align-items: flex-start;
    justify-content: space-between;
    gap: 16px;
  }
</style>
