<!-- Problems, each with the next step for its object. -->
<script lang="ts">
  import type { ObjectProblem } from '../../api/types';
  import { certificateLink, editLink, fullName, isRoute, objectLink } from '../../app/links';
  import { t } from '../../i18n';
  import ObjectLink from '../../parts/ObjectLink.svelte';
  import Button from '../../ui/Button.svelte';

  let { problems }: { problems: ObjectProblem[] } = $props();
</script>

<ul class="list">
  {#each problems as { object, location, message, error, isTraffic }, index (index)}
    {const href = $derived(object && editLink(object))}
    <li>
      <div class="stack tight">
        <div class="row">
          {#if object}<ObjectLink {object} withKind />{:else}<strong>
              {location ? t.problems.file : isTraffic ? t.problems.issuer : t.problems.installation}
            </strong>{/if}
          {#if location}<code class="chip" title={location}>{location.split('/').at(-1)}</code>{/if}
        </div>
        <p class="wrap" lang="en">{message}</p>
      </div>
      {#if object && isTraffic && (isRoute(object.kind) || object.kind === 'Gateway')}
        <Button small icon="activity" href={objectLink(object)} label="{t.common.details}: {object.kind} {fullName(object)}">
          {t.common.details}
        </Button>
      {:else if object?.kind === 'Secret' && !error && !location}
        <Button small icon="lock" href={certificateLink(object)}>{t.nav.certificates}</Button>
      {:else if object && href}<Button small icon="edit" {href} label="{t.common.edit} {object.kind} {fullName(object)}">
          {t.common.edit}
        </Button>{/if}
    </li>
  {/each}
</ul>

<style>
  li {
    display: flex;
    align-items: flex-start;
    justify-content: space-between;
    gap: 16px;
  }
  p {
    white-space: pre-line;
  }
</style>
