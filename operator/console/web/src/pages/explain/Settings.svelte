<!-- The fields of policies and the filters that act on a request at one stage. -->
<script lang="ts">
  import type { Field, Step } from '../../api/types';
  import { t } from '../../i18n';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Badge from '../../ui/Badge.svelte';
  import { parseObject } from './names';

  let { fields = [], steps = [] }: { fields?: Field[]; steps?: Step[] } = $props();
</script>

{#if fields.length || steps.length}
  <ul class="plain small">
    {#each fields as { field, value, from, overrides }, index (index)}
      <li>
        <code class="chip">{field}</code>
        <span class="value" lang="en">{value}</span>
        {#if overrides}<Badge tone="warn">{t.explain.overrides}</Badge>{/if}
        <ObjectLink object={parseObject(from).object} withKind />
      </li>
    {/each}
    {#each steps as { type, description }, index (index)}
      <li><code class="chip">{type}</code><span class="value" lang="en">{description}</span></li>
    {/each}
  </ul>
{/if}

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: baseline;
    gap: 2px 8px;
    min-height: 26px;
  }
  .value {
    flex: 1 1 140px;
  }
</style>
