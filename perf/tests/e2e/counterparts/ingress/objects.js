// Turns the sites of a group into Ingresses, and gives them to `shardway up`.
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { edgeCertificate, object, secret } from '../support/gateway.js';
import { deadlineMs } from '../support/servers.js';
import { endpoints } from './backends.js';
import { certificates } from './client.js';

const { folder, data, shards } = JSON.parse(process.env.GATEWAY);
const hash = `{SHA}${createHash('sha1').update('secret').digest('base64')}`;

export const htpasswd = `ann:${hash}\n`;
export const controllerName = 'ingress-nginx-controller';
export const configMap = (name, data) => object('v1', 'ConfigMap', name, { data });
export const manifests = (objects) => objects.map((each) => `---\n${JSON.stringify(each)}\n`).join('');
export const hostOf = (site) => site.host ?? `${site.name}.demo.test`;

export const pathsOf = ({ paths = ['Prefix / app'] }) =>
  paths.map((text) => {
    const [pathType, path, backend] = text.split(' ');
    return { pathType, path, backend };
  });

// With an EndpointSlice, a Service without endpoints gets no echo backend.
function service(name, backend) {
  const slice = (port, addresses) => {
    const fields = { addressType: 'IPv4', ports: [{ name: 'web', port }], endpoints: addresses.map((address) => ({ addresses: [address] })) };
    const result = object('discovery.k8s.io/v1', 'EndpointSlice', `${name}-${port}`, fields);
    result.metadata.labels = { 'kubernetes.io/service-name': name };
    return result;
  };
  const slices = backend === 'empty' ? [slice(80, [])] : endpoints[backend].map((port) => slice(port, ['127.0.0.1']));
  return [object('v1', 'Service', name, { spec: { ports: [{ name: 'web', port: 80 }] } }), ...slices];
}

// Each site has its own Services, because some annotations apply to all routes to a port.
export function ingresses(site) {
  const parts = [site, ...(site.others ?? [])];
  const host = hostOf(site);
  const result = parts.map((part, number) => {
    const paths = pathsOf(part).map(({ backend, ...path }) => ({ ...path, backend: { service: { name: `${site.name}-${backend}`, port: { number: 80 } } } }));
    const spec = { ingressClassName: 'nginx', rules: [{ host, http: { paths } }], tls: site.tls && [{ hosts: [host], secretName: 'edge' }] };
    const ingress = object('networking.k8s.io/v1', 'Ingress', `${site.name}-${number}`, { spec });
    const annotations = Object.entries(part.annotations ?? {}).map(([name, value]) => [`nginx.ingress.kubernetes.io/${name}`, String(value)]);
    Object.assign(ingress.metadata, { annotations: Object.fromEntries(annotations), creationTimestamp: `2020-01-0${number + 1}T00:00:00Z` });
    return ingress;
  });
  const backends = new Set(parts.flatMap(pathsOf).map(({ backend }) => backend));
  return [...result, ...[...backends].flatMap((backend) => service(`${site.name}-${backend}`, backend))];
}

const common = [
  { apiVersion: 'networking.k8s.io/v1', kind: 'IngressClass', metadata: { name: 'nginx' }, spec: { controller: 'shardway.dev/gateway-controller' } },
  secret('edge', { 'tls.crt': edgeCertificate.cert, 'tls.key': edgeCertificate.key }, 'kubernetes.io/tls'),
  secret('users', { auth: htpasswd }),
  secret('clients', { 'ca.crt': certificates.ann.ca }),
  secret('user-map', { ann: hash }),
  ...service('authorizer', 'authorizer'),
  ...service('pages', 'pages'),
];

// Replaces the previous group. Returns a function that gives the shared address on one shard.
export async function serve(group) {
  const maps = Object.entries({ ...group.maps, [controllerName]: group.data ?? {} }).map(([name, keys]) => configMap(name, keys));
  const all = [...common, ...maps, ...group.sites.flatMap(ingresses)];
  writeFileSync(`${folder}/.new`, manifests(all));
  renameSync(`${folder}/.new`, `${folder}/sites.yaml`);
  const names = all.filter(({ kind }) => kind === 'Ingress').map(({ metadata }) => metadata.name);
  const wait = ['--data', data, 'wait', '--namespace=demo', `--timeout=${deadlineMs / 1000}s`, 'ingress', ...names];
  for (const flag of ['--for=create', '--for=Propagated']) await promisify(execFile)(`${process.env.SHARDWAY_BIN_DIR}/shardway`, [...wait, flag]);
  const { admin } = JSON.parse(readFileSync(`${data}/operator.json`, 'utf8'));
  const bindings = await (await fetch(`http://${admin}/api/v1/bindings`, { headers: { connection: 'close' } })).json();
  const targetPort = (port) => bindings.find((each) => each.namespace === 'shardway-system' && each.port === port).targetPort;
  return (shard) => ({ host: shards[shard], ports: { http: targetPort(80), https: targetPort(443) } });
}
