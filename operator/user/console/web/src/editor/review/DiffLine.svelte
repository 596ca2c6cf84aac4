<!-- One line of a diff. `quiet` is for a new or deleted document, in which a color on each line would say nothing. -->
<script lang="ts">
  import { type Line, SIGNS } from '../model/diff';

  let { line, number, quiet }: { line: Line; number: number; quiet?: boolean } = $props();
  const kind = $derived(quiet ? 'same' : line.kind);
  const tag = $derived({ same: 'span', added: 'ins', removed: 'del' }[kind]);
</script>

<div class={kind}>
  <span class="number" aria-hidden="true">{number}</span>
  <span class="sign">{SIGNS[kind]}</span>
  <svelte:element this={tag} class={['text', { muted: line.text.trimStart().startsWith('#') }]}>{line.text}</svelte:element>
</div>

<style>
  div {
    display: grid;
    grid-template-columns: 36px 22px minmax(0, 1fr);
    padding-right: 10px;
    font-size: 0.78rem;
    line-height: 1.55;
  }
  .number,
  .sign {
    color: var(--muted);
    user-select: none;
  }
  .number {
    text-align: end;
  }
  .sign {
    text-align: center;
  }
  .text {
    text-decoration: none;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .added {
    background: var(--ok-soft);
  }
  .added .sign {
    color: var(--ok);
  }
  .removed {
    background: var(--bad-soft);
  }
  .removed .sign {
    color: var(--bad);
  }
</style>
