// The problems that an editor shows now, and the controls at which it shows them.

import { createContext, untrack } from 'svelte';
import { SvelteMap } from 'svelte/reactivity';
import { controlFor } from '../model/fields';
import type { Plan, Problem } from './plan';

/** Most values are invalid while they are half typed, so a field reports a new mistake after this pause. */
const TYPING_PAUSE_MS = 600;

export class Problems {
  /** The label of each control on the page, by its key. */
  readonly controls = new SvelteMap<string, string>();
  /** Whether problems have stopped the user, and some of them remain. */
  attempted = $state(false);
  readonly #plan: Plan;
  #server = $state.raw({ input: '', errors: [] as Problem[], warnings: [] as Problem[] });
  #typing = $state<string>();
  #pause: ReturnType<typeof setTimeout> | undefined;

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  readonly errors: Problem[] = $derived.by(() => {
    const own = this.#plan.problems.filter(({ key, missing }) => (this.attempted || !missing) && key !== this.#typing);
    const others = this.#current?.errors.filter(({ key }) => !own.some((problem) => problem.key === key));
    return [...own, ...(others ?? [])];
  });

  get warnings(): Problem[] {
    return this.#current?.warnings ?? [];
  }

  readonly #placed = $derived.by(() => {
    const keys = [...this.controls.keys()];
    return this.errors.map((problem) => ({ problem, control: controlFor(problem.key, keys) }));
  });

  /** The findings of the server apply only to the input that it has seen, because a change can move the items of a list. */
  get #current() {
    return this.#server.input === this.#plan.input ? this.#server : undefined;
  }

  /** Returns the function that removes the control again. */
  register(key: string, label: string): () => void {
    untrack(() => this.controls.set(key, label));
    return () => this.controls.delete(key);
  }

  at(control: string): Problem | undefined {
    return this.#placed.find((placed) => placed.control === control)?.problem;
  }

  controlOf(problem: Problem): string | null {
    return controlFor(problem.key, [...this.controls.keys()]);
  }

  report(input: string, errors: Problem[], warnings: Problem[] = []): void {
    this.#server = { input, errors, warnings };
  }

  attempt(): void {
    this.attempted = true;
    this.#typing = undefined;
  }

  /** Once all is fixed, a new empty row is not a mistake either. Call it in an effect. */
  relax(): void {
    if (this.attempted && this.#plan.problems.length === 0 && this.errors.length === 0) this.attempted = false;
  }

  /** Call it before the value changes. A mistake that is shown already stays until it is fixed. */
  typing(control: string): void {
    if (this.at(control)?.missing === false) return;
    this.#typing = control;
    clearTimeout(this.#pause);
    this.#pause = setTimeout(() => (this.#typing = undefined), TYPING_PAUSE_MS);
  }

  /** Moves the focus to the control of a problem, and opens the sections around it. Returns false if it has no control. */
  focus(problem: Problem): boolean {
    const element = document.querySelector<HTMLElement>(`[data-control="${CSS.escape(this.controlOf(problem) ?? '')}"]`);
    for (let fold = element?.closest('details'); fold; fold = fold.parentElement?.closest('details')) fold.open = true;
    element?.scrollIntoView({ block: 'center' });
    element?.focus();
    return element !== null;
  }
}

export const [useProblems, provideProblems] = createContext<Problems>();
