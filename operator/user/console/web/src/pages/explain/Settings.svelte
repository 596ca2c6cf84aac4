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
    {#each fields as { field, value, text, from, overrides }, index (index)}
      <li>
        <code class="chip">{field}</code>
        <div>
          {#if value}<div lang="en">{text ?? value}</div>{/if}
          <ObjectLink object={parseObject(from).object} withKind />
          {#if overrides}<Badge tone="warn">{t.explain.overrides}</Badge>{/if}
        </div>
      </li>
    {/each}
    {#each steps as { type, description, text }, index (index)}
      <li><code class="chip">{type}</code><span lang="en">{text ?? description}</span></li>
    {/each}
  </ul>
{/if}

<style>
  ul {
    display: grid;
    grid-template-columns: fit-content(45%) minmax(0, 1fr);
    gap: 6px 10px;
  }
  li {
    display: grid;
    grid-column: 1 / -1;
    grid-template-columns: subgrid;
    align-items: baseline;
    justify-items: start;
  }
</style>
