// The flags that a client, a backend or a manifest causes on shards that have room.
import { constants } from 'node:http2';
import type { Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { documents, keyPair, tenant } from '../support/manifests';
import { type Address, addressOf, head, listen, sendTcp, sendTls, site } from '../support/sites';
import { startUp } from '../support/up';
import { until } from '../support/wait';
import { firewall, http2Backend, ISSUER, issuer, tcpBackend } from './backends';
import {
  type Case,
  closed,
  dial,
  FRAME,
  frame,
  get,
  grpcCall,
  holding,
  http2,
  PADDED,
  pause,
  provoked,
  received,
  sendHttp2,
  times,
} from './clients';

const { gateway, route, service, h2cService, secret, policy, object } = site('flags');
const [budget, proxied, closing, strict, crowded] = [site('budget'), site('proxied'), site('closing'), site('strict'), site('crowded')];
const pair = keyPair('secure.test', 90);
const tls = { certificateRefs: [{ name: 'tls' }] };
const DEAD = '127.0.0.1:9';
const ref = (name: string) => ({ name, port: 80 });
const rule = (spec: object, backend = 'app') => ({ rules: [{ backendRefs: [ref(backend)], ...spec }] });
const served = (name: string, endpoint: string) => [route(name, name), service(name, endpoint)];
const servedByHttp2 = (name: string, endpoint: string) => [route(name, name), h2cService(name, endpoint)];
const guarded = (name: string, spec: object, kind = 'SecurityPolicy') => [route(name), policy(kind, name, spec)];
const extension = (name: string) => ({
  filters: [{ type: 'ExtensionRef', extensionRef: { group: 'shardway.dev', kind: 'RouteFilter', name } }],
});
const filtered = (name: string, spec: object, backend?: string) => [
  route(name, 'app', rule(extension(name), backend)),
  object('shardway.dev/v1alpha1', 'RouteFilter', name, { spec }),
];
const ofService = (apiVersion: string, kind: string, name: string, spec: object) =>
  object(apiVersion, kind, name, { spec: { targetRefs: [{ group: '', kind: 'Service', name }], ...spec } });
const limited = (name: string, limits: object) => [
  ...served(name, silent),
  ofService('shardway.dev/v1alpha1', 'BackendPolicy', name, { limits }),
];
const verified = (name: string, endpoint: string) => [
  ...served(name, endpoint),
  ofService('gateway.networking.k8s.io/v1', 'BackendTLSPolicy', name, {
    validation: { hostname: 'other.test', caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] },
  }),
];
const withoutPods = (name: string, annotations?: object) => [
  { ...service(name), metadata: { namespace: 'flags', name, annotations } },
  {
    ...object('discovery.k8s.io/v1', 'EndpointSlice', name, { addressType: 'IPv4', ports: [{ port: 80 }], endpoints: [] }),
    metadata: { namespace: 'flags', name, labels: { 'kubernetes.io/service-name': name } },
  },
];
const asleep = (name: string, timeout: string) =>
  withoutPods(name, { 'shardway.dev/wake': `deployment/${name}`, 'shardway.dev/wake-timeout': timeout });
const login = (forwardAccessToken: boolean) => ({
  oidc: {
    issuer: ISSUER,
    secretRef: { name: 'client' },
    backendRef: ref('issuer'),
    forwardAccessToken,
    endpoints: { authorization: `${ISSUER}/authorize`, token: `${ISSUER}/token`, jwks: `${ISSUER}/keys` },
  },
});
const resetting = (code: number) => http2Backend((stream) => stream.close(code));
const silent = await tcpBackend(() => {});
const NAMES = times(16, (index) => `name-${index}`);

/** The backend of each TCPRoute. Its listener has the same name. */
const TUNNELS = {
  'invalid-backend': 'absent',
  'connect-failed': 'uf',
  'no-endpoint': 'uh',
  overflow: 'uo',
  'address-refused': 'uar',
  'address-denied': 'app',
  unanswered: 'uc',
  'tunnel-broken': 'echo',
  'tunnel-idle': 'echo',
};

const revoked = (backend: string) =>
  documents(route('tunnel-revoked', backend, { parentRefs: [{ name: 'web', sectionName: 'revoked' }] }, 'TCPRoute'));

