<!-- Chooses between the login and the console. -->
<script lang="ts">
  import { language } from '../i18n';
  import ErrorState from '../ui/ErrorState.svelte';
  import Skeleton from '../ui/Skeleton.svelte';
  import LoginAgain from './LoginAgain.svelte';
  import LoginPage from './LoginPage.svelte';
  import { session } from './session.svelte';
  import Shell from './Shell.svelte';
  import { theme } from './theme.svelte';

  const RETRY_MS = 3000;

  $effect.pre(() => {
    document.documentElement.lang = language.tag;
    document.documentElement.dataset.theme = theme.current;
  });

  $effect(() => {
    if (session.current || session.needsLogin || !session.error) return;
    const timer = setTimeout(() => session.refresh(), RETRY_MS);
    return () => clearTimeout(timer);
  });
</script>

{#if session.current}
  <!-- After a login as another user, nothing of the first user stays. -->
  {#key session.current.user}<Shell />{/key}
  <LoginAgain />
{:else if session.needsLogin}
  <LoginPage />
{:else}
  <main>
    {#if session.error}<ErrorState page error={session.error} retry={() => session.refresh()} />{:else}<Skeleton lines={1} />{/if}
  </main>
{/if}
