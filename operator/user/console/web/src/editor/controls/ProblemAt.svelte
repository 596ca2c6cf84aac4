<!-- The place for the problems of a group of fields, such as a filter or a rule. -->
<script lang="ts">
  import { useProblems } from '../state/problems.svelte';

  let { key, label }: { key: string; label: string } = $props();
  const problems = useProblems();
  const problem = $derived(problems.at(key));

  $effect(() => problems.register(key, label));
</script>

{#if problem}
  <p class="small bad wrap" role="alert" tabindex="-1" data-control={key} lang={problem.lang}>{problem.message}</p>
{/if}
