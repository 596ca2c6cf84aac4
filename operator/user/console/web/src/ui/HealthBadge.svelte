<script lang="ts">
  import type { Health } from '../api/types';
  import { t } from '../i18n';
  import Badge from './Badge.svelte';
  import { stateIcon, stateTones } from './tone';

  let { health }: { health: Health } = $props();
</script>

<Badge tone={stateTones[health.state]} icon={stateIcon(health.state)}>{t.state[health.state]}</Badge>
