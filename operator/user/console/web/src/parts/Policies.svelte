<!-- The policies on an object, as links to their YAML. -->
<script lang="ts">
  import type { ObjectRef } from '../api/types';
  import { t } from '../i18n';
  import ObjectLink from './ObjectLink.svelte';

  let { policies, within }: { policies: ObjectRef[]; within: string } = $props();
</script>

<div class="stack tight">
  {#each policies as object, index (index)}
    <ObjectLink {object} {within} withKind />
  {:else}
    <span class="muted">{t.common.none}</span>
  {/each}
</div>
