// Differences from ingress-nginx that several rows accept. compare.js explains the tables.
const differs = (because) => (values) => ({ ...values, because });

export const normalPath = differs('shards use the normal form of a path with dot segments, or whose spelling selects another rule');
export const keptEscapes = differs('a group or a path in a variable keeps `//` and escapes');
export const keptSlash = differs('shards always behave as with preserve-trailing-slash');
export const onlyIfExact = differs('only ingress.exact takes the host from X-Forwarded-Host');
export const untrusted = differs('only the proxies of proxy-real-ip-cidr can tell the scheme, the port and the host');

// For a path that nginx refuses too, and for one that it forwards.
export const ambiguous = { status: 400, because: 'one way to read the path selects another rule, or has dot segments' };
export const ambiguousForShards = { ...ambiguous, backend: null };

export const checkedFirst = (status) => ({ status, because: 'shards check the access before they look for an endpoint' });