const up = await startUp(
  {
    'flags.yaml': documents(
      gateway([
        { name: 'http', port: 8080, protocol: 'HTTP', hostname: '*.test' },
        { name: 'https', port: 8443, protocol: 'HTTPS', hostname: 'secure.test', tls },
        { name: 'other', port: 8443, protocol: 'HTTPS', hostname: 'other.test', tls },
        ...['idle', 'revoked', ...Object.keys(TUNNELS)].map((name, index) => ({ name, port: 5000 + index, protocol: 'TCP' })),
      ]),
      ...Object.entries(TUNNELS).map(([name, backend]) =>
        route(name, backend, { parentRefs: [{ name: 'web', sectionName: name }] }, 'TCPRoute'),
      ),
      object('shardway.dev/v1alpha1', 'SecurityPolicy', 'address-denied', {
        spec: {
          targetRefs: [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', name: 'web', sectionName: 'address-denied' }],
          clientIPs: { allow: ['10.0.0.0/8'] },
        },
      }),
      secret('tls', pair),
      object('v1', 'ConfigMap', 'ca', { data: { 'ca.crt': pair.certificate } }),
      object('v1', 'Secret', 'users', { stringData: { auth: `ann:$2y$08$${'a'.repeat(21)}e${'a'.repeat(30)}e` } }),
      object('v1', 'Secret', 'client', { stringData: { 'client-id': 'wiki', 'client-secret': 'secret' } }),
      service(),
      service('echo', await tcpBackend((socket) => socket.write('hello'))),
      service('issuer', await issuer()),
      route('plain'),
      ...guarded('ad', { clientIPs: { allow: ['10.0.0.0/8'] } }),
      ...['uau', 'pb'].flatMap((name) => guarded(name, { basicAuth: { secretRef: { name: 'users' } } })),
      ...guarded('az', { authorization: { default: 'Deny', rules: [{ action: 'Allow', methods: ['PUT'] }] } }),
      ...guarded('pf', { clientIPs: { allow: ['10.0.0.0/88'] } }),
      ...guarded('od', { cors: { allowOrigins: ['https://app.test'] } }),
      ...guarded('csrf', { csrf: {} }),
      ...guarded('lr', login(false)),
      ...guarded('stl', login(true)),
      ...guarded('if', {
        jwt: {
          providers: [{ issuer: 'https://dead.test', audiences: ['wiki'], jwks: { uri: 'https://dead.test/keys', backendRef: ref('uf') } }],
        },
      }),
      ...guarded('uaex', { extAuth: { backendRef: ref('denies') } }),
      service(
        'denies',
        await tcpBackend((socket) => socket.end('HTTP/1.1 403 Forbidden\r\nconnection: close\r\ncontent-length: 0\r\n\r\n')),
      ),
      ...guarded('uaf', { extAuth: { backendRef: ref('uf') } }),
      ...guarded('pr', { processors: [{ name: 'waf', backendRef: ref('firewall'), timeout: '10s' }] }),
      service('firewall', await firewall()),
      ...guarded('prf', { processors: [{ name: 'waf', backendRef: ref('uf') }] }),
      ...guarded('rlp', { rateLimits: [{ name: 'all', rate: { count: 1, interval: '1m' } }] }, 'TrafficPolicy'),
      ...guarded('btl', { requestBody: { maxSize: '1Ki' } }, 'TrafficPolicy'),
      ...filtered('body', {
        bodyMatch: { contentTypes: ['application/json'], conditions: [{ from: 'JSON', name: '/model', type: 'Exact', value: 'a' }] },
      }),
      ...filtered('ptl', { pathRewrite: { pattern: '.*', substitution: '\\0\\0\\0' } }),
      route('ap', 'app', {
        rules: [{ matches: [{ path: { value: '/admin' } }], backendRefs: [ref('uf')] }, { backendRefs: [ref('app')] }],
      }),
      route('ib', 'absent'),
      route('nb', 'app', rule({ backendRefs: [{ ...ref('app'), weight: 0 }] })),
      route('ff', 'app', rule(extension('absent'))),
      route('ut', 'app', rule({ timeouts: { request: '20ms' } })),
      ...['nup', 'de'].map((name) => route(name, 'hangs', { hostnames: [`${name}.test`] }, 'GRPCRoute')),
      h2cService('hangs', await http2Backend(() => {})),
      route('uh', 'uh'),
      ...withoutPods('uh'),
      ...served('uf', DEAD),
      ...limited('uo', { connections: 1 }),
      ...limited('uq', { requests: 1, queue: 0 }),
      route('urx', 'urx', rule({ retry: { attempts: 2, codes: [503] } }, 'urx')),
      service('urx'),
      ofService('gateway.networking.x-k8s.io/v1alpha1', 'XBackendTrafficPolicy', 'urx', {
        retryConstraint: { budget: { percent: 0 }, minRetryRate: { count: 1, interval: '1h' } },
      }),
      route('udo', 'app', { rules: [{ backendRefs: NAMES.map(ref) }] }),
      ...NAMES.map((name) =>
        object('v1', 'Service', name, { spec: { type: 'ExternalName', externalName: `${name}.invalid`, ports: [{ port: 80 }] } }),
      ),
      route('uar', 'uar'),
      ...verified('ucv', await listen(createTlsServer({ cert: pair.certificate, key: pair.key }))),
      ...verified('uth', await tcpBackend((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'))),
      ...served('uc', await tcpBackend((socket) => socket.end())),
      ...served('upe', await tcpBackend((socket) => socket.end('this is not HTTP\r\n\r\n'))),
      route(
        'wce',
        'app',
        rule({
          filters: [{ type: 'ResponseHeaderModifier', responseHeaderModifier: { set: [{ name: 'Content-Encoding', value: 'gzip' }] } }],
        }),
      ),
      ...served('ur', await tcpBackend((socket) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\nshort'))),
      ...served('dc', silent),
      ...servedByHttp2('urc', await resetting(constants.NGHTTP2_CANCEL)),
      ...servedByHttp2('uro', await resetting(constants.NGHTTP2_ENHANCE_YOUR_CALM)),
      ...servedByHttp2('urs', await resetting(constants.NGHTTP2_INTERNAL_ERROR)),
      ...servedByHttp2('uhl', await tcpBackend(answerWithLongHead)),
      ...filtered('wa', { whileAsleep: { wake: false, response: { body: { inline: 'asleep' } } } }, 'wt'),
      route('wt', 'wt'),
      ...asleep('wt', '1s'),
      route('wo', 'wo'),
      ...asleep('wo', '5s'),

      budget.gateway(),
      tenant('budget', 'budget', { budget: { requestsPerSecond: 1, connections: 4 } }),
      proxied.gateway(),
      proxied.policy('ClientPolicy', 'web', { proxyProtocol: { mode: 'Required', trustedCIDRs: ['127.0.0.0/8'] } }),
      closing.gateway([
        { name: 'all', port: 8080, protocol: 'HTTP' },
        { name: 'beyond-quota', port: 8080, protocol: 'HTTP', hostname: 'closed.test' },
      ]),
      tenant('closing', 'closing', { quota: { listeners: 1 } }),
      strict.gateway([
        { name: 'http', port: 8080, protocol: 'HTTP' },
        { name: 'https', port: 8443, protocol: 'HTTPS', tls },
      ]),
      strict.secret('tls', pair),
      strict.route('plain'),
      strict.service(),
      strict.policy('ClientPolicy', 'web', {
        paths: { encodedSlash: 'Reject' },
        ingressNginx: {},
        timeouts: { handshake: '1s' },
      }),
      crowded.gateway(),
      crowded.policy('ClientPolicy', 'web', { limits: { connectionsPerClient: 1 } }),
    ),
    'revoked.yaml': revoked('echo'),
  },
  ['--shards=1'],
  {
    SHARDWAY_HEAD_TIMEOUT_S: 2,
    SHARDWAY_TUNNEL_IDLE_TIMEOUT_S: 4,
    // The resolver fails without asking a server.
    RES_OPTIONS: 'attempts:0',
  },
);

/** More frames of headers than a shard accepts for one response. */
function answerWithLongHead(socket: Socket) {
  socket.write(frame(FRAME.settings, 0, 0));
  const frames = [frame(FRAME.headers, 0, 1, [0x88]), ...times(300, () => frame(FRAME.continuation, 0, 1))];
  void pause(200).then(() => socket.write(Buffer.concat(frames)));
}

const [http, https] = [await addressOf(up, 'flags', 'http'), await addressOf(up, 'flags', 'https')];
await up.write('late.yaml', documents(service('uar', await up.operator()), ...served('ld', `${http.host}:${http.port}`)));

const request = (...parts: Parameters<typeof head>) => sendTcp(http, head(...parts));
const post = (host: string, body: string, ...lines: string[]) =>
  sendTcp(http, head(host, 'POST /', 'Content-Type: application/json', `Content-Length: ${body.length}`, ...lines) + body);
const pageOf = (name: string, kind = 'HTTPRoute', namespace = 'flags') => `/routes/${kind}/${namespace}/${name}`;
const GATEWAY = '/gateways/flags/web';

/** The route has the name of the flag, and `client` gets its host. */
const ofRoute = (flag: string, cause: string, client: (host: string) => Promise<unknown> = request, kind?: string) =>
  provoked(flag, cause, pageOf(flag.toLowerCase(), kind), () => client(`${flag.toLowerCase()}.test`));
const atOnce =
  (count: number, line: (index: number) => string = () => 'Accept: */*') =>
  (host: string) =>
    holding(
      times(count, (index) => dial(http, head(host, 'GET /', line(index)))),
      () => pause(1000),
    );

/** The TCPRoute and its listener have the name of the flag. */
async function ofTunnel(
  flag: string,
  cause: string,
  client = (address: Address): Promise<unknown> => closed(dial(address, 'hello'), 6000),
) {
  const name = flag.replace('_', '-');
  const address = await addressOf(up, 'flags', name);
  return provoked(flag, cause, pageOf(name, 'TCPRoute'), () => client(address));
}

async function ofGateway(flag: string, cause: string, namespace: string, listener: string, client: (address: Address) => Promise<unknown>) {
  const address = await addressOf(up, namespace, listener);
  return provoked(flag, cause, `/gateways/${namespace}/web`, () => client(address));
}
const sending = (bytes: string | Buffer) => (address: Address) => sendTcp(address, bytes);
const opening = (count: number) => (address: Address) =>
  holding(
    times(count, () => dial(address)),
    () => pause(100),
  );

/** Begins a login, and returns from the identity provider with its code, or with an error. */
async function logIn(host: string, error?: string) {
  const response = await request(host, 'GET /', 'Accept: text/html');
  const query = new URL(/^location: (\S+)/im.exec(response)?.[1] ?? '').searchParams;
  const cookies = [...response.matchAll(/^set-cookie: ([^;]+)/gim)].map(([, cookie]) => cookie).join('; ');
  const result = error ? `error=${error}` : `code=${query.get('nonce')}`;
  const callback = new URL(query.get('redirect_uri') ?? '').pathname;
  await request(host, `GET ${callback}?${result}&state=${query.get('state')}`, `Cookie: ${cookies}`);
}

/** A shard ends a revoked tunnel only in a second without traffic, and an idle one after 4 s. */
async function revoke(address: Address) {
  await up.write('revoked.yaml', revoked('echo'));
  await until('the tunnel', async () => {
    const socket = dial(address, 'hello');
    if (!(await received(socket))) return void socket.destroy();
    const timer = setInterval(() => socket.write('hello'), 2000).unref();
    await up.write('revoked.yaml', revoked('dc'));
    await closed(socket, 30_000).finally(() => clearInterval(timer));
    return true;
  });
}
const revokedAddress = await addressOf(up, 'flags', 'revoked');

const reset = (stream: number) => [get(stream, 'plain.test', '/delay/100'), frame(FRAME.reset, 0, stream, [0, 0, 0, 8])];
const padding = times(300, () => frame(FRAME.data, PADDED, 1, [0]));
const basic = (index: number) => `Authorization: Basic ${btoa(`ann:${index}-${Date.now()}`)}`;
const token = [{ alg: 'ES256' }, { iss: 'https://dead.test' }, {}].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
const failLogin = () => logIn('lr.test', 'server_error');

const cases: Case[] = [
  // A client stops when its flag is seen, so those that cost the most come first.
  provoked('LF', 'returned from the identity provider', GATEWAY, failLogin),
  provoked('STL', 'do not fit into cookies', GATEWAY, () => logIn('stl.test')),
  await ofGateway('no_route', 'no route is attached', 'flags', 'idle', sending('hello')),
  provoked('NFCF', 'no listener has this host', GATEWAY, () => request('elsewhere.example')),
  provoked('NR', 'no route has this host', GATEWAY, () => request('unknown.test')),
  provoked('MDR', 'belongs to another listener', GATEWAY, () => sendTls(https, 'secure.test', head('other.test'))),
  provoked('DPE', 'the request is malformed', GATEWAY, () => sendTcp(http, 'GET / HTTP/1.1\r\nno colon\r\n\r\n')),
  provoked('IP', 'has %00', GATEWAY, () => request('plain.test', 'GET /%00')),
  provoked('AP', 'in different ways', GATEWAY, () => request('ap.test', 'GET /admin%2Fusers')),
  provoked('HTL', 'headers are too large', GATEWAY, () => request('plain.test', 'GET /', `Cookie: ${'x'.repeat(100_000)}`)),
  provoked('SI', 'too slowly', GATEWAY, () => sendTcp(http, 'GET / HTTP/1.1\r\n')),
  provoked('BE', 'compressed or not UTF-8', GATEWAY, () => post('body.test', '{}', 'Content-Encoding: gzip')),
  provoked('BM', 'malformed or ambiguous', GATEWAY, () => post('body.test', '{"model":')),
  provoked('NSV', 'the method is CONNECT', GATEWAY, () => request('plain.test:80', 'CONNECT plain.test:80')),
  provoked('LD', 'lead back to a Gateway', GATEWAY, () => request('ld.test')),
  provoked('no_listener', 'no listener can serve this server name', GATEWAY, () => sendTls(https, 'elsewhere.example')),
  provoked('tls', 'the TLS handshake has failed', GATEWAY, () => sendTcp(https, head('secure.test'))),
  provoked('tls_left', 'has left during the TLS handshake', GATEWAY, () => closed(dial(https, '\x16').end(), 1000)),
  provoked('no_request', 'no request in time', GATEWAY, () => sendTcp(http, '')),
  provoked('resets', 'reset too many requests', GATEWAY, () => sendTcp(http, http2(...times(250, (index) => reset(2 * index + 1)).flat()))),
  provoked('http2_limit', 'a limit of its HTTP/2', GATEWAY, () => sendTcp(http, http2(get(1, 'dc.test', '/', 0), ...padding))),
  ofRoute('PB', 'passwords wait for their check', atOnce(24, basic)),
  ofRoute('PTL', 'too long for a rewrite', (host) => request(host, `GET /${'a'.repeat(40_000)}`)),
  ofRoute('UDO', 'too many DNS names', (host) => closed(dial(http, http2(...times(64, (index) => get(2 * index + 1, host)))), 1000)),
  ofRoute('WO', 'too many requests wait', (host) =>
    sendHttp2(
      http,
      times(110, () => ({ ':authority': host })),
    ),
  ),
  ofRoute('AD', 'refuses the client IP'),
  ofRoute('UAU', 'no valid password'),
  ofRoute('AZ', 'an authorization rule denies'),
  ofRoute('LR', 'sent to the identity provider', failLogin),
  ofRoute('IF', 'identity provider is not available', (host) => request(host, 'GET /', `Authorization: Bearer ${token.join('.')}`)),
  ofRoute('PF', 'a policy is invalid'),
  ofRoute('OD', 'CORS does not allow', (host) =>
    request(host, 'OPTIONS /', 'Origin: https://other.example', 'Access-Control-Request-Method: GET'),
  ),
  ofRoute('CSRF', 'from another site', (host) => post(host, '', 'Origin: https://other.example', 'Sec-Fetch-Site: cross-site')),
  ofRoute('UAEX', 'authorizer has denied'),
  ofRoute('UAF', 'authorizer is unreachable'),
  ofRoute('PR', 'such as a firewall, has answered'),
  ofRoute('PRF', 'processor is unreachable'),
  ofRoute('RLP', 'a rate limit refuses'),
  ofRoute('BTL', 'body is too large', (host) => post(host, 'x'.repeat(2000))),
  ofRoute('IB', 'does not resolve'),
  ofRoute('NB', 'no backend with a weight'),
  ofRoute('FF', 'a filter cannot run'),
  ofRoute('UT', 'within the timeout', (host) => request(host, 'GET /delay/300')),
  ofRoute('DE', 'deadline of the gRPC client', (host) => sendHttp2(http, [grpcCall(host, { 'grpc-timeout': '50m' })]), 'GRPCRoute'),
  ofRoute('NUP', 'the backend uses HTTP/2', (host) => request(host, 'GET /a/b', 'Connection: Upgrade', 'Upgrade: websocket'), 'GRPCRoute'),
  ofRoute('UH', 'the Service has no endpoint'),
  ofRoute('UF', 'is refused or times out'),
  ofRoute('UO', 'too many connections', atOnce(3)),
  ofRoute('UQ', 'their limit of requests', atOnce(3)),
  ofRoute('URX', 'the retry budget is used up', (host) => request(host, 'GET /status/503')),
  ofRoute('UAR', 'must not reach the address'),
  ofRoute('UCV', 'does not pass its BackendTLSPolicy'),
  ofRoute('UTH', 'handshake with the backend'),
  ofRoute('UC', 'before its response'),
  ofRoute('UPE', 'is malformed'),
  ofRoute('UR', 'within its response'),
  ofRoute('WCE', 'a compression that the body does not have'),
  ofRoute('URC', 'has cancelled the HTTP/2 stream'),
  ofRoute('URO', 'because it is overloaded'),
  ofRoute('URS', 'has reset the HTTP/2 stream'),
  ofRoute('UHL', 'a limit of the HTTP/2 connection'),
  ofRoute('DC', 'the client has left', atOnce(1)),
  ofRoute('WA', 'whileAsleep has answered'),
  ofRoute('WT', 'has not started in time'),
  await ofTunnel('invalid_backend', 'does not resolve'),
  await ofTunnel('connect_failed', 'is refused or times out'),
  await ofTunnel('no_endpoint', 'the Service has no endpoint'),
  await ofTunnel('overflow', 'too many connections', opening(3)),
  await ofTunnel('address_refused', 'must not reach the address'),
  await ofTunnel('address_denied', 'refuses the client IP'),
  await ofTunnel('unanswered', 'sends no byte'),
  await ofTunnel('tunnel_idle', 'idle for too long'),
  await ofTunnel('tunnel_broken', 'has reset the connection', async (address) => {
    const socket = dial(address, 'hello');
    await received(socket);
    socket.resetAndDestroy();
  }),
  await ofGateway('RL', 'a rate limit of the tenant', 'budget', 'http', (address) =>
    Promise.all(times(3, () => sendTcp(address, head('a.test')))),
  ),
  await ofGateway('budget', 'a limit of the tenant for connections', 'budget', 'http', opening(8)),
  await ofGateway('proxy_protocol', 'the PROXY header is missing', 'proxied', 'http', sending(head('a.test'))),
  await ofGateway('LC', 'cannot be served', 'closing', 'all', sending(head('closed.test'))),
  await ofGateway('ES', 'has an encoded slash', 'strict', 'http', sending(head('plain.test', 'GET /a%2Fb'))),
  await ofGateway('TR', 'the method is TRACE', 'strict', 'http', sending(head('plain.test', 'TRACE /'))),
  await ofGateway('client_limit', 'one client IP has too many', 'crowded', 'http', opening(3)),
  await ofGateway('tls_timeout', 'has taken too long', 'strict', 'https', sending('\x16')),
  // These take 15 to 25 s, so they come last.
  provoked('tunnel_revoked', 'no route leads to the backend', pageOf('tunnel-revoked', 'TCPRoute'), () => revoke(revokedAddress)),
  provoked('ping_timeout', 'has not answered a PING', GATEWAY, () => closed(dial(http, http2(get(1, 'dc.test'))), 40_000)),
];

export const ordinary = { up, cases };
