<!-- A draft as text, with its problems at their lines and in a list. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Icon from '../../ui/Icon.svelte';
  import Skeleton from '../../ui/Skeleton.svelte';
  import { pathOf } from '../model/fields';
  import { lineOf } from '../model/parse';
  import type { Path } from '../model/value';
  import type { Draft } from '../state/draft.svelte';
  import type { Problem } from '../state/plan';
  import { useProblems } from '../state/problems.svelte';
  import { t } from '../texts';
  import type { Editor } from './codemirror';

  let { draft, ontype }: { draft: Draft; ontype: (text: string) => void } = $props();
  const problems = useProblems();
  let editor = $state.raw<Editor>();
  let unavailable = $state(false);
  let wantedLine = $state<number>();

  const fieldOf = ({ key }: Problem) => key.slice(draft.key([]).length);
  const lineFor = (problem: Problem) => problem.line ?? lineOf(draft.text, pathOf(fieldOf(problem)));
  const marksOf = (list: Problem[], severity: 'error' | 'warning') =>
    list
      .filter(({ key }) => key.startsWith(draft.key([])))
      .map((problem) => ({ ...problem, severity, line: lineFor(problem), field: fieldOf(problem) }));
  const marks = $derived([...marksOf(problems.errors, 'error'), ...marksOf(problems.warnings, 'warning')]);

  /** Moves the cursor to a field or a problem, as soon as the editor has loaded. */
  export function reveal(target: Problem | Path) {
    wantedLine = 'key' in target ? lineFor(target) : lineOf(draft.text, target);
  }

  function type(text: string) {
    problems.typing(draft.key([]));
    ontype(text);
  }

  function mount(host: HTMLElement) {
    import('./codemirror').then(
      ({ Editor }) => host.isConnected && (editor = new Editor(host, draft.text, type)),
      () => (unavailable = true),
    );
    return () => untrack(() => editor)?.destroy();
  }

  $effect(() => editor?.show(draft.text));
  $effect(() => editor?.mark(marks));
  $effect(() =>
    editor?.describe(
      t.yaml.label,
      t.yaml.keys,
      marks.some(({ severity }) => severity === 'error'),
    ),
  );
  $effect(() => {
    if (!editor || wantedLine === undefined) return;
    editor.focus(wantedLine);
    wantedLine = undefined;
  });
</script>

<div class="frame">
  <div class="host" {@attach mount}></div>
  {#if unavailable}
    <!-- After an upgrade or without a network, the module is gone. The user can still edit. -->
    <textarea class="mono" rows="24" spellcheck="false" aria-label={t.yaml.label} bind:value={() => draft.text, type}></textarea>
  {:else if !editor}
    <div class="loading"><Skeleton lines={8} /></div>
  {/if}
  <footer class="small">
    <ul class="plain" aria-label={t.yaml.problems} aria-live="polite">
      {#each marks as mark, index (index)}
        <li>
          <span class={mark.severity === 'error' ? 'bad' : 'warn'}><Icon name={mark.severity === 'error' ? 'error' : 'alert'} /></span>
          <button type="button" onclick={() => editor?.focus(mark.line)}>{t.yaml.line(mark.line)}</button>
          <span class="wrap">
            {#if mark.field}<code>{mark.field}</code>:{/if}
            <span lang={mark.lang}>{mark.message}</span>
          </span>
        </li>
      {/each}
    </ul>
    <p class="muted">{t.yaml.keys}</p>
  </footer>
</div>

<style>
  .frame {
    min-width: 0;
    border: 1px solid var(--border-strong);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  .frame:has(.host:focus-within) {
    outline: 2px solid var(--accent);
    outline-offset: -1px;
  }
  .loading {
    min-height: 320px;
    padding: 18px;
  }
  footer {
    padding: 8px 14px;
    border-top: 1px solid var(--border);
  }
  li {
    display: flex;
    align-items: flex-start;
    gap: 8px;
    margin-bottom: 6px;
    line-height: 24px;
  }
  li > :first-child {
    display: flex;
    padding-top: 4px;
  }
  button {
    flex: none;
    padding: 0;
    border: 0;
    background: none;
    color: var(--accent);
    font-weight: 550;
    text-decoration: underline;
    cursor: pointer;
  }
</style>
