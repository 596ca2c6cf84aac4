// HTTPS for a route on its first Gateway: the listeners that it uses, new listeners for hosts without one, and the redirect from HTTP.

import { api, ApiError } from '../../api/client';
import type { Document, ObjectRef, ParentChoice } from '../../api/types';
import { is } from '../model/checks';
import {
  addListeners,
  attach,
  attached,
  HOSTS,
  listenerFor,
  listenersFor,
  newListeners,
  PARENTS,
  pathsOf,
  type Port,
  redirectRoute,
} from '../model/https';
import { freeName, parentOf, sameObject } from '../model/objects';
import { parse } from '../model/parse';
import { at, type Path, same, textsAt, type Value } from '../model/value';
import { t } from '../texts';
import { Certificate } from './certificate.svelte';
import { Draft } from './draft.svelte';
import type { Change, Problem } from './plan';
import type { Route } from './route.svelte';
import type { StoredRoute } from './surroundings';

export class RouteHttps {
  readonly certificate = new Certificate();
  /** Whether the user wants plain requests to be redirected. It takes effect only while `mayRedirect`. */
  redirect: boolean;
  /** The document of the Gateway, while the user wants new listeners in it. */
  #gatewayDraft = $state.raw<Draft>();
  /** Why the Gateway could not be read. */
  failure = $state.raw<ApiError>();
  readonly #route: Route;
  readonly #redirectDraft: Draft;
  readonly #taken: string[] = [];
  /** Whether `parentRefs` follow the hosts, so that the route uses exactly their HTTPS listeners. */
  #following: boolean;

  constructor(route: Route, stored: StoredRoute | null) {
    this.#route = route;
    this.#following = !stored;
    this.#redirectDraft = new Draft('redirect', stored?.redirect ?? '');
    this.redirect = $state(!stored || stored.redirect !== null);
  }

  get gateway(): ParentChoice | undefined {
    return this.#gatewayOf(this.#route.draft.value);
  }

  get gatewayDocument(): Document | null {
    return this.#gatewayDraft?.base ?? null;
  }

