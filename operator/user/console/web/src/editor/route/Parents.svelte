<!-- The Gateways and listeners to which a route attaches. -->
<script lang="ts">
  import { withQuery } from '../../api/client';
  import type { ObjectRef } from '../../api/types';
  import { fullName } from '../../app/links';
  import Button from '../../ui/Button.svelte';
  import Notice from '../../ui/Notice.svelte';
  import Choice from '../controls/Choice.svelte';
  import Fields from '../controls/Fields.svelte';
  import Group from '../controls/Group.svelte';
  import Select from '../controls/Select.svelte';
  import Text from '../controls/Text.svelte';
  import { set } from '../model/document';
  import { PARENTS, type Port } from '../model/https';
  import { parentOf, sameObject } from '../model/objects';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';

  let { route }: { route: Route } = $props();
  const { draft, https } = $derived(route);
  const { namespace, choices, failure } = $derived(route.surroundings);
  const references = $derived(draft.listAt(PARENTS));

  const nameOf = (parent: ObjectRef) => (parent.namespace === route.object.namespace ? parent.name : fullName(parent));
  const describe = ({ name, protocol, port, hostname }: Port) => `${name} (${[protocol, port, hostname].filter(Boolean).join(' ')})`;

  function listenersOf(parent: ObjectRef): Port[] {
    const choice = choices.gateways.find(({ object }) => sameObject(object, parent));
    const all = https.gateway && sameObject(https.gateway.object, parent) ? https.listeners : (choice?.listeners ?? []);
    return all.filter(({ name, protocol }) => protocol.startsWith('HTTP') && !name.includes('/'));
  }

  function choose(index: number, typed: string) {
    const [, own, name = typed] = /^([^/]+)\/(.*)$/.exec(typed) ?? [];
    draft.revise([...PARENTS, index, 'name'], (before) => {
      const text = set(index === 0 ? https.release(before) : before, [...PARENTS, index, 'name'], name);
      return set(set(text, [...PARENTS, index, 'namespace'], own), [...PARENTS, index, 'sectionName'], undefined);
    });
  }
</script>

{#if choices.gateways.length === 0 && !failure && !route.gateway}
  <Notice title={t.address.noGateway(namespace)}>
    {t.address.noGatewayText}
    {#snippet actions()}
      {#if route.may('Gateway')}<Button small href={withQuery('/new/Gateway', { namespace })}>{t.address.createGateway}</Button>{/if}
    {/snippet}
  </Notice>
{/if}
<Group label={t.address.parents} hideLabel adders={[{ label: t.address.addParent, action: () => draft.append(PARENTS, { name: '' }) }]}>
  {#each references as reference, index (index)}
    {const parent = $derived(parentOf(reference, route.object.namespace))}
    {const path = $derived([...PARENTS, index])}
    {const section = $derived([...path, 'sectionName'])}
    {const listeners = $derived(listenersOf(parent))}
    {const label = $derived(parent.kind === 'Gateway' ? t.address.gateway : parent.kind)}
    <Fields remove={references.length > 1 && { label: t.controls.remove(`${label} ${index + 1}`), action: () => draft.remove(path) }}>
      <Choice
        key={draft.key([...path, 'name'])}
        {label}
        value={draft.has([...path, 'namespace']) ? fullName(parent) : parent.name}
        options={parent.kind === 'Gateway' ? choices.gateways.map(({ object }) => nameOf(object)) : []}
        onchoose={(name) => choose(index, name)}
      />
      {#if listeners.length > 0}
        <Select
          key={draft.key(section)}
          label={t.address.listener}
          value={draft.textAt(section)}
          options={[['', t.address.allListeners], ...listeners.map((listener): [string, string] => [listener.name, describe(listener)])]}
          onselect={(name) => draft.set(section, name || undefined)}
        />
      {:else}
        <Text {draft} path={section} label={t.address.listener} placeholder={t.address.allListeners} optional />
      {/if}
    </Fields>
  {/each}
</Group>
