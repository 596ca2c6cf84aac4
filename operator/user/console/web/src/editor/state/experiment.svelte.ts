// A canary or an A/B test while the user sets it up. Each change of its form is applied again to the route as it was at the start.

import { untrack } from 'svelte';
import { Checker, is } from '../model/checks';
import {
  addAbTest,
  addCanary,
  candidates,
  DEFAULT_SELECTOR,
  firstShare,
  mainRule,
  portFor,
  RULES,
  type Selector,
  stableOf,
} from '../model/rules';
import { listAt, textAt, type Value } from '../model/value';
import { t } from '../texts';
import { checked, type Problem } from './plan';
import type { Route } from './route.svelte';

export class Experiment {
  /** `percent` is null until the user sets a share. */
  readonly form = $state({
    rule: 0,
    name: '',
    port: 80 as number | string,
    percent: null as number | null,
    selector: { ...DEFAULT_SELECTOR },
  });
  readonly #route: Route;
  readonly #action: 'canary' | 'ab';
  readonly #start: { text: string; rules: Value[] };

  constructor(route: Route, action: 'canary' | 'ab') {
    const { draft } = route;
    this.#route = route;
    this.#action = action;
    this.#start = { text: draft.text, rules: draft.listAt(RULES) };
    this.selectRule(Math.max(mainRule(draft.value), 0));
  }

  get rules(): Value[] {
    return this.#start.rules;
  }

  get stable(): string {
    return stableOf(this.rules[this.form.rule]);
  }

  get percent(): number {
    return this.form.percent ?? firstShare(this.#backends, this.form.name);
  }

  get candidates() {
    return candidates(this.stable, this.#route.surroundings.choices.services);
  }

  /** Whether the chosen Service leaves no choice of a port. */
  get portIsClear(): boolean {
    return this.form.name === '' || this.candidates.find(({ name }) => name === this.form.name)?.ports.length === 1;
  }

  /** An A/B test copies its rule, and the copy would be without a policy that targets the rule by its name. */
  get obstacle(): string | undefined {
    const name = textAt(this.rules[this.form.rule], ['name']);
    if (this.#action !== 'ab' || name === '') return undefined;
    if (this.#route.policies.failure) return t.experiment.policiesUnknown;
    const policy = this.#route.policies.ofRule(name);
    return policy && t.experiment.targeted(`${policy.kind} ${policy.name}`);
  }

  get problems(): Problem[] {
    if (this.obstacle) return [{ key: 'experiment:', message: this.obstacle, missing: true }];
    const check = new Checker(this.form);
    check.required(['name'], (name) => is.label(name) ?? (this.#action === 'canary' && name === this.stable ? 'sameService' : null));
    check.required(['port'], is.port);
    if (this.#action === 'ab') {
      check.required(['selector', 'name'], is.headerName);
      check.required(['selector', 'value']);
    }
    return checked('experiment', check);
  }

  /** The guess for the new version is a further backend of the rule, or a Service with a related name. */
  selectRule(rule: number): void {
    this.form.rule = rule;
    const running = this.#backends.map((backend) => textAt(backend, ['name'])).find((name) => name !== this.stable);
    this.selectService(running ?? this.candidates.find(({ related }) => related)?.name ?? '');
  }

  selectService(name: string): void {
    const index = this.#backends.findIndex((backend) => textAt(backend, ['name']) === name);
    const port = Number(textAt(this.#backends[Math.max(index, 0)], ['port'])) || 80;
    this.form.name = name;
    this.form.port = portFor(
      this.candidates.find((service) => service.name === name),
      port,
    );
    this.form.percent = null;
  }

  selectBy(by: Selector['by']): void {
    const { selector } = this.form;
    const usual = { header: DEFAULT_SELECTOR.name, cookie: 'variant' };
    if (selector.name === usual[selector.by]) selector.name = usual[by];
    selector.by = by;
  }

  /** Writes the form into the draft. Call it in an effect. */
  apply(): void {
    const { rule, name, port, percent, selector } = $state.snapshot(this.form);
    const { text } = this.#start;
    untrack(() => {
      this.#route.experiment = this;
      if (this.problems.length > 0) this.#route.draft.text = text;
      else
        this.#route.draft.text =
          this.#action === 'canary' ? addCanary(text, rule, { name, port }, percent) : addAbTest(text, rule, { name, port }, selector);
    });
  }

  get #backends(): Value[] {
    return listAt(this.rules[this.form.rule], ['backendRefs']);
  }
}
