<!-- The worst state of a tenant's objects. It is not green while an object is unchecked. -->
<script lang="ts">
  import type { TenantHealth } from '../api/types';
  import { t } from '../i18n';
  import Badge from '../ui/Badge.svelte';
  import HealthBadge from '../ui/HealthBadge.svelte';
  import { stateIcon, stateTones } from '../ui/tone';

  let { health }: { health: TenantHealth } = $props();
</script>

{#if health.worst[0]}
  <HealthBadge health={health.worst[0].health} />
{:else if health.state}
  <Badge tone={stateTones[health.state]} icon={stateIcon(health.state)}>{t.state[health.state]}</Badge>
{:else}
  <Badge>{health.unchecked ? t.tenant.partlyChecked : t.tenant.empty}</Badge>
{/if}
