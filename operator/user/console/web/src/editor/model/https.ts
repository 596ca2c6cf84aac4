// Which HTTPS listeners serve the hosts of a route, and the changes that make a route HTTPS-only.

import type { Listener, ObjectRef } from '../../api/types';
import { insert, set } from './document';
import { freeName, manifest, parentOf, sameObject } from './objects';
import { parse } from './parse';
import { render } from './render';
import { at, isMapping, keysAt, listAt, type Mapping, same, textAt, textsAt, type Value } from './value';

export const PARENTS = ['spec', 'parentRefs'] as const;
export const LISTENERS = ['spec', 'listeners'] as const;
export const HOSTS = ['spec', 'hostnames'] as const;

export type Port = Pick<Listener, 'name' | 'protocol' | 'port' | 'hostname'>;

/** Whether a listener with the hostname `pattern` takes all requests for `host`, which can itself have a wildcard. */
export function covers(pattern: string | null, host: string): boolean {
  return pattern === null || pattern === host || (pattern.startsWith('*.') && host.endsWith(pattern.slice(1)));
}

/** The listener that gets the requests for `host`: an exact name wins, then the longest wildcard. */
export function listenerFor<T extends Port>(listeners: readonly T[], protocol: string, host: string): T | undefined {
  const rank = ({ hostname }: Port) => (hostname === host ? Infinity : (hostname?.length ?? 0));
  const matching = listeners.filter((listener) => listener.protocol === protocol && covers(listener.hostname, host));
  return matching.reduce<T | undefined>((best, listener) => (best && rank(best) >= rank(listener) ? best : listener), undefined);
}

/** The listeners of a protocol that a route with these hosts needs; empty unless each host has one. */
export function listenersFor<T extends Port>(listeners: readonly T[], protocol: string, hosts: readonly string[]): T[] {
  if (hosts.length === 0) return listeners.filter((listener) => listener.protocol === protocol);
  const found = hosts.flatMap((host) => listenerFor(listeners, protocol, host) ?? []);
  return found.length === hosts.length ? [...new Set(found)] : [];
}

/** The listeners of `gateway` that the `parentRefs` of a route select. */
export function attached<T extends Port>(route: Value | undefined, namespace: string, gateway: ObjectRef, listeners: readonly T[]): T[] {
  const references = listAt(route, PARENTS).filter((reference) => sameObject(parentOf(reference, namespace), gateway));
  const selects = (reference: Value, { name, port }: Port) =>
    (at(reference, ['sectionName']) ?? name) === name && (at(reference, ['port']) ?? port) === port;
  return listeners.filter((listener) => references.some((reference) => selects(reference, listener)));
}

/** Attaches a route to exactly these listeners of `gateway`, or without names to all. Its other parents stay. */
export function attach(text: string, namespace: string, gateway: ObjectRef, names: readonly string[]): string {
  const references = listAt(parse(text).value, PARENTS);
  const isOwn = (reference: Value) => sameObject(parentOf(reference, namespace), gateway);
  const first = references.findIndex(isOwn);
  const model = references[first];
  if (!isMapping(model)) return text;
  const own = (names.length > 0 ? names : [undefined]).map((sectionName) => ({ ...model, sectionName, port: undefined }));
  return set(
    text,
    PARENTS,
    references.flatMap((reference, index) => (index === first ? own : isOwn(reference) ? [] : [reference])),
  );
}

/** A Gateway has at most 64 listeners. One of them stays free for HTTPS. */
const COPIES_MAX = 63;

/** Repeats the first listener of a Gateway for each domain and for its subdomains. */
export function listenFor(text: string, domains: readonly string[]): string {
  const first = at(parse(text).value, [...LISTENERS, 0]);
  if (!isMapping(first) || domains.length === 0) return text;
  const hostnames = domains.flatMap((domain) => [`*.${domain}`, domain]).slice(0, COPIES_MAX);
  const name = textAt(first, ['name']);
  const listeners = hostnames.map((hostname, index) => ({ ...first, name: index === 0 ? name : `${name}-${index + 1}`, hostname }));
  return set(text, LISTENERS, listeners);
}

