<!-- The switches for the theme and the language. -->
<script lang="ts">
  import { language, t } from '../i18n';
  import Icon from '../ui/Icon.svelte';
  import { theme, THEMES } from './theme.svelte';

  const ICONS = { system: 'monitor', light: 'sun', dark: 'moon' } as const;
</script>

<div class="row">
  <div role="group" aria-label={t.app.theme}>
    {#each THEMES as name (name)}
      <button
        aria-pressed={theme.current === name}
        aria-label={t.themes[name]}
        title={t.themes[name]}
        onclick={() => (theme.current = name)}
      >
        <Icon name={ICONS[name]} size={15} />
      </button>
    {/each}
  </div>
  <div role="group" aria-label={t.app.language}>
    <button lang="en" aria-pressed={language.current === 'en'} onclick={() => (language.current = 'en')}>EN</button>
    <button lang="zh-CN" aria-pressed={language.current === 'zh'} onclick={() => (language.current = 'zh')}>中文</button>
  </div>
</div>

<style>
  [role='group'] {
    display: flex;
    padding: 2px;
    border-radius: var(--radius-small);
    background: var(--surface-2);
  }
  button {
    display: grid;
    place-items: center;
    min-width: 30px;
    height: 26px;
    padding: 0 7px;
    border: 1px solid transparent;
    border-radius: 5px;
    background: none;
    color: var(--muted);
    font-size: 0.75rem;
    font-weight: 550;
    cursor: pointer;
  }
  [aria-pressed='true'] {
    border-color: var(--border-strong);
    background: var(--surface);
    color: var(--text);
  }
</style>
