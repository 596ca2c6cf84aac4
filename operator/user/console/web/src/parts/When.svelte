<script lang="ts">
  import { connection } from '../app/live.svelte';
  import { t } from '../i18n';
  import { dateTime, relativeTime } from '../i18n/format';

  let { atMs }: { atMs: number } = $props();
</script>

<time datetime={new Date(atMs).toISOString()} title={dateTime(atMs)}>{relativeTime(atMs, connection.nowMs) ?? t.common.justNow}</time>
