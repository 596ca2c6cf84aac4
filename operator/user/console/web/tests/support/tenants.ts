// Manifests of tenants in any namespace.
import { httpRoute, service } from './manifests';

/** A namespace with the label `team`. */
export const namespaceOf = (team: string, name: string) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels: { team } } });

/** The Tenant of the namespaces with the label `team`. */
export const teamTenant = (team: string, spec: object = {}) => ({
  apiVersion: 'shardway.dev/v1alpha1',
  kind: 'Tenant',
  metadata: { name: team },
  spec: { namespaces: { matchLabels: { team } }, ...spec },
});

/** The Gateway `web`, which accepts the routes of all namespaces. */
export const webGateway = (namespace: string) => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind: 'Gateway',
  metadata: { namespace, name: 'web' },
  spec: {
    gatewayClassName: 'shardway',
    listeners: [{ name: 'http', port: 80, protocol: 'HTTP', allowedRoutes: { namespaces: { from: 'All' } } }],
  },
});

/** A route for a host, on the Gateway `web` of a namespace, to the Service `app`. */
export const appRoute = (namespace: string, name: string, host: string, gatewayNamespace = namespace) => ({
  ...httpRoute(name, 'app', { hostnames: [host], parentRefs: [{ namespace: gatewayNamespace, name: 'web' }] }),
  metadata: { namespace, name },
});

/** The Service `app`, with an echo backend. */
export const appService = (namespace: string) => ({ ...service('app'), metadata: { namespace, name: 'app' } });
