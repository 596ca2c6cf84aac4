<!-- Who has a role in the namespaces of a tenant, and the command that adds someone. -->
<script lang="ts">
  import { api, ApiError } from '../../api/client';
  import { session } from '../../app/session.svelte';
  import { t } from '../../i18n';
  import { list } from '../../i18n/format';
  import Button from '../../ui/Button.svelte';
  import Card from '../../ui/Card.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import Dialog from '../../ui/Dialog.svelte';
  import ErrorState from '../../ui/ErrorState.svelte';
  import Field from '../../ui/Field.svelte';
  import Skeleton from '../../ui/Skeleton.svelte';
  import { type Access, accessCommands } from './access';

  let { id, namespaces }: { id: string; namespaces: string[] } = $props();

  const ROLES = ['shardway-tenant-developer', 'shardway-tenant-operator'] as const;
  const hasCluster = $derived(session.value.mode !== 'folder');
  const kinds: Record<string, string> = $derived(t.members.kinds);
  let open = $state(false);
  const access = $state<Access>({ kind: 'group', name: '', role: ROLES[0] });
  const commands = $derived(accessCommands({ ...access, name: access.name.trim() || 'NAME' }, namespaces));

  // It does not follow the server, because each load asks the API server about each namespace.
  let members = $derived(hasCluster ? api.members(id) : undefined);
  const reload = () => (members = api.members(id));
</script>

{#snippet add()}<Button small icon="plus" onclick={() => (open = true)}>{t.members.add}</Button>{/snippet}

<Card title={t.members.title} actions={hasCluster && namespaces.length ? add : undefined} flush>
  {#if !members}
    <p class="note small muted">{t.members.folder}</p>
  {:else}
    {#await members}
      <Skeleton lines={2} />
    {:then { items, forbidden, isIncomplete }}
      {#if items.length}
        <table class="table" aria-label={t.members.title}>
          <thead>
            <tr><th>{t.members.name}</th><th>{t.members.role}</th><th class="namespace">{t.list.namespace}</th></tr>
          </thead>
          <tbody>
            {#each items as { kind, name, role, namespace }, index (index)}
              <tr>
                <th scope="row">
                  <div class="name wrap">{name}</div>
                  <span class="small muted">{kinds[kind] ?? kind}</span>
                </th>
                <td class="wrap" data-label={t.members.role}>{role}</td>
                <td class="wrap" data-label={t.list.namespace}>{namespace}</td>
              </tr>
            {/each}
          </tbody>
        </table>
      {:else if !forbidden.length}
        <p class="note small muted">{t.members.none}</p>
      {/if}
      {#if forbidden.length}<p class="note small muted wrap">{t.members.forbidden(list(forbidden))}</p>{/if}
      {#if isIncomplete}<p class="note small muted">{t.members.incomplete}</p>{/if}
    {:catch error}
      <ErrorState error={ApiError.from(error)} retry={reload} />
    {/await}
  {/if}
</Card>

<Dialog bind:open title={t.members.add} onclose={reload}>
  <Field label={t.members.kind}>
    {#snippet children(control)}
      <select {...control} bind:value={access.kind}>
        <option value="group">{t.members.kinds.Group}</option>
        <option value="user">{t.members.kinds.User}</option>
      </select>
    {/snippet}
  </Field>
  <Field label={t.members.name} hint={t.members.nameHint}>
    {#snippet children(control)}<input {...control} spellcheck="false" bind:value={access.name} />{/snippet}
  </Field>
  <Field label={t.members.role} hint={t.members.roleHint}>
    {#snippet children(control)}
      <select {...control} bind:value={access.role}>
        {#each ROLES as role (role)}<option value={role}>{t.members.roles[role]}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <p>{t.members.run}</p>
  <pre>{commands}</pre>
  {#snippet actions()}<CopyButton variant="primary" text={commands} label={t.members.copy} />{/snippet}
</Dialog>

<style>
  .note {
    padding: 12px 18px;
  }
  .namespace {
    width: 24%;
  }
</style>
