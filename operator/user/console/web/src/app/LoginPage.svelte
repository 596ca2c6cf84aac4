<script lang="ts">
  import { t } from '../i18n';
  import Notice from '../ui/Notice.svelte';
  import Brand from './Brand.svelte';
  import LoginForm from './LoginForm.svelte';
  import Preferences from './Preferences.svelte';
  import { router } from './router.svelte';

  // The parameter only selects a text: a link must not be able to put words on this page.
  const failure = $derived(Object.entries(t.loginErrors).find(([code]) => code === router.param('loginError'))?.[1]);

  $effect(() => {
    document.title = `${t.login.logIn} · Shardway`;
  });
</script>

<main>
  <Brand />
  <div class="box stack">
    <div class="stack tight">
      <h1>{t.login.title}</h1>
      <p class="muted">{t.login.text}</p>
    </div>
    {#if failure}<Notice tone="bad" alert>{failure}</Notice>{/if}
    <LoginForm />
  </div>
  <Preferences />
</main>

<style>
  main {
    display: flex;
    flex-direction: column;
    align-items: center;
    justify-content: center;
    gap: 24px;
    min-height: 100dvh;
    padding: 24px 14px 10vh;
  }
  .box {
    width: min(100%, 420px);
    padding: 28px;
    border: 1px solid var(--border);
    border-radius: 14px;
    background: var(--surface);
    box-shadow: var(--shadow);
  }
</style>
