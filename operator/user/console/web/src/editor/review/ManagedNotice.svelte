<!-- Says before the first edit that the console will not save this document. -->
<script lang="ts">
  import type { Document } from '../../api/types';
  import Notice from '../../ui/Notice.svelte';
  import { t } from '../texts';
  import { MANAGERS } from './managers';

  let { document }: { document: Document | null } = $props();
</script>

{#if document?.managedBy}
  <Notice icon="lock" title={t.patch.managedTitle(MANAGERS[document.managedBy])}>{t.patch.ahead}</Notice>
{:else if document?.readOnly}
  <Notice icon="lock" title={t.patch.readOnlyTitle}>
    <p lang="en">{document.readOnly}</p>
    <p>{t.patch.ahead}</p>
  </Notice>
{/if}
