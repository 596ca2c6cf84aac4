// The addresses of the pages of objects.
import { objectPath, withQuery } from '../api/client';
import type { ObjectRef } from '../api/types';

export const isRoute = (kind: string) => kind.endsWith('Route') || kind === 'Ingress';

/** The server removes the namespace and the name of an object that the user may not see. */
export const isHidden = (object: ObjectRef) => !object.name;

/** `NAMESPACE/NAME`, or the name of a cluster-scoped object. */
export const fullName = ({ namespace, name }: ObjectRef) => (namespace ? `${namespace}/${name}` : name);

export const objectKey = (object: ObjectRef) => `${object.kind}/${object.namespace || '-'}/${object.name}`;

const EDITABLE = /(Route|Policy)$|^(Gateway|GatewayClass|ListenerSet|ReferenceGrant|Rollback|XBackend|Tenant|ShardPool)$/;

/** The page that shows an object; for a kind without one, its YAML. */
export function objectLink(object: ObjectRef): string | undefined {
  if (isHidden(object)) return undefined;
  if (object.kind === 'Gateway') return `/gateways/${encodeURIComponent(object.namespace)}/${encodeURIComponent(object.name)}`;
  if (isRoute(object.kind)) return `/routes/${objectPath(object)}`;
  return editLink(object);
}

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
