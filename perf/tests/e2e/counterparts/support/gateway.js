// Configures the `shardway up` that tests/counterparts.rs has started, and sends requests to single shards.
import { execFile } from 'node:child_process';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { backendPort } from './backend.js';
import { certificate, deadlineMs } from './servers.js';

const { folder, data, shards, ports } = JSON.parse(process.env.GATEWAY);
const group = 'gateway.networking.k8s.io';

export const edgeCertificate = certificate('*.demo.test');
export const shardAddress = (shard, protocol = 'http:') => ({ host: shards[shard], port: ports[protocol] });
export const shardLog = (shard) => readFileSync(`${data}/shard-${shard}.log`, 'utf8');

export const object = (apiVersion, kind, name, fields) => ({ apiVersion, kind, metadata: { namespace: 'demo', name }, ...fields });
export const secret = (name, stringData, type) => object('v1', 'Secret', name, { stringData, type });

export function service(name, port, appProtocol) {
  const result = object('v1', 'Service', name, { spec: { ports: [{ port: 80, appProtocol }] } });
  result.metadata.annotations = { 'shardway.dev/endpoints': `127.0.0.1:${port}` };
  return result;
}

// A route from NAME.demo.test to the backend, with a policy for each kind in `policies`.
export function site(name, policies = {}) {
  const spec = { parentRefs: [{ name: 'edge' }], hostnames: [`${name}.demo.test`], rules: [{ backendRefs: [{ name: 'app', port: 80 }] }] };
  const targetRefs = [{ group, kind: 'HTTPRoute', name }];
  const attached = Object.entries(policies).map(([kind, fields]) => object('shardway.dev/v1alpha1', kind, name, { spec: { targetRefs, ...fields } }));
  return [object(`${group}/v1`, 'HTTPRoute', name, { spec }), ...attached];
}

// Returns when both shards serve the objects. A script calls it once.
export async function serve(...objects) {
  const tls = secret('edge', { 'tls.crt': edgeCertificate.cert, 'tls.key': edgeCertificate.key }, 'kubernetes.io/tls');
  const all = [tls, service('app', backendPort), ...objects.flat()];
  writeFileSync(`${folder}/.new`, all.map((each) => `---\n${JSON.stringify(each)}\n`).join(''));
  renameSync(`${folder}/.new`, `${folder}/sites.yaml`);
  const names = all.filter(({ kind }) => /Route|Policy/.test(kind)).map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  const wait = ['--data', data, 'wait', '--namespace=demo', `--timeout=${deadlineMs / 1000}s`, ...names];
  for (const flags of [['--for=create'], []]) await promisify(execFile)(`${process.env.SHARDWAY_BIN_DIR}/shardway`, [...wait, ...flags]);
}

// Sends a request on a new connection. The path stays as it is written. `from` is the client's address.
export function send(address, url, { method, headers, body, from = '127.0.0.1' } = {}) {
  const { protocol, host, origin } = new URL(url);
  const options = { ...address, method, path: url.slice(origin.length), headers: { host, ...headers }, localAddress: from };
  return new Promise((resolve, reject) => {
    const request = (protocol === 'https:' ? https : http).request({
      ...options,
      agent: false,
      ca: edgeCertificate.ca,
      signal: AbortSignal.timeout(deadlineMs),
    });
    request.on('response', (response) => buffer(response).then((body) => resolve({ status: response.statusCode, headers: response.headers, body }), reject));
    request.on('error', reject).end(body);
  });
}

export const sendToShard = (shard, url, request) => send(shardAddress(shard, new URL(url).protocol), url, request);

// The status of a GET on each shard.
export const statuses = (url, headers) => Promise.all([0, 1].map(async (shard) => (await sendToShard(shard, url, { headers })).status));
