<!-- The replicas of the operator. -->
<script lang="ts">
  import type { Replica } from '../api/types';
  import { t } from '../i18n';
  import Badge from '../ui/Badge.svelte';
  import Card from '../ui/Card.svelte';
  import type { Tone } from '../ui/tone';

  let { replicas }: { replicas: Replica[] } = $props();

  const TONES: Record<string, Tone> = { leader: 'ok', follower: 'neutral', learner: 'info', stalled: 'bad' };
  const roles: Record<string, string> = $derived(t.roles);
</script>

<Card title={t.shards.operator} description={t.shards.operatorText} flush>
  <table class="table" aria-label={t.shards.operator}>
    <thead>
      <tr>
        <th>{t.shards.replica}</th>
        <th>{t.shards.role}</th>
        <th>{t.shards.version}</th>
        <th class="number">{t.shards.revision}</th>
      </tr>
    </thead>
    <tbody>
      {#each replicas as { name, role, version, revision }, index (index)}
        <tr>
          <th scope="row"><span class="name wrap">{name}</span></th>
          <td data-label={t.shards.role}>
            <Badge tone={role ? (TONES[role] ?? 'warn') : 'bad'}>{role ? (roles[role] ?? role) : t.shards.noAnswer}</Badge>
          </td>
          <td data-label={t.shards.version}>{version ?? '–'}</td>
          <td class="number" data-label={t.shards.revision}>{revision ?? '–'}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</Card>
