<!-- The page that creates an HTTPRoute, or with `name` edits one. -->
<script lang="ts">
  import Loading from './Loading.svelte';
  import RouteWorkspace from './route/RouteWorkspace.svelte';
  import { firstNamespace, loadRoute, loadSurroundings } from './state/surroundings';

  let { namespace, name }: { namespace?: string; name?: string } = $props();

  async function load() {
    const own = namespace || (await firstNamespace());
    return Promise.all([loadSurroundings(own), name ? loadRoute({ kind: 'HTTPRoute', namespace: own, name }) : null]);
  }
</script>

<Loading {load}>
  {#snippet children([surroundings, stored])}<RouteWorkspace {surroundings} {stored} />{/snippet}
</Loading>
