<!-- Who made a change; in a folder, its file. -->
<script lang="ts">
  import type { ChangedObject } from '../api/types';
  import { t } from '../i18n';
  import Icon from '../ui/Icon.svelte';

  let { changed }: { changed: ChangedObject } = $props();

  const user = $derived(/^shardway-console:(.+)/.exec(changed.author ?? '')?.[1]);
</script>

<span class="wrap">
  {#if user}
    <span title={t.changes.inConsole}><Icon name="user" size={13} /> {user}</span>
  {:else if changed.author}
    <span title={t.changes.fieldManager}><Icon name="code" size={13} /> {changed.author}</span>
  {:else if changed.file}
    <span title={changed.file}><Icon name="file" size={13} /> {changed.file.split('/').at(-1)}</span>
  {/if}
</span>
