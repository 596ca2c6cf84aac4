<!-- The navigation, the user and the preferences. In a narrow window it is a bar with a menu. -->
<script lang="ts">
  import { api, ApiError } from '../api/client';
  import { t } from '../i18n';
  import { count } from '../i18n/format';
  import Button from '../ui/Button.svelte';
  import Icon from '../ui/Icon.svelte';
  import type { IconName } from '../ui/icons';
  import Brand from './Brand.svelte';
  import { live } from './live.svelte';
  import { sectionLink } from './namespace.svelte';
  import type { Section } from './pages';
  import Preferences from './Preferences.svelte';
  import { router } from './router.svelte';
  import { session } from './session.svelte';

  let { section }: { section: Section | undefined } = $props();

  // A member reaches the page of a tenant from the overview.
  const current = $derived(section === 'tenants' && !session.value.admin ? 'overview' : section);
  const problems = live(() => api.incidents({ failing: true, limit: 1 }));
  let menuOpen = $state(false);
  let logoutError = $state<ApiError>();

  $effect(() => {
    void router.path;
    menuOpen = false;
  });

  const logOut = () => session.logOut().catch((error) => (logoutError = ApiError.from(error)));
</script>

{#snippet entry(name: Section, icon: IconName, total = 0)}
  <li>
    <a href={sectionLink(name)} aria-current={name === current ? 'page' : undefined}>
      <Icon name={icon} size={17} />{t.nav[name]}
      {#if total}<span class="count">{count(total)}</span>{/if}
    </a>
  </li>
{/snippet}

<header>
  <div class="sticky">
    <div class="bar">
      <a class="brand" href={sectionLink('overview')}><Brand /></a>
      <span class="toggle">
        <Button
          variant="ghost"
          icon="menu"
          label={t.nav.menu}
          aria-expanded={menuOpen}
          aria-controls="menu"
          onclick={() => (menuOpen = !menuOpen)}
        />
      </span>
    </div>
    <div id="menu" class={{ menuOpen }}>
      <nav aria-label={t.nav.label}>
        <ul class="plain">
          {@render entry('overview', 'home')}
          {@render entry('search', 'search')}
          {@render entry('gateways', 'gateway')}
          {@render entry('routes', 'route')}
          {@render entry('policies', 'shield')}
          {@render entry('services', 'service')}
          {@render entry('certificates', 'lock')}
        </ul>
        <p id="operations" class="group">{t.nav.operations}</p>
        <ul class="plain" aria-labelledby="operations">
          {@render entry('problems', 'alert', problems.data?.total)}
          {@render entry('explain', 'explain')}
          {@render entry('changes', 'clock')}
          {@render entry('rollouts', 'split')}
          {@render entry('migration', 'arrowRight')}
        </ul>
        {#if session.value.admin}
          <p id="platform" class="group">{t.nav.platform}</p>
          <ul class="plain" aria-labelledby="platform">
            {@render entry('tenants', 'tenants')}
            {@render entry('shards', 'shards')}
          </ul>
        {/if}
      </nav>
      <div class="foot">
        <div class="user">
          <div>
            <strong class="truncate" title={session.value.user}>
              {session.value.user?.replace(/^system:serviceaccount:/, '') ?? t.app.folder}
            </strong>
            <span class="truncate muted" title={session.value.source}>
              {session.value.mode === 'folder' ? session.value.source.split('/').findLast(Boolean) : session.value.source}
            </span>
          </div>
          {#if session.value.mode === 'login'}<Button variant="ghost" small icon="logout" label={t.login.logOut} onclick={logOut} />{/if}
        </div>
        {#if logoutError}<p class="bad" role="alert">{t.error[logoutError.code]}</p>{/if}
        <Preferences />
        <span class="muted">{t.app.version(session.value.version)}</span>
      </div>
    </div>
  </div>
</header>

<style>
  header {
    border-right: 1px solid var(--border);
    background: var(--surface);
  }
  .sticky {
    position: sticky;
    top: 0;
    display: flex;
    flex-direction: column;
    height: 100dvh;
    overflow-y: auto;
  }
  .bar {
    display: flex;
    align-items: center;
    justify-content: space-between;
    padding: 22px 20px 18px;
  }
  a:hover {
    text-decoration: none;
  }
  .toggle {
    display: none;
  }
  #menu {
    display: flex;
    flex: 1;
    flex-direction: column;
    justify-content: space-between;
  }
  nav {
    padding: 0 12px 12px;
  }
  nav a {
    display: flex;
    align-items: center;
    gap: 10px;
    margin-top: 2px;
    padding: 5px 10px;
    border-radius: var(--radius-small);
    color: var(--muted);
    font-weight: 550;
  }
  nav a:hover {
    background: var(--surface-2);
    color: var(--text);
  }
  nav a[aria-current] {
    background: var(--accent-soft);
    color: var(--accent);
  }
  .count {
    margin-left: auto;
    padding: 0 7px;
    border-radius: 99px;
    background: var(--warn-soft);
    color: var(--warn);
    font-size: 0.75rem;
  }
  .group {
    padding: 14px 10px 2px;
    color: var(--muted);
    font-size: 0.75rem;
  }
  .foot {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 10px;
    padding: 14px 16px;
    border-top: 1px solid var(--border);
    font-size: 0.75rem;
  }
  .user {
    display: flex;
    align-items: center;
    gap: 4px;
  }
  .user div {
    flex: 1;
    min-width: 0;
  }
  @media (width < 900px) {
    header {
      border-right: 0;
      border-bottom: 1px solid var(--border);
    }
    .sticky {
      height: auto;
    }
    .bar {
      padding: 8px 14px;
    }
    .toggle {
      display: flex;
    }
    #menu:not(.menuOpen) {
      display: none;
    }
  }
</style>
