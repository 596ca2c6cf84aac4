<!-- The first problem of the table's row above it. -->
<script lang="ts">
  import { t } from '../i18n';
  import Icon from '../ui/Icon.svelte';
  import { type Tone, toneIcons } from '../ui/tone';

  let { messages, tone, columns }: { messages: string[]; tone: Tone; columns: number } = $props();
</script>

{#if messages.length}
  <tr class="continued">
    <td colspan={columns}>
      <p class="small" data-tone={tone}>
        <Icon name={toneIcons[tone]} size={14} />
        <span class="truncate" lang="en" title={messages[0]}>{messages[0]}</span>
        {#if messages.length > 1}<span class="more">{t.common.more(messages.length - 1)}</span>{/if}
      </p>
    </td>
  </tr>
{/if}

<style>
  p {
    display: flex;
    align-items: center;
    gap: 6px;
    padding: 4px 10px;
    border-radius: var(--radius-small);
    background: var(--tone-soft);
    color: var(--tone);
  }
  .more {
    flex: none;
    font-weight: 600;
  }
</style>
