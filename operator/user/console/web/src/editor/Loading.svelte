<!-- Loads what an editor needs, once. Live updates would replace the version on which the user's edits are based. -->
<script lang="ts" generics="Data">
  import { type Snippet, untrack } from 'svelte';
  import { ApiError } from '../api/client';
  import { session } from '../app/session.svelte';
  import Card from '../ui/Card.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Skeleton from '../ui/Skeleton.svelte';

  let { load, children }: { load: () => Promise<Data>; children: Snippet<[Data]> } = $props();
  let loaded = $state.raw<{ data: Data } | ApiError>();

  async function start() {
    loaded = undefined;
    loaded = await load().then((data) => ({ data }), ApiError.from);
  }

  $effect(() => {
    if (!session.needsLogin) untrack(() => (loaded === undefined || loaded instanceof ApiError) && void start());
  });
</script>

{#if loaded === undefined}
  <Card flush><Skeleton lines={8} /></Card>
{:else if loaded instanceof ApiError}
  <ErrorState error={loaded} retry={start} page />
{:else}
  {@render children(loaded.data)}
{/if}
