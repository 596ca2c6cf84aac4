<!-- The ways to log in. With `keepPage`, the issuer opens in another tab, so that this one keeps its drafts. -->
<script lang="ts">
  import { api, ApiError, withQuery } from '../api/client';
  import { t } from '../i18n';
  import Button from '../ui/Button.svelte';
  import CopyButton from '../ui/CopyButton.svelte';
  import ErrorState from '../ui/ErrorState.svelte';
  import Field from '../ui/Field.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import { router } from './router.svelte';
  import { session } from './session.svelte';

  let { keepPage = false }: { keepPage?: boolean } = $props();

  const COMMAND = 'kubectl create token NAME -n NAMESPACE';
  let options = $state(api.loginOptions());
  let token = $state('');
  let busy = $state(false);
  let error = $state<{ text: string; lang?: string }>();

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const pasted = token.trim().replace(/^Bearer\s+/i, '');
    if (!pasted) return void (error = { text: t.login.tokenMissing });
    [busy, error] = [true, undefined];
    try {
      await api.login(pasted);
      router.set({ loginError: '' });
      await session.refresh();
      // A browser drops the cookie on a connection without TLS.
      if (session.error?.code === 'unauthenticated') error = { text: t.login.noCookie };
      else if (session.error) throw session.error;
    } catch (failure) {
      error = { text: ApiError.from(failure).message, lang: 'en' };
    }
    busy = false;
  }
</script>

{#await options}
  <Skeleton lines={3} />
{:then { oidc, token: acceptsToken }}
  {#if oidc}
    <Button
      variant="primary"
      icon="lock"
      newTab={keepPage}
      href={withQuery('/oauth2/start', { next: keepPage ? '/' : router.with({ loginError: '' }) })}
    >
      {t.login.oidc}
    </Button>
  {/if}
  {#if oidc && acceptsToken}<p class="or small muted">{t.login.or}</p>{/if}
  {#if acceptsToken}
    <form class="stack" onsubmit={submit}>
      <Field label={t.login.token} error={error?.text} errorLang={error?.lang}>
        {#snippet children(control)}<input {...control} type="password" autocomplete="off" bind:value={token} />{/snippet}
      </Field>
      <Button type="submit" variant={oidc ? 'secondary' : 'primary'} {busy}>{t.login.logIn}</Button>
    </form>
    <div class="stack tight">
      <p class="small muted">{t.login.tokenHint}</p>
      <div class="command"><code>{COMMAND}</code><CopyButton text={COMMAND} iconOnly /></div>
    </div>
  {:else if !oidc}
    <p>{t.login.noMethod}</p>
  {/if}
{:catch failure}
  <ErrorState error={ApiError.from(failure)} retry={() => (options = api.loginOptions())} />
{/await}

<style>
  .or {
    display: flex;
    align-items: center;
    gap: 12px;
  }
  .or::before,
  .or::after {
    content: '';
    flex: 1;
    border-top: 1px solid var(--border);
  }
  .command {
    display: flex;
    align-items: center;
    justify-content: space-between;
    padding: 4px 4px 4px 10px;
    border-radius: var(--radius-small);
    background: var(--surface-2);
  }
  code {
    font-size: 0.75rem;
  }
</style>
