<!-- The editor of one document, once it has loaded. `source` is the stored document or a template. With `prepared`, it opens at the preview of that text. -->
<script lang="ts">
  import type { Schema } from '@sjsf/form';
  import { onMount, untrack } from 'svelte';
  import type { Document } from '../../api/types';
  import { fullName, isPolicy, isRoute, objectLink } from '../../app/links';
  import Button from '../../ui/Button.svelte';
  import Notice from '../../ui/Notice.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import Beside from '../controls/Beside.svelte';
  import Fields from '../controls/Fields.svelte';
  import Text from '../controls/Text.svelte';
  import { checkSpec } from '../form/schema';
  import SchemaForm from '../form/SchemaForm.svelte';
  import { Checker, is } from '../model/checks';
  import { isClusterScoped, objectOf } from '../model/objects';
  import type { Value } from '../model/value';
  import ManagedNotice from '../review/ManagedNotice.svelte';
  import Workflow from '../review/Workflow.svelte';
  import { Draft } from '../state/draft.svelte';
  import { type Plan, problemsOf } from '../state/plan';
  import { Saving } from '../state/saving.svelte';
  import { loadSurroundings, type Surroundings } from '../state/surroundings';
  import { t } from '../texts';
  import FormOrYaml from './FormOrYaml.svelte';
  import YamlEditor from './YamlEditor.svelte';

  interface Props {
    kind: string;
    namespace: string;
    source: Document | string;
    prepared?: string;
    /** A kind without a form has only the YAML editor. */
    form?: { schema: Schema; surroundings: Surroundings };
  }

  let { kind, namespace, source, prepared, form }: Props = $props();
  const NAMESPACE_PAUSE_MS = 250;
  const draft = untrack(() => new Draft('document', source));
  const stored = draft.base;
  const object = $derived(draft.base?.object ?? objectOf(kind, draft.value, namespace));
  const problems = $derived(problemsOf(draft, check));
  let editor = $state<YamlEditor | FormOrYaml>();
  let surroundings = $state.raw(untrack(() => form?.surroundings));

  const plan: Plan = {
    get input() {
      return draft.text;
    },
    get problems() {
      return problems;
    },
    changes: async () => draft.change(object),
  };
  const saving = new Saving(plan);
  saving.validateWhileTyping(() => (problems.length > 0 ? [] : draft.change(object)));

  onMount(() => {
    if (prepared === undefined) return;
    draft.text = prepared;
    void saving.preview();
  });

  // The form offers the objects of the namespace that the user has typed.
  $effect(() => {
    const wanted = object.namespace;
    if (!surroundings || wanted === surroundings.namespace || is.label(wanted) !== null) return;
    const timer = setTimeout(async () => {
      const loaded = await loadSurroundings(wanted);
      if (wanted === object.namespace) surroundings = loaded;
    }, NAMESPACE_PAUSE_MS);
    return () => clearTimeout(timer);
  });

  const list = $derived.by(() => {
    if (isPolicy(kind)) return { label: t.policies.title, href: '/policies' };
    if (kind === 'Tenant') return { label: t.tenant.tenants, href: '/tenants' };
    if (kind === 'ShardPool') return { label: t.document.shards, href: '/shards' };
    return isRoute(kind) ? { label: t.route.routes, href: '/routes' } : { label: t.document.gateways, href: '/gateways' };
  });
  /** The other kinds have no page besides their editor. */
  const hasPage = $derived(kind === 'Gateway' || isRoute(kind) || (kind === 'Tenant' && object.name !== 'default'));
  const page = $derived(draft.base && hasPage ? objectLink(draft.base.object) : undefined);

  function check(root: Value | undefined) {
    const own = new Checker(root);
    own.required(['metadata', 'name']);
    return [...own.findings, ...(form ? checkSpec(form.schema, root) : [])];
  }
</script>

<PageHeader
  title={stored ? t.document.edit(kind, stored.object.name) : t.document.new(kind)}
  description={stored?.file ?? undefined}
  crumbs={stored && page ? [list, { label: fullName(stored.object), href: page }] : [list]}
>
  {#snippet actions()}
    {#if stored && !stored.readOnly && saving.step === 'edit'}
      <Button variant="danger" icon="trash" onclick={() => saving.previewDeletion(() => draft.change(object, null))}>
        {t.document.delete}
      </Button>
    {/if}
  {/snippet}
</PageHeader>

<Workflow {saving} cancel={page ?? list.href} onreveal={(problem) => editor?.reveal(problem)}>
  <ManagedNotice document={draft.base} />
  {#if form && surroundings}
    <FormOrYaml bind:this={editor} {draft} ontype={(text) => (draft.text = text)}>
      <Beside {draft}><SchemaForm {draft} schema={form.schema} {surroundings} head={draft.base ? undefined : identity} /></Beside>
    </FormOrYaml>
  {:else}
    <YamlEditor bind:this={editor} {draft} ontype={(text) => (draft.text = text)} />
  {/if}

  {#snippet notes()}
    {#if draft.textAt(['metadata', 'annotations', 'shardway.dev/rollout']) === 'Direct' && !saving.deleting}<Notice tone="warn">
        {t.document.direct}
      </Notice>{/if}
  {/snippet}

  {#snippet next()}
    <div class="row">
      {#if draft.base}<Button onclick={() => saving.restart()}>{t.result.editAgain}</Button>{/if}
      <Button variant="primary" href={page ?? list.href}>{t.result.done}</Button>
    </div>
  {/snippet}
</Workflow>

{#snippet identity()}
  <Fields>
    <Text {draft} path={['metadata', 'name']} label={t.form.name(kind)} />
    {#if !isClusterScoped(kind)}<Text {draft} path={['metadata', 'namespace']} label={t.route.namespace} />{/if}
  </Fields>
{/snippet}
