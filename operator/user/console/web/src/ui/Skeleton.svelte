<!-- Takes the place of data that loads. It appears late, so that a fast response shows no flash. -->
<script lang="ts">
  import { t } from '../i18n';

  let { lines = 4 }: { lines?: number } = $props();
</script>

<div class="skeleton" role="status" aria-busy="true" aria-label={t.common.loading}>
  {#each { length: lines }, line (line)}<span></span>{/each}
</div>

<style>
  .skeleton {
    display: grid;
    gap: 18px;
    padding: 20px 18px;
    animation: appear 0.2s 0.15s backwards;
  }
  span {
    height: 16px;
    border-radius: 5px;
    background: var(--border);
    animation: pulse 0.9s infinite alternate;
  }
  span:nth-child(3n + 1) {
    width: 55%;
  }
  span:nth-child(3n) {
    width: 80%;
  }
  @keyframes appear {
    from {
      opacity: 0;
    }
  }
  @keyframes pulse {
    to {
      opacity: 0.45;
    }
  }
</style>
