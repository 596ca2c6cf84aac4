<script lang="ts">
  import type { Rates } from '../api/types';
  import { t } from '../i18n';
  import { percent, rate } from '../i18n/format';
  import Stat from '../ui/Stat.svelte';
  import { failedPart } from './judge';

  let { rates }: { rates: Rates } = $props();
</script>

<Stat label={t.traffic.requests} value={rate(rates.requests)} unit={t.traffic.unit}>{t.traffic.lastMinute}</Stat>
<Stat label={t.traffic.errors} value={percent(failedPart(rates))} tone={rates.failed ? 'bad' : undefined}>
  {t.traffic.failedEachSecond(rate(rates.failed))}
</Stat>
