// CodeMirror for one YAML document. This module is large, so it loads only when an editor appears.

import { defaultKeymap, history, historyKeymap, indentWithTab } from '@codemirror/commands';
import { yaml } from '@codemirror/lang-yaml';
import { bracketMatching, HighlightStyle, indentOnInput, syntaxHighlighting } from '@codemirror/language';
import { lintGutter, setDiagnostics } from '@codemirror/lint';
import { Compartment } from '@codemirror/state';
import { EditorView, highlightActiveLine, highlightActiveLineGutter, keymap, lineNumbers } from '@codemirror/view';
import { tags } from '@lezer/highlight';

export interface Mark {
  line: number;
  message: string;
  severity: 'error' | 'warning';
}

const theme = EditorView.theme({
  '&': { color: 'var(--text)', fontSize: '0.8125rem' },
  '&.cm-focused': { outline: 'none' },
  // With its own scroll bar, the editor leaves its list of problems in view.
  '.cm-scroller': { maxHeight: 'max(340px, 100vh - 350px)', overflow: 'auto', fontFamily: 'var(--mono)', lineHeight: '1.6' },
  '.cm-content': { minHeight: '320px', padding: '10px 0', caretColor: 'var(--text)' },
  '.cm-gutters': { border: '0', background: 'transparent', color: 'var(--muted)' },
  '.cm-lineNumbers .cm-gutterElement': { padding: '0 10px 0 0' },
  '.cm-activeLine, .cm-activeLineGutter': { background: 'transparent' },
  '&.cm-focused .cm-activeLine, &.cm-focused .cm-activeLineGutter': { background: 'var(--surface-2)' },
  '.cm-tooltip': { border: '1px solid var(--border-strong)', background: 'var(--surface)', fontFamily: 'var(--font)' },
});

const colors = HighlightStyle.define([
  { tag: tags.propertyName, color: 'var(--accent)' },
  { tag: tags.string, color: 'var(--ok)' },
  { tag: [tags.labelName, tags.typeName], color: 'var(--warn)' },
  { tag: [tags.comment, tags.punctuation, tags.meta], color: 'var(--muted)' },
]);

/** When text replaces a selection, Chromium would keep its color in a style attribute, which the Content-Security-Policy reports. */
const replaceSelection = EditorView.domEventHandlers({
  beforeinput({ inputType, data }, view) {
    if (inputType !== 'insertText' || data === null || view.state.selection.main.empty) return false;
    view.dispatch(view.state.replaceSelection(data), { userEvent: 'input.type', scrollIntoView: true });
    return true;
  },
});

export class Editor {
  readonly #view: EditorView;
  readonly #attributes = new Compartment();
  /** CodeMirror has only LF. The text keeps the line ends of its file. */
  #lineEnd = '\n';
  #showing = false;

  constructor(host: HTMLElement, text: string, onchange: (text: string) => void) {
    // In a shadow root, CodeMirror adopts style sheets. Elsewhere it adds a style element, which the Content-Security-Policy forbids.
    const root = host.shadowRoot ?? host.attachShadow({ mode: 'open' });
    const report = EditorView.updateListener.of(({ docChanged }) => docChanged && !this.#showing && onchange(this.#text));
    const keys = keymap.of([...defaultKeymap, ...historyKeymap, indentWithTab]);
    const language = [yaml(), syntaxHighlighting(colors), indentOnInput(), bracketMatching()];
    const gutters = [lintGutter(), lineNumbers(), highlightActiveLineGutter()];
    const extensions = [
      theme,
      gutters,
      language,
      highlightActiveLine(),
      history(),
      keys,
      replaceSelection,
      EditorView.lineWrapping,
      this.#attributes.of([]),
      report,
    ];
    this.#view = new EditorView({ root, parent: root, doc: text, extensions });
    this.show(text);
  }

  show(text: string): void {
    if (text.includes('\r\n')) this.#lineEnd = '\r\n';
    if (text.replaceAll('\r\n', '\n') === this.#view.state.doc.toString()) return;
    this.#showing = true;
    this.#view.dispatch({ changes: { from: 0, to: this.#view.state.doc.length, insert: text } });
    this.#showing = false;
  }

  /** An id outside the shadow root cannot be referred to, so the label and the description are attributes. */
  describe(label: string, description: string, invalid: boolean): void {
    const attributes = { 'aria-label': label, 'aria-description': description, 'aria-invalid': String(invalid), lang: 'en', tabindex: '0' };
    this.#view.dispatch({ effects: this.#attributes.reconfigure(EditorView.contentAttributes.of(attributes)) });
  }

  mark(marks: Mark[]): void {
    const diagnostics = marks.map(({ line, message, severity }) => {
      const { from, to, text } = this.#line(line);
      return { from: from + Math.max(text.search(/\S/), 0), to, message, severity };
    });
    this.#view.dispatch(setDiagnostics(this.#view.state, diagnostics));
  }

  focus(line: number): void {
    const { to } = this.#line(line);
    this.#view.dispatch({ selection: { anchor: to }, effects: EditorView.scrollIntoView(to, { y: 'center' }) });
    this.#view.focus();
  }

  destroy(): void {
    this.#view.destroy();
  }

  get #text(): string {
    return this.#view.state.doc.sliceString(0, undefined, this.#lineEnd);
  }

  #line(number: number) {
    const { doc } = this.#view.state;
    return doc.line(Math.min(Math.max(number, 1), doc.lines));
  }
}
