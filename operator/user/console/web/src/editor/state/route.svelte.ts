// An HTTPRoute with the objects that are saved together with it.

import type { ObjectRef } from '../../api/types';
import { fullName } from '../../app/links';
import { set } from '../model/document';
import { HOSTS, PARENTS, suggestHost } from '../model/https';
import { freeName, manifest, objectOf, parentOf, withoutVersion } from '../model/objects';
import { parse } from '../model/parse';
import { render } from '../model/render';
import { checkRoute } from '../model/route-checks';
import { backendsOf, mainRule } from '../model/rules';
import { at, type Path, startsWith, textAt, type Value } from '../model/value';
import { t } from '../texts';
import { Draft } from './draft.svelte';
import { type Change, type Plan, type Problem, problemsOf } from './plan';
import { RouteHttps } from './route-https.svelte';
import { RoutePolicies } from './route-policies.svelte';
import { loadSurroundings, type StoredRoute, type Surroundings } from './surroundings';

export const NAME = ['metadata', 'name'] as const;
export const NAMESPACE = ['metadata', 'namespace'] as const;

export class Route implements Plan {
  readonly draft: Draft;
  readonly policies: RoutePolicies;
  readonly https: RouteHttps;
  surroundings: Surroundings;
  /** The short form, while it is shown instead of the full one. */
  experiment = $state.raw<{ readonly problems: Problem[] }>();
  /** The fields of a new route that follow its Service, until the user changes them. */
  #follows: { name: boolean; host: boolean };

  /** `gateway` is `NAMESPACE/NAME` of the Gateway that a new route should use. */
  constructor(surroundings: Surroundings, stored: StoredRoute | null, gateway = '') {
    this.surroundings = $state.raw(surroundings);
    this.#follows = { name: !stored, host: !stored };
    const spec = { parentRefs: [firstParent(surroundings, gateway)], rules: [{ backendRefs: [{ name: '', port: 80 }] }] };
    const object = { kind: 'HTTPRoute', namespace: surroundings.namespace, name: '' };
    this.draft = new Draft('route', stored?.document ?? render(manifest(object, { spec })));
    this.policies = new RoutePolicies(this, stored);
    this.https = new RouteHttps(this, stored);
    this.draft.adjust = (text, path) => this.https.follow(this.#follow(text, path), path);
    if (!stored) this.draft.edit([], (text) => text);
  }

  get object(): ObjectRef {
    return this.draft.base?.object ?? objectOf('HTTPRoute', this.draft.value, this.surroundings.namespace);
  }

  get input(): string {
    return JSON.stringify([this.draft.text, this.policies.input, this.https.input]);
  }

  readonly problems: Problem[] = $derived.by(() => {
    const own = problemsOf(this.draft, checkRoute);
    // The name appears with the Service, so asking for both would be one request too many.
    const shown = this.#follows.name && own.length > 1 ? own.filter(({ key }) => key !== this.draft.key(NAME)) : own;
    return [...(this.experiment?.problems ?? []), ...shown, ...this.https.problems, ...this.policies.problems];
  });

  /** Whether the document of the route has a mistake that needs no server. */
  get hasMistakes(): boolean {
    return this.problems.some(({ key }) => key.startsWith(this.draft.key([])));
  }

  /** Its first parent, if that is a Gateway. */
  get gateway(): ObjectRef | undefined {
    const parent = parentOf(at(this.draft.value, [...PARENTS, 0]), this.object.namespace);
    return parent.kind === 'Gateway' && parent.name !== '' ? parent : undefined;
  }

  may(kind: string): boolean {
    return this.surroundings.choices.creatable.includes(kind);
  }

  /** The user has typed into the YAML editor, and has thereby taken over each field. */
  typed(text: string): void {
    this.#follows = { name: false, host: false };
    this.https.stopFollowing();
    this.draft.text = text;
  }

  /** Loads the choices of the namespace that the document names now. The form then selects a Gateway there, and the YAML editor does not. */
  async enterNamespace(selectGateway: boolean): Promise<void> {
    const surroundings = await loadSurroundings(this.object.namespace);
    if (surroundings.namespace !== this.object.namespace) return;
    this.surroundings = surroundings;
    if (selectGateway) this.draft.edit([], (text) => set(text, PARENTS, [firstParent(surroundings, '')]));
  }

  async changes(): Promise<Change[]> {
    const [policies, https] = await Promise.all([this.policies.changes(), this.https.changes()]);
    const refusal = this.draft.base || this.may('HTTPRoute') ? undefined : t.rights.create('HTTPRoute');
    return [...this.draft.change(this.object).map((change) => ({ ...change, refusal })), ...policies, ...https];
  }

  deletion(): Change[] {
    return [...this.draft.change(this.object, null), ...this.policies.deletion(), ...this.https.deletion()];
  }

  avoid(change: Change): boolean {
    return this.policies.avoid(change) || this.https.avoid(change);
  }

  #follow(text: string, path: Path): string {
    if (startsWith(path, NAME)) this.#follows.name = false;
    if (startsWith(path, HOSTS)) this.#follows.host = false;
    const { namespace, choices, routes, hosts } = this.surroundings;
    const root = parse(text).value;
    let name = textAt(root, NAME);
    if (this.#follows.name && !this.draft.base) {
      const service = textAt(root, [...backendsOf(Math.max(mainRule(root), 0)), 0, 'name']);
      name = service && (routes.includes(withoutVersion(service)) ? freeName(service, routes) : withoutVersion(service));
      text = set(text, NAME, name);
    }
    if (!this.#follows.host) return text;
    const parent = fullName(parentOf(at(root, [...PARENTS, 0]), namespace));
    const listeners = choices.gateways.find(({ object }) => fullName(object) === parent)?.listeners ?? [];
    const host = suggestHost(listeners, name, hosts);
    return set(text, HOSTS, host ? [host] : undefined);
  }
}

function firstParent({ namespace, choices }: Surroundings, wanted: string): Value {
  const usable = choices.gateways.filter(({ listeners }) => listeners.some(({ protocol }) => protocol.startsWith('HTTP')));
  const best = usable.find(({ listeners }) => listeners.some(({ protocol }) => protocol === 'HTTPS')) ?? usable[0];
  const [, own, name] = /^(.+)\/(.+)$/.exec(wanted || (best ? fullName(best.object) : '')) ?? [];
  return { name: name ?? '', namespace: own === namespace ? undefined : own };
}
