<!-- The change of one object. The content of a Secret is never shown. -->
<script lang="ts">
  import { fullName } from '../../app/links';
  import Badge from '../../ui/Badge.svelte';
  import Card from '../../ui/Card.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import Icon from '../../ui/Icon.svelte';
  import type { Change } from '../state/plan';
  import { t } from '../texts';
  import Diff from './Diff.svelte';

  let { change, copyable }: { change: Change; copyable: boolean } = $props();
  const { edit, base } = $derived(change);
  const action = $derived(edit.yaml === null ? 'deleted' : base ? 'changed' : 'created');
  const isSecret = $derived(edit.object.kind === 'Secret');
  const tones = { created: 'ok', changed: 'info', deleted: 'bad' } as const;
</script>

<Card title="{edit.object.kind} {fullName(edit.object)}" description={base?.file ?? undefined} flush>
  {#snippet actions()}
    {#if copyable && edit.yaml !== null && !isSecret}<CopyButton text={edit.yaml} label={t.patch.copyYaml} small />{/if}
    <Badge tone={tones[action]}>{t.review.action[action]}</Badge>
  {/snippet}
  {#if isSecret}
    <p class="small muted"><Icon name="hidden" />{copyable ? t.patch.secret : t.review.secret}</p>
  {:else}
    <Diff before={base?.yaml ?? ''} after={edit.yaml ?? ''} />
  {/if}
</Card>

<style>
  p {
    display: flex;
    align-items: center;
    gap: 8px;
    padding: 12px 18px;
  }
</style>
