<!-- Why requests do not get what the manifests intend, each cause with its fix. -->
<script lang="ts">
  import type { Finding } from '../../api/types';
  import { certificateLink, explainLink, isHidden, objectLink } from '../../app/links';
  import { t } from '../../i18n';
  import { ti } from '../../i18n/incidents';
  import Button from '../../ui/Button.svelte';
  import Notice from '../../ui/Notice.svelte';

  let { findings }: { findings: Finding[] } = $props();
</script>

{#if findings.length}
  <section class="stack tight" aria-label={t.incident.causes}>
    {#each findings as { cause, fix, object, request, isWarning, group }, index (index)}
      {const href = $derived(object && !isHidden(object) && (object.kind === 'Secret' ? certificateLink(object) : objectLink(object)))}
      <Notice tone={isWarning ? 'warn' : 'bad'}>
        <strong lang="en">{cause}</strong>
        {#if group.isPlatform}<p>{ti.platformText}</p>{/if}
        <p>{t.incident.fix} <span lang="en">{fix}</span></p>
        {#snippet actions()}
          {#if object && href}<Button small {href}>{object.kind} {object.name}</Button>{/if}
          {#if request?.method}<Button small icon="explain" href={explainLink(request)}>{t.nav.explain}</Button>{/if}
        {/snippet}
      </Notice>
    {/each}
  </section>
{/if}
