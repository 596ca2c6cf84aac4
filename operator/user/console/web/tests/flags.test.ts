// Real clients provoke response flags and connection flags. The page of the route or of the Gateway must show each with its cause.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { after, test } from 'node:test';
import { newTab, open, shows } from './support/browser';
import { documents, keyPair, tenant } from './support/manifests';
import { addressOf, head, repeat, sendTcp, sendTls, site } from './support/sites';
import { startUp } from './support/up';

/** Returns the address of a backend that treats each request with `answer`. */
async function backend(answer: (socket: Socket) => void) {
  const server = createServer((socket) => socket.on('error', () => {}).once('data', () => answer(socket)));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const { gateway, route, service, policy, object } = site('flags');
const { certificate, key } = keyPair('secure.test', 90);
const tls = { certificateRefs: [{ name: 'tls' }] };
const rule = (spec: object) => ({ rules: [{ backendRefs: [{ name: 'app', port: 80 }], ...spec }] });
const served = (name: string, endpoint: string) => [route(name, name), service(name, endpoint)];
const guarded = (name: string, spec: object, kind = 'SecurityPolicy') => [route(name), policy(kind, name, spec)];
const authorizer = (name: string) => ({ extAuth: { backendRef: { name, port: 80 } } });
const [budget, proxied] = [site('budget'), site('proxied')];

const up = await startUp({
  'flags.yaml': documents(
    gateway([
      { name: 'http', port: 8080, protocol: 'HTTP', hostname: '*.test' },
      { name: 'https', port: 8443, protocol: 'HTTPS', hostname: 'secure.test', tls },
      { name: 'other', port: 8443, protocol: 'HTTPS', hostname: 'other.test', tls },
      { name: 'idle', port: 5000, protocol: 'TCP' },
      { name: 'missing', port: 5001, protocol: 'TCP' },
      { name: 'refused', port: 5002, protocol: 'TCP' },
    ]),
    object('v1', 'Secret', 'tls', { type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } }),
    object('v1', 'Secret', 'users', { stringData: { auth: 'ann:$apr1$VXHS3eM2$igsklLHPzwCozu3L6uB2s0' } }),
    service(),
    route('plain'),
    ...guarded('ad', { clientIPs: { allow: ['10.0.0.0/8'] } }),
    ...guarded('uau', { basicAuth: { secretRef: { name: 'users' } } }),
    ...guarded('pf', { clientIPs: { allow: ['10.0.0.0/88'] } }),
    ...guarded('od', { cors: { allowOrigins: ['https://app.test'] } }),
    ...guarded('csrf', { csrf: {} }),
    ...guarded('uaex', authorizer('denies')),
    service('denies', await backend((socket) => socket.end('HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-length: 0\r\n\r\n'))),
    ...guarded('uaf', authorizer('uf')),
    ...guarded('rlp', { rateLimits: [{ name: 'all', rate: { count: 1, interval: '1m' } }] }, 'TrafficPolicy'),
    route('ib', 'absent'),
    route('nb', 'app', rule({ backendRefs: [{ name: 'app', port: 80, weight: 0 }] })),
    route(
      'ff',
      'app',
      rule({ filters: [{ type: 'ExtensionRef', extensionRef: { group: 'shardway.dev', kind: 'RouteFilter', name: 'absent' } }] }),
    ),
    route('ut', 'app', rule({ timeouts: { request: '20ms' } })),
    ...served('uf', '127.0.0.1:9'),
    ...served('uc', await backend((socket) => socket.end())),
    ...served('upe', await backend((socket) => socket.end('this is not HTTP\r\n\r\n'))),
    ...served('ur', await backend((socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\nshort'))),
    route('invalid-backend', 'absent', { parentRefs: [{ name: 'web', sectionName: 'missing' }] }, 'TCPRoute'),
    route('connect-failed', 'uf', { parentRefs: [{ name: 'web', sectionName: 'refused' }] }, 'TCPRoute'),
    budget.gateway(),
    tenant('budget', 'budget', { budget: { requestsPerSecond: 1 } }),
    proxied.gateway(),
    proxied.policy('ClientPolicy', 'web', { proxyProtocol: { mode: 'Required', trustedCIDRs: ['127.0.0.0/8'] } }),
  ),
});

const [http, https] = [await addressOf(up, 'flags', 'http'), await addressOf(up, 'flags', 'https')];
const GATEWAY = '/gateways/flags/web';
/** A flag, its cause, the page that must show both, and a client that provokes it. */
type Case = [string, string, string, () => unknown];

const ofRoute = (flag: string, cause: string, start?: string, ...lines: string[]): Case => {
  const name = flag.toLowerCase();
  return [flag, cause, `/routes/HTTPRoute/flags/${name}`, () => sendTcp(http, head(`${name}.test`, start, ...lines))];
};
const ofListener = (flag: string, cause: string, text: string): Case => [flag, cause, GATEWAY, () => sendTcp(http, text)];
async function ofPort(flag: string, cause: string, page: string, namespace: string, listener?: string): Promise<Case> {
  const address = await addressOf(up, namespace, listener);
  return [flag, cause, page, () => sendTcp(address, head('plain.test'))];
}

const CASES: Case[] = [
  ofListener('NFCF', 'no listener has this host', head('elsewhere.example')),
  ofListener('NR', 'no route has this host', head('unknown.test')),
  ofListener('DPE', 'the request is malformed', 'GET / HTTP/1.1\r\nno colon\r\n\r\n'),
  ofListener('IP', 'the request is malformed', head('plain.test', 'GET /%00')),
  ofListener('HTL', 'headers are too large', head('plain.test', 'GET /', `Cookie: ${'x'.repeat(100_000)}`)),
  ofListener('NSV', 'the method is CONNECT', head('plain.test:80', 'CONNECT plain.test:80')),
  ['MDR', 'belongs to another listener', GATEWAY, () => sendTls(https, 'secure.test', head('other.test'))],
  ['no_listener', 'no listener can serve this server name', GATEWAY, () => sendTls(https, 'elsewhere.example')],
  ['tls', 'the TLS handshake has failed', GATEWAY, () => sendTcp(https, head('secure.test'))],
  await ofPort('no_route', 'no route is attached', GATEWAY, 'flags', 'idle'),
  await ofPort('RL', 'a rate limit of the tenant', '/gateways/budget/web', 'budget'),
  await ofPort('proxy_protocol', 'the PROXY header is missing', '/gateways/proxied/web', 'proxied'),
  await ofPort('invalid_backend', 'does not resolve', '/routes/TCPRoute/flags/invalid-backend', 'flags', 'missing'),
  await ofPort('connect_failed', 'is refused or times out', '/routes/TCPRoute/flags/connect-failed', 'flags', 'refused'),
  ofRoute('AD', 'refuses the client IP'),
  ofRoute('UAU', 'no valid password'),
  ofRoute('PF', 'a policy is invalid'),
  ofRoute('OD', 'CORS does not allow', 'OPTIONS /', 'Origin: https://other.example', 'Access-Control-Request-Method: GET'),
  ofRoute('CSRF', 'from another site', 'POST /', 'Origin: https://other.example', 'Sec-Fetch-Site: cross-site', 'Content-Length: 0'),
  ofRoute('UAEX', 'authorizer has denied'),
  ofRoute('UAF', 'authorizer is unreachable'),
  ofRoute('RLP', 'a rate limit refuses'),
  ofRoute('IB', 'does not resolve'),
  ofRoute('NB', 'no backend with a weight'),
  ofRoute('FF', 'a filter cannot run'),
  ofRoute('UT', 'within the timeout', 'GET /delay/300'),
  ofRoute('UF', 'is refused or times out'),
  ofRoute('UC', 'before its response'),
  ofRoute('UPE', 'is malformed'),
  ofRoute('UR', 'within its response'),
];
after(repeat(CASES.map(([, , , client]) => client)));

test('each flag is on its page, with its cause', async (t) => {
  const tab = await newTab(t, up.url);
  for (const [flag, cause, page] of CASES) {
    await t.test(flag, async () => {
      if (!tab.url().endsWith(page)) await open(tab, page);
      await shows(tab.getByRole('row').filter({ has: tab.getByText(flag, { exact: true }) }), cause);
    });
  }
});
