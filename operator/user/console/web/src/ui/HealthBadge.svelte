<!-- The state of an object. A valid object does not look healthy while its clients fail. -->
<script lang="ts">
  import type { Health } from '../api/types';
  import { t } from '../i18n';
  import Badge from './Badge.svelte';
  import { stateIcon, stateTones } from './tone';

  let { health }: { health: Health } = $props();

  const holds: Record<string, string> = $derived(t.rollouts.reasons);
</script>

{#if health.isFailing && health.state !== 'failed'}
  <Badge tone="bad" icon="error">{t.state.failing}</Badge>
{:else}
  <Badge tone={stateTones[health.state]} icon={stateIcon(health.state)}>{holds[health.hold?.reason ?? ''] ?? t.state[health.state]}</Badge>
{/if}
