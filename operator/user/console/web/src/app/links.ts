// The addresses of the pages of objects.
import { objectPath, tenantPath, withQuery } from '../api/client';
import type { FailedRequest, ObjectRef } from '../api/types';

/** `promote` leaves one backend in a rule, `restore` writes the served version into the manifest, and `skipStage` lets all shards serve it. */
export type PreparedChange = { action: 'promote'; rule: number; position: number; backend: string } | { action: 'restore' | 'skipStage' };

export const isRoute = (kind: string) => kind.endsWith('Route') || kind === 'Ingress';

export const isPolicy = (kind: string) => kind.endsWith('Policy') || kind === 'RouteFilter';

/** The server removes the namespace and the name of an object that the user may not see. */
export const isHidden = (object: ObjectRef) => !object.name;

/** `NAMESPACE/NAME`, or the name of a cluster-scoped object. */
export const fullName = ({ namespace, name }: ObjectRef) => (namespace ? `${namespace}/${name}` : name);

export const objectKey = (object: ObjectRef) => `${object.kind}/${object.namespace || '-'}/${object.name}`;

const EDITABLE =
  /(Route|Policy)$|^(Gateway|GatewayClass|Ingress|ListenerSet|ReferenceGrant|Rollback|RouteFilter|XBackend|Tenant|ShardPool)$/;

/** The page of `tenant/NAME` or `namespace/NAME`. */
export const tenantLink = (id: string) => `/tenants/${tenantPath(id)}`;

export const tenantName = (id: string) => id.slice(id.indexOf('/') + 1);

/** The page that shows an object; for a kind without one, its YAML. */
export function objectLink(object: ObjectRef): string | undefined {
  if (isHidden(object)) return undefined;
  if (object.kind === 'Gateway') return `/gateways/${encodeURIComponent(object.namespace)}/${encodeURIComponent(object.name)}`;
  if (object.kind === 'Tenant' && object.name !== 'default') return tenantLink(`tenant/${object.name}`);
  if (isRoute(object.kind)) return `/routes/${objectPath(object)}`;
  if (object.kind === 'Service') return withQuery('/services', { namespace: object.namespace, q: object.name });
  return editLink(object);
}

/** For a Secret that is known to have a certificate. */
export const certificateLink = ({ name }: ObjectRef) => withQuery('/certificates', { q: name });

/** The editor, with a change that is ready for its preview. */
export const preparedLink = (object: ObjectRef, change: PreparedChange) => withQuery(`/edit/${objectPath(object)}`, change);

/** Explain, for a request that has failed. */
export const explainLink = ({ url, method, gateway, client, response }: FailedRequest) =>
  withQuery('/explain', {
    url,
    method: !['GET', '_OTHER'].includes(method) && method,
    header: response.grpcStatus !== null && 'content-type: application/grpc',
    gateway,
    from: client,
  });

export function editLink(object: ObjectRef, action?: 'canary' | 'ab'): string | undefined {
  // An object with a colon in its name is derived from Ingresses, and has no manifest.
  if (isHidden(object) || object.name.includes(':') || !EDITABLE.test(object.kind)) return undefined;
  return object.kind === 'HTTPRoute' ? withQuery(`/routes/${objectPath(object)}/edit`, { action }) : `/edit/${objectPath(object)}`;
}

/** The address at which `shardway up` serves a host to a browser. A wildcard becomes `www`. */
export function browserLink(host: string, browserPort: number): string | undefined {
  const name = host.replace(/^\*\./, 'www.');
  if (!/^[a-z0-9.-]+$/i.test(name)) return undefined;
  return `http://${/(^|\.)localhost$/.test(name) ? name : `${name}.localhost`}:${browserPort}/`;
}
