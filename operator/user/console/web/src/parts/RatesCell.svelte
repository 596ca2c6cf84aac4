<!-- The requests of the last minute, and the part of them that failed. -->
<script lang="ts">
  import type { Rates } from '../api/types';
  import { t } from '../i18n';
  import { percent, rate } from '../i18n/format';
  import { failedPart } from './judge';

  let { rates }: { rates: Rates | null } = $props();
</script>

{#if rates?.requests}
  <div>{rate(rates.requests)} <span class="small muted">{t.traffic.unit}</span></div>
  <div class={['small', rates.failed ? 'bad' : 'muted']}>
    {rates.failed ? t.traffic.failedPart(percent(failedPart(rates))) : t.traffic.noErrors}
  </div>
{:else}
  <span class="muted">{rates ? t.traffic.idle : '–'}</span>
{/if}
