<!-- A modal dialog. The browser keeps the focus inside it, and returns the focus when it closes. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { t } from '../i18n';
  import Button from './Button.svelte';

  interface Props {
    open: boolean;
    title: string;
    wide?: boolean;
    onclose?: () => void;
    children: Snippet;
    actions?: Snippet;
  }

  let { open = $bindable(), title, wide, onclose, children, actions }: Props = $props();
  const id = $props.id();

  function closed() {
    open = false;
    onclose?.();
  }
</script>

<dialog class={{ wide }} aria-labelledby={id} onclose={closed} {@attach (dialog) => (open ? dialog.showModal() : dialog.close())}>
  {#if open}
    <header>
      <h2 {id} class="wrap">{title}</h2>
      <Button variant="ghost" small icon="close" label={t.common.close} onclick={() => (open = false)} />
    </header>
    <div class="stack">{@render children()}</div>
    {#if actions}<footer class="row">{@render actions()}</footer>{/if}
  {/if}
</dialog>

<style>
  dialog {
    width: 500px;
    max-width: calc(100vw - 24px);
    padding: 20px;
    border: 1px solid var(--border);
    border-radius: 14px;
    background: var(--surface);
    color: var(--text);
    box-shadow: var(--shadow-high);
    text-align: start;
    white-space: normal;
  }
  .wide {
    width: 980px;
  }
  dialog::backdrop {
    background: #0d101799;
  }
  header {
    display: flex;
    justify-content: space-between;
    gap: 16px;
    margin-bottom: 12px;
  }
  h2 {
    font-size: 1.0625rem;
  }
  footer {
    justify-content: flex-end;
    margin-top: 20px;
  }
</style>
