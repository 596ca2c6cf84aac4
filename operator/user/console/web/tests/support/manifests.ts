// Manifests to add to the quickstart. JSON is also YAML.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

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

/** A Service of team-a with the port 80. Without an endpoint, it gets an echo backend. */
export const service = (name: string, endpoint?: string) => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { namespace: 'team-a', name, annotations: endpoint ? { 'shardway.dev/endpoints': endpoint } : undefined },
  spec: { ports: [{ port: 80 }] },
});

export const ingress = (name: string, path: string, annotations: Record<string, string> = {}) => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'Ingress',
  metadata: {
    namespace: 'team-a',
    name,
    annotations: Object.fromEntries(Object.entries(annotations).map(([key, value]) => [`nginx.ingress.kubernetes.io/${key}`, value])),
  },
  spec: {
    ingressClassName: 'nginx',
    rules: [
      {
        host: `${name}.test`,
        http: { paths: [{ path, pathType: 'Prefix', backend: { service: { name: 'shop-v1', port: { number: 80 } } } }] },
      },
    ],
  },
});

/** A self-signed certificate and its key. With 0 days, it expires at once. */
export const keyPair = (host: string, days: number) => makeKeyPair(host, days, '-key key');

/** A certificate from the CA `Issuer`, without the certificate of that CA. */
export const issuedKeyPair = (host: string, days: number) => makeKeyPair(host, days, '-force_pubkey public -CA ca -CAkey key');

function makeKeyPair(host: string, days: number, signer: string) {
  const script = `openssl ecparam -genkey -name prime256v1 -noout -out key
    openssl pkey -in key -pubout -out public
    openssl x509 -new -key key -subj /CN=Issuer -out ca
    openssl x509 -new ${signer} -subj /CN=$1 -days $2 -extfile <(echo subjectAltName=DNS:$1); echo NEXT; cat key`;
  const cwd = mkdtempSync(join(tmpdir(), 'shardway-key-'));
  const [certificate = '', key = ''] = execFileSync('bash', ['-ec', script, '-', host, String(days)], { cwd, encoding: 'utf8' }).split(
    'NEXT\n',
  );
  rmSync(cwd, { recursive: true });
  return { certificate, key };
}

/** The Gateway, the Secret and the route `name` for `NAME.team-a.test` with HTTPS. */
export function secureSite(name: string, days: number) {
  const { certificate, key } = keyPair(`${name}.team-a.test`, days);
  const metadata = { namespace: 'team-a', name };
  const listener = { name: 'https', port: 8443, protocol: 'HTTPS', tls: { certificateRefs: [{ name }] } };
  return [
    { apiVersion: 'v1', kind: 'Secret', metadata, type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } },
    {
      apiVersion: 'gateway.networking.k8s.io/v1',
      kind: 'Gateway',
      metadata,
      spec: { gatewayClassName: 'shardway', listeners: [listener] },
    },
    httpRoute(name, 'shop-v1', { parentRefs: [{ name }] }),
  ];
}
