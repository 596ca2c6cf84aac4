// Manifests to add to the quickstart. JSON is also YAML.

export const documents = (...objects: object[]) => objects.map((object) => JSON.stringify(object)).join('\n---\n');

/** A route of the Gateway team-a/web for the host `NAME.team-a.test`. */
export const httpRoute = (name: string, backend = 'shop-v1', spec: object = {}) => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'HTTPRoute',
  metadata: { namespace: 'team-a', name },
  spec: {
    parentRefs: [{ name: 'web' }],
    hostnames: [`${name}.team-a.test`],
    rules: [{ backendRefs: [{ name: backend, port: 80 }] }],
    ...spec,
  },
});

export const routePolicy = (kind: string, name: string, route: string, spec: object) => ({
  apiVersion: 'shardway.dev/v1alpha1',
  kind,
  metadata: { namespace: 'team-a', name },
  spec: { targetRefs: [{ group: 'gateway.networking.k8s.io', kind: 'HTTPRoute', name: route }], ...spec },
});

export const tenant = (name: string, namespace: string, spec: object = {}) => ({
  apiVersion: 'shardway.dev/v1alpha1',
  kind: 'Tenant',
  metadata: { name },
  spec: { namespaces: { matchLabels: { 'kubernetes.io/metadata.name': namespace } }, ...spec },
});