  get hosts(): string[] {
    return validHosts(this.#route.draft.value);
  }

  /** The hosts for which the Gateway has no HTTPS listener yet. */
  get uncovered(): string[] {
    return this.hosts.filter((host) => !listenerFor(this.gateway?.listeners ?? [], 'HTTPS', host));
  }

  get adding(): boolean {
    return this.#addsTo(this.gateway) && this.uncovered.length > 0;
  }

  /** The listeners of the Gateway after the save. */
  get listeners(): Port[] {
    return this.#listenersOf(this.#route.draft.value);
  }

  /** The listeners that the route selects. */
  get used(): Port[] {
    return this.gateway ? attached(this.#route.draft.value, this.#route.object.namespace, this.gateway.object, this.listeners) : [];
  }

  get available(): boolean {
    return listenersFor(this.listeners, 'HTTPS', this.hosts).length > 0;
  }

  get only(): boolean {
    return this.used.length > 0 && this.used.every(({ protocol }) => protocol === 'HTTPS');
  }

  /** Whether a client can reach the route without encryption, on any of its Gateways. */
  get plain(): boolean {
    const { draft, object, surroundings } = this.#route;
    const all = surroundings.choices.gateways.flatMap((gateway) =>
      attached(draft.value, object.namespace, gateway.object, gateway.listeners),
    );
    const plain = all.filter(({ protocol }) => protocol === 'HTTP');
    return this.hosts.length === 0 ? plain.length > 0 : this.hosts.some((host) => listenerFor(plain, 'HTTP', host));
  }

  get mayRedirect(): boolean {
    // Without a host, a new redirect would take all plain requests of the Gateway that have no other route.
    const mayWrite = this.#redirectDraft.base !== null || (this.#route.may('HTTPRoute') && this.hosts.length > 0);
    return this.only && mayWrite && listenersFor(this.listeners, 'HTTP', this.hosts).length > 0;
  }

  /** Why the user cannot add a listener. */
  get obstacle(): string | undefined {
    if (this.gateway?.object.namespace !== this.#route.object.namespace) return t.https.foreignGateway;
    return this.#route.may('Gateway') ? undefined : t.rights.gateway;
  }

  get input(): unknown {
    return [this.redirect, this.adding && this.certificate.form];
  }

  get problems(): Problem[] {
    return this.adding ? this.certificate.problems : [];
  }

  setOnly(only: boolean): void {
    const { draft, object } = this.#route;
    const gateway = this.gateway?.object;
    if (only && !this.only) this.redirect = true;
    this.#following = only;
    draft.edit([], (text) => (only || !gateway ? text : attach(text, object.namespace, gateway, [])));
  }

  async setAdding(adding: boolean): Promise<void> {
    const { choices } = this.#route.surroundings;
    const document = adding && this.gateway ? await api.document(this.gateway.object).catch(ApiError.from) : undefined;
    this.failure = document instanceof ApiError ? document : undefined;
    this.#gatewayDraft = document && !(document instanceof ApiError) ? new Draft('gateway', document) : undefined;
    this.certificate.prefer(choices.certificates, this.#route.may('Secret'));
    if (this.#gatewayDraft) this.setOnly(true);
    else this.#route.draft.edit([], (text) => text);
  }

  stopFollowing(): void {
    this.#following = false;
  }

  /** Before a reference gets another Gateway: the references that this class has added for further listeners must not stay behind. */
  release(text: string): string {
    return this.#following && this.gateway ? attach(text, this.#route.object.namespace, this.gateway.object, []) : text;
  }

  follow(text: string, path: Path): string {
    if (path.at(-1) === 'sectionName') this.#following = false;
    const root = parse(text).value;
    const gateway = this.#gatewayOf(root);
    if (!this.#following || !gateway) return text;
    const names = listenersFor(this.#listenersOf(root), 'HTTPS', validHosts(root)).map(({ name }) => name);
    return attach(text, this.#route.object.namespace, gateway.object, names);
  }

  async changes(): Promise<Change[]> {
    const draft = this.#gatewayDraft;
    if (!draft?.base || !this.adding) return this.#redirectChanges();
    const { object } = draft.base;
    const secret = await this.certificate.secret(object.namespace, this.#route.object.name, this.uncovered);
    // After a conflict or a save that has failed halfway, the document can have a listener already.
    const exists = ({ name, hostname }: Port) =>
      draft.listAt(['spec', 'listeners']).some((listener) => at(listener, ['name']) === name && at(listener, ['hostname']) === hostname);
    const added = newListeners(this.gateway?.listeners ?? [], this.uncovered).filter((listener) => !exists(listener));
    const text = this.certificate.annotate(addListeners(draft.text, added, secret.name));
    return [...this.#redirectChanges(), ...draft.change(object, text), ...secret.changes];
  }

  deletion(): Change[] {
    return this.#redirectDraft.change(this.#redirectObject, null);
  }

  avoid({ draft, edit }: Change): boolean {
    if (draft === this.#redirectDraft) this.#taken.push(edit.object.name);
    return draft === this.#redirectDraft;
  }

  get #redirectObject(): ObjectRef {
    const { object } = this.#route;
    return { ...object, name: freeName(`${object.name}-redirect`, this.#taken) };
  }

  #redirectChanges(): Change[] {
    const { value, baseValue } = this.#route.draft;
    const { base, text } = this.#redirectDraft;
    const address = (route: Value | undefined) => [at(route, PARENTS) ?? null, at(route, HOSTS) ?? null, pathsOf(route) ?? null];
    if (!this.gateway || (base && this.redirect && same(address(value), address(baseValue)))) return [];
    if (!this.redirect || !this.mayRedirect) return this.deletion();
    const yaml = redirectRoute(this.#redirectObject, value, this.gateway.object, this.listeners, base ? text : undefined);
    return this.#redirectDraft.change(this.#redirectObject, yaml);
  }

  #gatewayOf(route: Value | undefined): ParentChoice | undefined {
    const parent = parentOf(at(route, [...PARENTS, 0]), this.#route.object.namespace);
    const choice = this.#route.surroundings.choices.gateways.find(({ object }) => sameObject(object, parent));
    // A route reaches the listeners of a ListenerSet only by naming that as its parent.
    return choice && { ...choice, listeners: choice.listeners.filter(({ name }) => !name.includes('/')) };
  }

  #listenersOf(route: Value | undefined): Port[] {
    const gateway = this.#gatewayOf(route);
    const listeners = gateway?.listeners ?? [];
    const uncovered = validHosts(route).filter((host) => !listenerFor(listeners, 'HTTPS', host));
    return this.#addsTo(gateway) ? [...listeners, ...newListeners(listeners, uncovered)] : listeners;
  }

  #addsTo(gateway: ParentChoice | undefined): boolean {
    const edited = this.#gatewayDraft?.base?.object;
    return edited !== undefined && gateway !== undefined && sameObject(edited, gateway.object);
  }
}

function validHosts(route: Value | undefined): string[] {
  return [...new Set(textsAt(route, HOSTS).filter((host) => is.hostname(host) === null))];
}
