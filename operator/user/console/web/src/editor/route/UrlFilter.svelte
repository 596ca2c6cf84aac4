<!-- A URLRewrite, or with `redirect` a RequestRedirect. -->
<script lang="ts">
  import Fields from '../controls/Fields.svelte';
  import Select from '../controls/Select.svelte';
  import Text from '../controls/Text.svelte';
  import type { Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import { t } from '../texts';

  let { draft, path, redirect }: { draft: Draft; path: Path; redirect: boolean } = $props();
  const FIELDS: Record<string, string> = { ReplacePrefixMatch: 'replacePrefixMatch', ReplaceFullPath: 'replaceFullPath' };
  const field = $derived(FIELDS[draft.textAt([...path, 'path', 'type'])]);

  function selectType(type: string) {
    const value = field ? draft.textAt([...path, 'path', field]) : '/';
    const next = FIELDS[type];
    draft.set([...path, 'path'], next && { type, [next]: value });
  }
</script>

<Fields widths={redirect ? 'mls' : ''}>
  {#if redirect}
    <Select
      key={draft.key([...path, 'scheme'])}
      label={t.filters.scheme}
      value={draft.textAt([...path, 'scheme'])}
      options={[
        ['', t.filters.unchanged],
        ['https', 'https'],
        ['http', 'http'],
      ]}
      onselect={(scheme) => draft.set([...path, 'scheme'], scheme || undefined)}
    />
  {/if}
  <Text {draft} path={[...path, 'hostname']} label={t.filters.host} placeholder={t.filters.unchanged} optional />
  {#if redirect}<Text {draft} path={[...path, 'port']} label={t.backends.port} numeric optional />{/if}
</Fields>
<Fields>
  <Select
    key={draft.key([...path, 'path', 'type'])}
    label={t.match.path}
    value={draft.textAt([...path, 'path', 'type'])}
    options={[['', t.filters.unchanged], ...Object.entries(t.filters.pathTypes)]}
    onselect={selectType}
  />
  {#if field}<Text {draft} path={[...path, 'path', field]} label={t.filters.replacement} />{/if}
  {#if redirect}
    <Select
      key={draft.key([...path, 'statusCode'])}
      label={t.filters.status}
      value={draft.textAt([...path, 'statusCode']) || '302'}
      options={Object.entries(t.filters.statuses)}
      onselect={(status) => draft.set([...path, 'statusCode'], Number(status))}
    />
  {/if}
</Fields>
