<!-- Asks for a new login above the page, which keeps its state. -->
<script lang="ts">
  import { t } from '../i18n';
  import Button from '../ui/Button.svelte';
  import Dialog from '../ui/Dialog.svelte';
  import Notice from '../ui/Notice.svelte';
  import LoginForm from './LoginForm.svelte';
  import { session } from './session.svelte';

  // The user can close the dialog, for example to copy a draft.
  let open = $derived(session.needsLogin);

  // The user may have logged in in another tab.
  function check() {
    if (session.needsLogin && !document.hidden) void session.refresh();
  }
</script>

<svelte:window onfocus={check} />
<svelte:document onvisibilitychange={check} />

<Dialog bind:open title={t.login.expired}>
  <p class="muted">{t.login.expiredText}</p>
  <LoginForm keepPage />
</Dialog>

{#if session.needsLogin && !open}
  <aside aria-label={t.login.expired}>
    <Notice tone="warn" title={t.login.expired}>
      {#snippet actions()}<Button small onclick={() => (open = true)}>{t.login.logIn}</Button>{/snippet}
    </Notice>
  </aside>
{/if}

<style>
  aside {
    position: fixed;
    top: 14px;
    right: 14px;
    z-index: 10;
  }
</style>
