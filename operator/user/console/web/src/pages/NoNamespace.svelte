<!-- For a user of whom the console knows no namespace. It can ask only about those that have Gateways or routes, so the user can name another. -->
<script lang="ts">
  import { session } from '../app/session.svelte';
  import { t } from '../i18n';
  import Button from '../ui/Button.svelte';
  import EmptyState from '../ui/EmptyState.svelte';
  import Field from '../ui/Field.svelte';

  let namespace = $state('');
  let busy = $state(false);
  let error = $state<string>();

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const name = namespace.trim();
    if (!/^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/.test(name)) return void (error = t.noNamespace.invalid);
    [busy, error] = [true, undefined];
    await session.refresh(name);
    [busy, error] = [false, session.error ? t.error[session.error.code] : t.noNamespace.refused(name)];
  }
</script>

<EmptyState
  page
  tone="info"
  icon={session.value.discovering ? 'clock' : 'tenants'}
  title={session.value.discovering ? t.noNamespace.discovering : t.noNamespace.title}
  text={session.value.discovering ? t.noNamespace.discoveringText : t.noNamespace.text}
>
  <form class="stack tight" onsubmit={submit}>
    <Field label={t.list.namespace} {error}>
      {#snippet children(control)}<input {...control} autocapitalize="off" spellcheck="false" bind:value={namespace} />{/snippet}
    </Field>
    <Button type="submit" variant="primary" {busy}>{t.noNamespace.open}</Button>
  </form>
</EmptyState>

<style>
  form {
    width: 300px;
    text-align: start;
  }
</style>
