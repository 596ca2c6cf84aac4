<!-- When a certificate expires. `short` omits the verb, below a heading that has it. -->
<script lang="ts">
  import { connection } from '../app/live.svelte';
  import { t } from '../i18n';
  import { dateTime, relativeTime } from '../i18n/format';
  import Icon from '../ui/Icon.svelte';
  import { expiryTone } from './judge';

  let { notAfter, short }: { notAfter: number; short?: boolean } = $props();

  const tone = $derived(expiryTone(notAfter, connection.nowMs));
  const when = $derived(relativeTime(notAfter * 1000, connection.nowMs) ?? t.common.now);
</script>

<span class={tone} title={dateTime(notAfter * 1000)}>
  {#if tone !== 'neutral'}<Icon name="alert" size={14} />{/if}
  {tone === 'bad' ? t.gateway.expired(when) : short ? when : t.gateway.expires(when)}
</span>
