<!-- The editor of one HTTPRoute, once its documents have loaded. -->
<script lang="ts">
  import { tick, untrack } from 'svelte';
  import { fullName, objectLink } from '../../app/links';
  import { router } from '../../app/router.svelte';
  import HealthNotice from '../../parts/HealthNotice.svelte';
  import Button from '../../ui/Button.svelte';
  import Notice from '../../ui/Notice.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import { is } from '../model/checks';
  import { mainRule } from '../model/rules';
  import { sampleFor } from '../model/sample';
  import type { Path } from '../model/value';
  import ManagedNotice from '../review/ManagedNotice.svelte';
  import SampleRequest from '../review/SampleRequest.svelte';
  import Workflow from '../review/Workflow.svelte';
  import type { Problem } from '../state/plan';
  import { Route } from '../state/route.svelte';
  import { Saving } from '../state/saving.svelte';
  import type { StoredRoute, Surroundings } from '../state/surroundings';
  import { t } from '../texts';
  import FormOrYaml from '../yaml/FormOrYaml.svelte';
  import Experiment from './Experiment.svelte';
  import RouteForm from './RouteForm.svelte';
  import TryIt from './TryIt.svelte';

  let { surroundings, stored }: { surroundings: Surroundings; stored: StoredRoute | null } = $props();
  const NAMESPACE_PAUSE_MS = 250;
  const route = untrack(() => new Route(surroundings, stored, router.param('gateway')));
  const { draft, https, policies } = route;
  const saving = new Saving(route);
  let editor = $state<FormOrYaml>();

  const tab = $derived(router.param('tab') === 'yaml' ? 'yaml' : 'form');
  const action = $derived(
    (['canary', 'ab'] as const).find((name) => stored && mainRule(draft.baseValue) >= 0 && name === router.param('action')),
  );
  const home = $derived((stored && objectLink(stored.document.object)) ?? '/routes');
  const title = $derived(stored ? t.route.title[action ?? 'edit'](stored.document.object.name) : t.route.title.new);
  const crumbs = $derived([{ label: t.route.routes, href: '/routes' }, ...(stored ? [{ label: fullName(route.object), href: home }] : [])]);
  // The state belongs to the version that the editor opened, not to one that a save or a conflict has brought.
  const health = $derived(stored && draft.base === stored.document ? stored.health : null);
  const request = $derived(sampleFor(draft.value, draft.baseValue, https.used));

  saving.validateWhileTyping(() => (route.hasMistakes ? [] : draft.change(route.object)));

  // The short form starts from the stored version, so it would undo what the user has taken from another author after a conflict.
  $effect(() => {
    if (saving.step === 'edit' && draft.base !== (stored?.document ?? null)) untrack(() => router.set({ action: null }));
  });

  $effect(() => {
    const { namespace } = route.object;
    if (namespace === route.surroundings.namespace || is.label(namespace) !== null) return;
    const timer = setTimeout(() => route.enterNamespace(tab === 'form'), NAMESPACE_PAUSE_MS);
    return () => clearTimeout(timer);
  });

  async function showYaml(target: Problem | Path) {
    router.set({ tab: 'yaml', action: null });
    await tick();
    await editor?.reveal(target);
  }

  async function reveal(problem: Problem) {
    const isOfRoute = problem.key.startsWith(draft.key([]));
    if (action || (tab === 'yaml' && !isOfRoute)) {
      router.set({ tab: null, action: null });
      await tick();
      if (saving.problems.focus(problem)) return;
    }
    if (isOfRoute) await showYaml(problem);
  }
</script>

<PageHeader {title} {crumbs} description={stored || saving.step !== 'edit' ? undefined : t.route.intro}>
  {#snippet actions()}
    {#if action && saving.step === 'edit'}
      <Button icon="edit" onclick={() => router.set({ action: null })}>{t.route.fullForm}</Button>
    {:else if stored && !draft.base?.readOnly && saving.step === 'edit'}
      <Button variant="danger" icon="trash" onclick={() => saving.previewDeletion(() => route.deletion())}>{t.route.delete}</Button>
    {/if}
  {/snippet}
</PageHeader>

<Workflow {saving} cancel={home} onreveal={reveal}>
  {#if health?.state === 'degraded' || health?.state === 'failed'}<HealthNotice {health} />{/if}
  <ManagedNotice document={draft.base} />
  {#if !draft.base && !route.may('HTTPRoute')}<Notice icon="lock" title={t.rights.create('HTTPRoute')}>{t.patch.ahead}</Notice>{/if}
  {#if route.surroundings.failure}
    <Notice tone="warn" title={t.route.noChoices}><span lang="en">{route.surroundings.failure.message}</span></Notice>
  {/if}
  {#if action}
    {#key action}<Experiment {route} {action} />{/key}
  {:else}
    <FormOrYaml bind:this={editor} {draft} ontype={(text) => route.typed(text)} note={t.route.yamlNote}>
      <RouteForm {route} onyaml={showYaml} />
    </FormOrYaml>
  {/if}

  {#snippet notes()}
    {#if saving.deleting}
      {#if policies.failure}<Notice tone="warn">{t.route.unknownPoliciesStay}</Notice>{/if}
      {#if policies.loginField}<Notice>{t.route.secretStays}</Notice>{/if}
      {#each policies.shared as policy (policy.kind + policy.name)}<Notice>
          {t.route.sharedStays(`${policy.kind} ${policy.name}`)}
        </Notice>{/each}
    {:else if policies.loginField && https.plain}
      <Notice tone="warn">{t.login.plain}</Notice>
    {/if}
  {/snippet}

  {#snippet sample()}
    {#if route.gateway}<SampleRequest
        initial={request}
        gateway={fullName(route.gateway)}
        edits={saving.changes.map(({ edit }) => edit)}
      />{/if}
  {/snippet}

  {#snippet next()}
    {#if saving.deleting}
      <Button variant="primary" href="/routes">{t.route.allRoutes}</Button>
    {:else}
      <TryIt {route} />
    {/if}
  {/snippet}
</Workflow>
