<!-- A button, or with `href` a link that looks like one. Without children it shows only its icon, and needs `label`. -->
<script lang="ts">
  import type { HTMLButtonAttributes } from 'svelte/elements';
  import Icon from './Icon.svelte';
  import type { IconName } from './icons';

  interface Props extends HTMLButtonAttributes {
    variant?: 'primary' | 'secondary' | 'ghost' | 'danger';
    small?: boolean;
    icon?: IconName;
    label?: string;
    /** Ignores clicks, but keeps the focus, which a disabled button would lose. */
    busy?: boolean;
    href?: string;
    newTab?: boolean;
  }

  let { variant = 'secondary', small, icon, label, busy, href, newTab, children, onclick, ...rest }: Props = $props();
  const classes = $derived(['button', variant, { small, square: !children }]);
</script>

{#snippet content()}
  {#if busy}<span class="spinner"></span>{:else if icon}<Icon name={icon} />{/if}
  {@render children?.()}
{/snippet}

{#if href}
  <a class={classes} {href} aria-label={label} title={label} target={newTab ? '_blank' : undefined} rel="noopener noreferrer">
    {@render content()}
  </a>
{:else}
  <button
    type="button"
    aria-label={label}
    title={label}
    aria-disabled={busy || undefined}
    {...rest}
    class={[classes, rest.class]}
    onclick={(event) => (busy ? event.preventDefault() : onclick?.(event))}
  >
    {@render content()}
  </button>
{/if}

<style>
  .button {
    display: inline-flex;
    flex: none;
    align-items: center;
    justify-content: center;
    gap: 6px;
    max-width: 100%;
    min-height: 36px;
    padding: 0 13px;
    border: 1px solid transparent;
    border-radius: var(--radius-small);
    background: none;
    color: var(--text);
    font-weight: 550;
    text-decoration: none;
    cursor: pointer;
  }
  .small {
    min-height: 28px;
    padding: 0 9px;
  }
  .square {
    width: 36px;
    padding: 0;
  }
  .square.small {
    width: 28px;
  }
  .secondary,
  .danger {
    border-color: var(--border-strong);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  .ghost {
    color: var(--muted);
  }
  .button:hover {
    background: var(--surface-2);
    color: var(--text);
  }
  .button.primary {
    background: var(--accent-solid);
    color: var(--on-accent);
    box-shadow: var(--shadow);
  }
  .button.primary:hover {
    background: var(--accent-hover);
  }
  .button.danger {
    color: var(--bad);
  }
  .button.danger:hover {
    border-color: var(--bad);
    background: var(--bad-soft);
  }
  .button:disabled {
    opacity: 0.5;
    cursor: not-allowed;
  }
  .spinner {
    width: 14px;
    height: 14px;
    border: 2px solid;
    border-right-color: transparent;
    border-radius: 50%;
    animation: spin 0.8s linear infinite;
  }
  @keyframes spin {
    to {
      rotate: 1turn;
    }
  }
</style>
