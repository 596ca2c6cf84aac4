<!-- The problems that have stopped a preview or a save. Each leads to its field. -->
<script lang="ts">
  import Notice from '../../ui/Notice.svelte';
  import type { Problem } from '../state/plan';
  import type { Saving } from '../state/saving.svelte';
  import { t } from '../texts';

  let { saving, onreveal }: { saving: Saving; onreveal?: (problem: Problem) => void } = $props();
  const { problems } = $derived(saving);

  function placeOf(problem: Problem): string {
    const field = problem.key.slice(problem.key.indexOf(':') + 1);
    return problems.controls.get(problems.controlOf(problem) ?? '') ?? (field || (problem.line ? t.yaml.line(problem.line) : ''));
  }
</script>

{#if problems.attempted && problems.errors.length > 0}
  <div role="group" aria-label={t.flow.problems(problems.errors.length)} tabindex="-1" data-first>
    <Notice tone="bad" title={t.flow.problems(problems.errors.length)}>
      <ul class="plain">
        {#each problems.errors as problem, index (index)}
          {const place = $derived(placeOf(problem))}
          <li>
            {#if place}<button type="button" onclick={() => problems.focus(problem) || onreveal?.(problem)}>{place}</button>:{/if}
            <span lang={problem.lang}>{problem.message}</span>
          </li>
        {/each}
      </ul>
    </Notice>
  </div>
{/if}
{#if saving.written.length > 0}
  <Notice tone="warn" title={t.flow.partlySaved}>{saving.written.map(({ object }) => `${object.kind} ${object.name}`).join(', ')}</Notice>
{/if}

<style>
  button {
    min-height: 24px;
    padding: 0;
    border: 0;
    background: none;
    color: var(--bad);
    font-weight: 550;
    text-align: start;
    text-decoration: underline;
    text-underline-offset: 0.2em;
    cursor: pointer;
  }
</style>
