<!-- The frame around each page. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { t } from '../i18n';
  import Notice from '../ui/Notice.svelte';
  import CurrentPage from './CurrentPage.svelte';
  import { connection, follow } from './live.svelte';
  import { placeOf, sectionOf } from './pages';
  import { router } from './router.svelte';
  import { session } from './session.svelte';
  import Sidebar from './Sidebar.svelte';

  let main: HTMLElement;
  let shownPath = router.path;

  $effect(() => (session.needsLogin ? undefined : untrack(follow)));

  // A screen reader and the keyboard continue at the start of the new page, as after a load.
  $effect(() => {
    if (router.path === shownPath) return;
    shownPath = router.path;
    main.focus({ preventScroll: true });
    scrollTo(0, 0);
  });

  function skip(event: MouseEvent) {
    event.preventDefault();
    main.focus();
  }
</script>

<div class="shell">
  <a class="skip" href="#main" onclick={skip}>{t.nav.skip}</a>
  <Sidebar section={sectionOf(placeOf(router.path))} />
  <main id="main" tabindex="-1" aria-label={t.nav.content} bind:this={main}>
    <div class="stack">
      {#if connection.error}
        <div class="banner">
          <Notice tone="warn" alert title={t.error[connection.error.code]}>
            {t.app.oldData}
            {#if connection.error.code === 'unavailable'}<span lang="en">({connection.error.message})</span>{/if}
          </Notice>
        </div>
      {/if}
      {#if session.value.discovering && session.value.namespaces.length}<Notice icon="clock">{t.app.discoveringMore}</Notice>{/if}
      {#key router.path}<CurrentPage />{/key}
    </div>
  </main>
</div>

<style>
  .shell {
    display: grid;
    grid-template-columns: 224px minmax(0, 1fr);
    min-height: 100dvh;
  }
  main {
    padding: 28px 32px 48px;
  }
  .stack {
    container: main / inline-size;
    max-width: 1440px;
    margin: 0 auto;
  }
  .banner {
    position: sticky;
    top: 8px;
    z-index: 5;
  }
  .skip {
    position: fixed;
    top: 8px;
    left: 8px;
    z-index: 10;
    padding: 8px 14px;
    border-radius: var(--radius-small);
    background: var(--surface);
  }
  .skip:not(:focus) {
    translate: 0 -60px;
  }
  @media (width < 900px) {
    .shell {
      display: block;
    }
    main {
      padding: 20px 14px 40px;
    }
  }
</style>