/** A host for a new route: below a wildcard, or the name of a listener that no route has yet. HTTPS listeners come first. */
export function suggestHost(listeners: readonly Port[], name: string, taken: readonly string[]): string {
  const patterns = ['HTTPS', 'HTTP'].flatMap((protocol) =>
    listeners.flatMap((listener) => (listener.protocol === protocol && listener.hostname) || []),
  );
  const wildcard = patterns.find((pattern) => pattern.startsWith('*.'));
  if (wildcard) return name === '' ? '' : name + wildcard.slice(1);
  return patterns.find((pattern) => !taken.includes(pattern)) ?? '';
}

/** A new HTTPS listener for each host. */
export function newListeners(listeners: readonly Port[], hosts: readonly string[]): Port[] {
  const port = listeners.find(({ protocol }) => protocol === 'HTTPS')?.port ?? (listeners.some(({ port }) => port === 443) ? 8443 : 443);
  const names = listeners.map(({ name }) => name);
  return hosts.map((hostname) => {
    const name = freeName(`https-${hostname.replace('*', 'all').split('.')[0] ?? ''}`, names);
    names.push(name);
    return { name, protocol: 'HTTPS', port, hostname };
  });
}

export function listenerManifest({ name, port, protocol, hostname }: Port, secret: string): Mapping {
  return { name, port, protocol, hostname: hostname ?? undefined, tls: { certificateRefs: [{ name: secret }] } };
}

export function addListeners(gateway: string, listeners: readonly Port[], secret: string): string {
  return listeners.reduce((text, listener) => insert(text, ['spec', 'listeners'], listenerManifest(listener, secret)), gateway);
}

/**
 * The route that redirects the plain requests of `route` to HTTPS. It has only the paths of `route`, so that it leaves other routes of the
 * same host alone. With `existing`, it is that document with the fields that follow the route.
 */
export function redirectRoute(
  object: ObjectRef,
  route: Value | undefined,
  gateway: ObjectRef,
  listeners: readonly Port[],
  existing?: string,
): string {
  const hostnames = textsAt(route, HOSTS);
  const namespace = gateway.namespace === object.namespace ? undefined : gateway.namespace;
  const parentRefs = listenersFor(listeners, 'HTTP', hostnames).map(({ name }) => ({ name: gateway.name, namespace, sectionName: name }));
  const port = listenersFor(listeners, 'HTTPS', hostnames)[0]?.port;
  const requestRedirect = { scheme: 'https', port: port === 443 ? undefined : port, statusCode: 301 };
  const matches = pathsOf(route)?.map((path) => ({ path }));
  const spec = { parentRefs, hostnames: hostnames.length > 0 ? hostnames : undefined };
  if (existing === undefined)
    return render(manifest(object, { spec: { ...spec, rules: [{ matches, filters: [{ type: 'RequestRedirect', requestRedirect }] }] } }));
  return set(set(set(existing, PARENTS, spec.parentRefs), HOSTS, spec.hostnames), ['spec', 'rules', 0, 'matches'], matches);
}

/** Whether a route does nothing but redirect to HTTPS. Only such a route is changed or deleted together with another one. */
export function isRedirectOnly(route: Value | undefined): boolean {
  const [rule, ...others] = listAt(route, ['spec', 'rules']);
  const [filter, ...more] = listAt(rule, ['filters']);
  const isPlain = keysAt(filter, ['requestRedirect']).every((key) => ['scheme', 'port', 'statusCode'].includes(key));
  return others.length + more.length === 0 && isPlain && textAt(filter, ['requestRedirect', 'scheme']) === 'https';
}

/** The distinct paths of all matches; `undefined` if one of them takes each path. */
export function pathsOf(route: Value | undefined): Value[] | undefined {
  const matches = listAt(route, ['spec', 'rules']).flatMap((rule) =>
    listAt(rule, ['matches']).length > 0 ? listAt(rule, ['matches']) : [{}],
  );
  const paths = matches.map((match) => at(match, ['path']) ?? {});
  const takesAll = (path: Value) => ['', '/'].includes(textAt(path, ['value'])) && ['', 'PathPrefix'].includes(textAt(path, ['type']));
  if (paths.length === 0 || paths.some(takesAll)) return undefined;
  return paths.filter((path, index) => paths.findIndex((other) => same(other, path)) === index);
}
