// What the editors load before they show a form.

import { api, ApiError } from '../../api/client';
import type { Choices, Document, EffectiveField, Health, ObjectRef, RouteDetail } from '../../api/types';
import { router } from '../../app/router.svelte';
import { session } from '../../app/session.svelte';
import { HOSTS, isRedirectOnly } from '../model/https';
import { sameObject } from '../model/objects';
import { parse } from '../model/parse';
import { FEATURES } from '../model/policies';
import { at, same, textAt, textsAt, type Value } from '../model/value';

export interface Surroundings {
  namespace: string;
  choices: Choices;
  /** Why the lists are empty. The user can still type each value. */
  failure: ApiError | null;
  /** The names and the hosts of its HTTPRoutes, which a suggestion avoids. */
  routes: string[];
  hosts: string[];
}

export interface Inherited extends EffectiveField {
  /** The value in the spec, if a field of the route would replace it. */
  replaceable?: Value;
}

export interface StoredRoute {
  document: Document;
  /** Its state when the editor opened. */
  health: Health | null;
  policies: Document[];
  /** The fields that it gets from policies above it, with their values where the user may read them. */
  inherited: Inherited[];
  /** Why the policies are not known. The form then changes none of them. */
  policyFailure: ApiError | null;
  redirect: Document | null;
}

/** Without an answer, the server decides about the rights when the user saves. */
const UNKNOWN: Choices = {
  gateways: [],
  services: [],
  certificates: [],
  classes: [],
  sharedClasses: [],
  creatable: ['HTTPRoute', 'Gateway', 'SecurityPolicy', 'TrafficPolicy', 'Secret'],
};

export async function loadSurroundings(namespace: string): Promise<Surroundings> {
  const [choices, page] = await Promise.all([
    api.choices(namespace).catch(ApiError.from),
    api.routes({ namespace, limit: 500 }).catch(() => undefined),
  ]);
  const rows = page?.items.filter(({ object }) => object.kind === 'HTTPRoute') ?? [];
  const known = choices instanceof ApiError ? { choices: UNKNOWN, failure: choices } : { choices, failure: null };
  return { namespace, ...known, routes: rows.map(({ object }) => object.name), hosts: rows.flatMap(({ hostnames }) => hostnames) };
}

/** The namespace for a new object: the one in the link, or else the first one with a Gateway. */
export async function firstNamespace(): Promise<string> {
  const linked = router.param('namespace') || (/^(.+)\//.exec(router.param('gateway'))?.[1] ?? '');
  if (linked && (router.param('namespace') || session.sees(linked))) return linked;
  const gateways = (await api.gateways().catch(() => undefined))?.items ?? [];
  const namespaces = gateways.filter(({ foreign }) => !foreign).map(({ object }) => object.namespace);
  return namespaces.sort()[0] ?? session.value.namespaces[0] ?? 'default';
}

export async function loadRoute(object: ObjectRef): Promise<StoredRoute> {
  const detail = api.route(object);
  const [document, inherited, health, policies, redirect] = await Promise.all([
    api.document(object),
    detail.then(loadInherited).catch(() => []),
    detail.then(({ route }) => route.health).catch(() => null),
    detail.then(({ route }) => loadPolicies(route.policies)).catch(ApiError.from),
    api.document({ ...object, name: `${object.name}-redirect` }).catch(() => null),
  ]);
  const [route, other] = [parse(document.yaml).value, parse(redirect?.yaml ?? '').value];
  const belongs = isRedirectOnly(other) && same(textsAt(route, HOSTS), textsAt(other, HOSTS));
  const known = policies instanceof ApiError ? { policies: [], policyFailure: policies } : { policies, policyFailure: null };
  return { document, inherited, health, ...known, redirect: belongs ? redirect : null };
}

function loadPolicies(policies: ObjectRef[]): Promise<Document[]> {
  return Promise.all(policies.filter(({ kind }) => kind === 'SecurityPolicy' || kind === 'TrafficPolicy').map(api.document));
}

function loadInherited({ route, effectiveFields }: RouteDetail): Promise<Inherited[]> {
  const ofForm: string[] = Object.values(FEATURES).flatMap(({ fields }) => fields);
  const inherited = effectiveFields.filter(
    ({ field, source }) => ofForm.includes(field) && !route.policies.some((own) => sameObject(own, source)),
  );
  return Promise.all(
    inherited.map(async (one) => {
      const document = one.source.name ? await api.document(one.source).catch(() => undefined) : undefined;
      const policy = parse(document?.yaml ?? '').value;
      const isReplaceable = ['', 'Defaults'].includes(textAt(policy, ['spec', 'strategy']));
      return { ...one, replaceable: isReplaceable ? at(policy, ['spec', one.field]) : undefined };
    }),
  );
}
