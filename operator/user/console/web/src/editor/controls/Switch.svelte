<!-- A setting that is on or off. Its children appear while it is on. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    label: string;
    description?: string;
    checked: boolean;
    disabled?: boolean;
    onchange: (checked: boolean) => void;
    children?: Snippet;
  }

  let { label, description, checked, disabled, onchange, children }: Props = $props();
  const id = $props.id();

  function toggle({ currentTarget }: { currentTarget: HTMLInputElement }) {
    onchange(currentTarget.checked);
    // The state comes from the document, and the change can fail or take time.
    currentTarget.checked = checked;
  }
</script>

<div class="switch">
  <input {id} type="checkbox" role="switch" {checked} {disabled} aria-describedby={description && `${id}-note`} onchange={toggle} />
  <div>
    <label for={id}>{label}</label>
    {#if description}<p id="{id}-note" class="small muted">{description}</p>{/if}
  </div>
  {#if checked && children}<div class="details stack">{@render children()}</div>{/if}
</div>

<style>
  .switch {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 12px;
  }
  label {
    font-weight: 550;
    cursor: pointer;
  }
  input {
    display: flex;
    width: 36px;
    height: 21px;
    margin: 0;
    padding: 3px;
    border-radius: 99px;
    background: light-dark(#8791a3, #5b657a);
    appearance: none;
    cursor: pointer;
    transition: background 0.15s;
  }
  input::before {
    width: 15px;
    border-radius: 50%;
    background: #fff;
    content: '';
    transition: translate 0.15s;
  }
  input:checked {
    background: var(--accent-solid);
  }
  input:checked::before {
    translate: 15px;
  }
  input:disabled {
    cursor: not-allowed;
  }
  .details {
    grid-column: 2;
    gap: 12px;
  }
  @media (max-width: 600px) {
    .details {
      grid-column: 1 / -1;
    }
  }
  @media (forced-colors: active) {
    input {
      appearance: auto;
    }
  }
</style>
