<!-- The filters of a rule. A type that the form does not have stays in the document, and leads to its YAML. -->
<script lang="ts" module>
  import { t } from '../texts';

  export function filterTitle(type: string): string {
    return Object.entries(t.filters.types).find(([known]) => known === type)?.[1] ?? type;
  }
</script>

<script lang="ts">
  import Button from '../../ui/Button.svelte';
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import ProblemAt from '../controls/ProblemAt.svelte';
  import { insert, remove } from '../model/document';
  import { backendsOf, RULES } from '../model/rules';
  import { type Path, textAt, type Value } from '../model/value';
  import type { Route } from '../state/route.svelte';
  import BackendFields from './BackendFields.svelte';
  import HeaderFilter from './HeaderFilter.svelte';
  import UrlFilter from './UrlFilter.svelte';

  let { route, rule, onyaml }: { route: Route; rule: number; onyaml: (path: Path) => void } = $props();
  const { draft } = $derived(route);
  const path = $derived([...RULES, rule, 'filters']);
  const types = $derived(draft.listAt(path).map((filter) => textAt(filter, ['type'])));

  const NEW: Record<string, [field: string, value: Value]> = {
    RequestHeaderModifier: ['requestHeaderModifier', { set: [{ name: '', value: '' }] }],
    ResponseHeaderModifier: ['responseHeaderModifier', { set: [{ name: '', value: '' }] }],
    URLRewrite: ['urlRewrite', {}],
    RequestRedirect: ['requestRedirect', { statusCode: 302 }],
    RequestMirror: ['requestMirror', { backendRef: { name: '', port: 80 } }],
  };

  /** A rule can have several mirrors, one of each other type, and either a rewrite or a redirect. */
  function mayAdd(type: string): boolean {
    const exclusive = ['URLRewrite', 'RequestRedirect'];
    return type === 'RequestMirror' || !types.some((other) => other === type || (exclusive.includes(other) && exclusive.includes(type)));
  }

  const adders = $derived(
    Object.entries(NEW).map(([type, [field, value]]) => {
      // A redirect answers itself, and the API server refuses it beside backends.
      const prepare = (text: string) => (type === 'RequestRedirect' ? remove(text, backendsOf(rule)) : text);
      const action = () => draft.edit(path, (text) => prepare(insert(text, path, { type, [field]: value })));
      return mayAdd(type) && { label: filterTitle(type), action };
    }),
  );

  function removeFilter(event: MouseEvent, index: number) {
    const group = (event.currentTarget as HTMLElement).closest<HTMLElement>('[tabindex="-1"]');
    draft.remove([...path, index], path.length - 1);
    group?.focus({ preventScroll: true });
  }
</script>

<Group label={t.filters.title} {adders}>
  {#each types as type, index (index)}
    {const own = $derived([...path, index, NEW[type]?.[0] ?? ''])}
    <div class="filter stack tight" role="group" aria-label={filterTitle(type)}>
      <div class="row">
        <strong class="wrap">{filterTitle(type)}</strong>
        <Button
          variant="ghost"
          small
          icon="trash"
          label={t.controls.remove(filterTitle(type))}
          onclick={(event) => removeFilter(event, index)}
        />
      </div>
      <ProblemAt key={draft.key([...path, index])} label={filterTitle(type)} />
      {#if type === 'RequestHeaderModifier' || type === 'ResponseHeaderModifier'}
        <HeaderFilter {draft} path={own} />
      {:else if type === 'URLRewrite' || type === 'RequestRedirect'}
        <UrlFilter {draft} path={own} redirect={type === 'RequestRedirect'} />
      {:else if type === 'RequestMirror'}
        <Fields widths="ls"><BackendFields {route} path={[...own, 'backendRef']} label={t.filters.mirrorTo} /></Fields>
        <p class="small muted">{t.filters.mirrorText}</p>
      {:else}
        <div class="row small muted">
          {t.filters.kept}
          <Button small icon="code" onclick={() => onyaml([...path, index])}>{t.rules.editYaml}</Button>
        </div>
      {/if}
    </div>
  {/each}
</Group>

<style>
  .filter {
    margin-top: 2px;
    padding: 6px 12px 12px;
    border: 1px solid var(--border);
    border-radius: var(--radius-small);
    background: var(--bg);
  }
  .row {
    justify-content: space-between;
  }
</style>
