<!-- The smaller of the two error budgets. -->
<script lang="ts">
  import type { Budget } from '../api/types';
  import { t } from '../i18n';
  import { percent } from '../i18n/format';
  import Meter from '../ui/Meter.svelte';
  import { budgetLeft, budgetTone } from './judge';

  let { budget }: { budget: Budget | null } = $props();
</script>

{#if budget}
  {const left = $derived(budgetLeft(budget))}
  <span class={{ bad: left <= 0 }}>{left > 0 ? t.traffic.left(percent(left, 0)) : t.traffic.exhausted}</span>
  <Meter part={left} tone={budgetTone(left)} />
{:else}
  <span class="muted">–</span>
{/if}
