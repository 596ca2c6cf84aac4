// Outages that the dashboards of gateways tend to miss. None may look healthy in any view, and each is one incident with its cause.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { after, test, type TestContext } from 'node:test';
import { connect as connectTls } from 'node:tls';
import type { GatewayRow, Health, Incident, Page, RouteDetail, ServiceRow } from '../src/api/types';
import { answerCall, http2Backend, tcpBackend } from './flags/backends';
import { grpcCall, sendHttp2, times } from './flags/clients';
import { checkAccessibility, checkWidth, newTab, open, screenshot, shows } from './support/browser';
import { startLogin } from './support/login';
import { documents, issuedKeyPair, keyPair, tenant } from './support/manifests';
import { startSharded } from './support/sharded';
import { addressOf, head, repeat, sendTcp, sendTls, sendUdp, site } from './support/sites';
import { startUp } from './support/up';
import { until } from './support/wait';

const plain = (namespace: string, spec: object = {}) => {
  const { gateway, route, service } = site(namespace);
  return [gateway(), route('shop', 'app', spec), service()];
};

function withClientCertificates(namespace: string, allowedRoutes: object = {}) {
  const { gateway, route, service, object } = site(namespace);
  const { certificate, key } = keyPair('*.test', 90);
  const listener = { name: 'https', port: 8443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'tls' }] }, allowedRoutes };
  const validation = { caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'ca' }] };
  return [
    object('v1', 'Secret', 'tls', { type: 'kubernetes.io/tls', stringData: { 'tls.crt': certificate, 'tls.key': key } }),
    object('v1', 'ConfigMap', 'ca', { data: { 'ca.crt': certificate } }),
    gateway([listener], { tls: { frontend: { default: { validation } } } }),
    route('shop'),
    service(),
  ];
}

function stream(namespace: string, protocol: string) {
  const { gateway, route, service } = site(namespace);
  return [
    gateway([{ name: 'db', port: 5432, protocol }]),
    route('shop', 'app', {}, `${protocol}Route`),
    service('app', '127.0.0.1:9', protocol),
  ];
}

/** A Gateway with HTTP and HTTPS, whose certificate is for `host`. */
function secure(namespace: string, host: string, days: number, spec: object = {}, issue = keyPair) {
  const { gateway, route, service, secret } = site(namespace);
  const https = { name: 'https', port: 8443, protocol: 'HTTPS', tls: { certificateRefs: [{ name: 'tls' }] } };
  const http = { name: 'http', port: 8080, protocol: 'HTTP' };
  return [secret('tls', issue(host, days)), gateway([https, http]), route('shop', 'app', spec), service()];
}

function withBackend(namespace: string, endpoints: string, spec: object = {}) {
  const { gateway, route, service } = site(namespace);
  return [gateway(), route('shop', 'app', spec), service('app', endpoints)];
}

const answering = (status: string, ...lines: string[]) =>
  tcpBackend((socket) => socket.end([`HTTP/1.1 ${status}`, 'connection: close', 'content-length: 0', ...lines, '', ''].join('\r\n')));
const toHttps = { rules: [{ filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https' } }] }] };
const [guest, shared, grpc, moved] = [site('guest'), site('shared'), site('grpc'), site('moved')];
const [keyed, throttled, unready, verified] = [site('keyed'), site('throttled'), site('unready'), site('verified')];
const [keyless, guarded, signed] = [site('keyless'), site('guarded'), site('signed')];
const JWKS = JSON.stringify({ keys: [generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey.export({ format: 'jwk' })] });
const modern = site('modern');
const withoutCredentials = {
  filters: [{ type: 'RequestHeaderModifier', requestHeaderModifier: { remove: ['authorization'] } }],
  backendRefs: [{ name: 'app', port: 80 }],
};
const HEALTHY = ['scanned', 'probed', 'moved', 'behind-cdn', 'one-dead'];
/** The namespace, the object that has the problem, its cause and its fix. */
const OUTAGES: [string, string, RegExp, RegExp][] = [
  ['limited', 'Gateway', /got 429 \(RL\): a rate limit of the tenant/, /raise the budget in the Tenant/],
  ['typo', 'Gateway', /got 404 \(NR\): no route has this host; for example http:..shop.test/, /check hostnames/],
  [
    'mutual',
    'Gateway',
    /connections .* failed \(tls\): the TLS handshake has failed.* tls:..shop.test.*no certificates.*from the CA in ConfigMap mutual.ca/,
    /client certificate/,
  ],
  ['tcp', 'TCPRoute', /connections for tcp.app:80 .* failed \(connect_failed\)/, /listens on the targetPort/],
  [
    'udp',
    'UDPRoute',
    /connections for udp.app:80.* failed \(connect_failed\): the backend refuses the datagrams/,
    /listens on the targetPort/,
  ],
  ['slow', 'HTTPRoute', /slower than the objective of 500 ms; the slowest backend is slow.app:80/, /why the backend is slow/],
  ['rewritten', 'HTTPRoute', /got 404: the backend itself has refused the request/, /the path that the backend gets/],
  ['one-bad', 'HTTPRoute', /for one-bad.app:80 .* got 500: the backend itself has answered with an error/, /read the log of the backend/],
  ['grpc', 'GRPCRoute', /got gRPC status 14 UNAVAILABLE: the backend itself has answered with an error/, /read the log of the backend/],
  ['misnamed', 'HTTPRoute', /no certificate of its listener is for shop.test \(but for other.test\)/, /add a certificate for this host/],
  ['expired', 'HTTPRoute', /its certificate has expired/, /renew the certificate/],
  ['late', 'HTTPRoute', /504 \(UT\).*has given up after .*; the route sets timeouts.request 50 ms/, /raise the timeouts/],
  ['all-dead', 'HTTPRoute', /the newest error: connection refused.*127.0.0.1:13.*127.0.0.1:9/, /listens on the targetPort/],
  ['keyed', 'HTTPRoute', /an API key that the Secret does not have.*apiKey of the policy: keys in/, /send a key from the Secret/],
  ['keyless', 'HTTPRoute', /no credentials in the place where the policy expects them/, /send a key from the Secret/],
  ['guarded', 'HTTPRoute', /the Secret does not have this user/, /add the user/],
  ['signed', 'HTTPRoute', /the newest error: the issuer is unknown/, /correct the issuer/],
  ['unchained', 'Gateway', /no intermediate certificate, only the leaf from CN=Issuer/, /append the intermediate certificates/],
  ['modern', 'Gateway', /the client speaks at most TLS 1.2, but the ClientPolicy requires TLS 1.3/, /support the TLS versions/],
  ['cookies', 'HTTPRoute', /its response headers are too large/, /correct the response/],
  ['only-h2', 'HTTPRoute', /it speaks only HTTP.2, so the port of its Service needs appProtocol/, /protocol of the port/],
  ['only-tls', 'HTTPRoute', /it expects TLS, so its Service needs a BackendTLSPolicy/, /protocol of the port/],
  ['stripped', 'HTTPRoute', /got 401: .* a filter of the route removes the header authorization/, /after the filters/],
  ['no-http', 'HTTPRoute', /its answer is not HTTP/, /check its targetPort/],
  ['large-head', 'Gateway', /got 431 \(HTL\).*for example http:..shop.test/, /smaller cookies/],
  ['only-get', 'Gateway', /no rule matches; for example DELETE http:..shop.test/, /similar rules/],
  ['dead-end', 'HTTPRoute', /redirects to port 8443 of the same host, on which its Gateway has no listener/, /add a listener/],
  ['throttled', 'HTTPRoute', /429 \(RLP\).*rateLimits of the policy: .*1/, /raise the rate/],
  ['verified', 'HTTPRoute', /BackendTLSPolicy verified.app expects TLS with a certificate for app.test/, /this port speaks TLS/],
  ['looping', 'HTTPRoute', /on the listener https the redirect leads back to the same rule/, /with sectionName/],
  ['redirecting', 'HTTPRoute', /the backend redirecting.app:80 has redirected \d+ of \d+ requests/, /X-Forwarded-Proto/],
];

/** A busy machine makes backends slow, which would be a further incident. The Tenant `limited` has its own settings. */
const PATIENT = ['calm', ...HEALTHY, ...OUTAGES.map(([name]) => name)].filter((name) => !['slow', 'limited'].includes(name));

const up = await startUp({
  'outages.yaml': documents(
    ...PATIENT.map((name) => tenant(name, name, { objectives: { latencyMilliseconds: 30_000 } })),
    ...plain('calm'),
    ...secure('scanned', 'shop.test', 90),
    ...secure('misnamed', 'other.test', 90),
    ...secure('expired', 'shop.test', 0),
    ...secure('behind-cdn', 'origin.test', 90),
    ...secure('looping', 'shop.test', 90, toHttps),
    ...secure('moved', '*.test', 90, { ...toHttps, parentRefs: [{ name: 'web', sectionName: 'http' }] }),
    moved.route('secure', 'app', { hostnames: ['shop.test'], parentRefs: [{ name: 'web', sectionName: 'https' }] }),
    ...withBackend('redirecting', await answering('301 Moved Permanently', 'location: https://shop.test/')),
    ...withBackend('one-bad', `${await answering('200 OK')},${await answering('500 Internal Server Error')}`),
    ...withBackend('one-dead', `${await answering('200 OK')},127.0.0.1:9`),
    ...withBackend('probed', await answering('404 Not Found')),
    grpc.gateway(),
    grpc.route('shop', 'app', {}, 'GRPCRoute'),
    grpc.h2cService('app', await http2Backend((stream) => answerCall(stream, 14))),
    ...plain('limited'),
    tenant('limited', 'limited', { budget: { requestsPerSecond: 1 } }),
    ...plain('slow'),
    ...plain('late', { rules: [{ backendRefs: [{ name: 'app', port: 80 }], timeouts: { request: '50ms' } }] }),
    ...plain('dangling', { rules: [{ backendRefs: [{ name: 'gone', port: 80 }] }] }),
    ...withBackend('all-dead', '127.0.0.1:9,127.0.0.1:13'),
    ...plain('keyed'),
    keyed.object('v1', 'Secret', 'keys', { stringData: { robot: 'key-of-robot' } }),
    keyed.policy('SecurityPolicy', 'shop', { apiKey: { secretRef: { name: 'keys' }, from: [{ type: 'Query', name: 'key' }] } }),
    ...plain('keyless'),
    keyless.object('v1', 'Secret', 'keys', { stringData: { robot: 'key-of-robot' } }),
    keyless.policy('SecurityPolicy', 'shop', { apiKey: { secretRef: { name: 'keys' }, from: [{ type: 'Query', name: 'key' }] } }),
    ...plain('guarded'),
    guarded.object('v1', 'Secret', 'users', { stringData: { auth: 'ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=' } }),
    guarded.policy('SecurityPolicy', 'shop', { basicAuth: { secretRef: { name: 'users' } } }),
    ...plain('signed'),
    signed.object('v1', 'ConfigMap', 'keys', { data: { jwks: JWKS } }),
    signed.policy('SecurityPolicy', 'shop', {
      jwt: { providers: [{ issuer: 'https://id.test', audiences: ['shop'], jwks: { configMapRef: { name: 'keys', key: 'jwks' } } }] },
    }),
    ...secure('unchained', 'shop.test', 90, {}, issuedKeyPair),
    ...withBackend('cookies', await answering('200 OK', `set-cookie: a=${'a'.repeat(70_000)}`)),
    ...withBackend('only-h2', await http2Backend((stream) => answerCall(stream, 0))),
    ...withBackend('only-tls', await tcpBackend((socket) => socket.end(Buffer.from([21, 3, 3, 0, 2, 2, 10])))),
    ...withBackend('stripped', await answering('401 Unauthorized'), { rules: [withoutCredentials] }),
    ...secure('modern', 'shop.test', 90),
    modern.object('shardway.dev/v1alpha1', 'ClientPolicy', 'tls', {
      spec: { targetRefs: [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', name: 'web' }], tls: { minVersion: '1.3' } },
    }),
    ...withBackend('no-http', await tcpBackend((socket) => socket.end('-ERR unknown command\r\n'))),
    ...plain('large-head'),
    ...plain('only-get', { rules: [{ matches: [{ method: 'GET' }], backendRefs: [{ name: 'app', port: 80 }] }] }),
    ...plain('dead-end', { rules: [{ filters: [{ type: 'RequestRedirect', requestRedirect: { scheme: 'https', port: 8443 } }] }] }),
    ...withBackend('no-ca', await answering('200 OK')),
    site('no-ca').object('gateway.networking.k8s.io/v1', 'BackendTLSPolicy', 'app', {
      spec: {
        targetRefs: [{ group: '', kind: 'Service', name: 'app' }],
        validation: { hostname: 'app.test', caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'gone' }] },
      },
    }),
    ...plain('throttled'),
    throttled.policy('TrafficPolicy', 'shop', { rateLimits: [{ name: 'all', rate: { count: 1, interval: '1m' } }] }),
    ...plain('unready'),
    unready.object('discovery.k8s.io/v1', 'EndpointSlice', 'app', {
      metadata: { namespace: 'unready', name: 'app', labels: { 'kubernetes.io/service-name': 'app' } },
      addressType: 'IPv4',
      ports: [{ name: '', port: 9 }],
      endpoints: [{ addresses: ['127.0.0.1'], conditions: { ready: false } }],
    }),
    ...withBackend('verified', await answering('200 OK')),
    verified.object('gateway.networking.k8s.io/v1', 'BackendTLSPolicy', 'app', {
      spec: {
        targetRefs: [{ group: '', kind: 'Service', name: 'app' }],
        validation: { hostname: 'app.test', wellKnownCACertificates: 'System' },
      },
    }),
    ...plain('rewritten'),
    ...withClientCertificates('mutual', { namespaces: { from: 'All' } }),
    guest.route('wiki', 'app', { parentRefs: [{ namespace: 'mutual', name: 'web' }] }),
    guest.service(),
    ...stream('tcp', 'TCP'),
    ...stream('udp', 'UDP'),
    shared.gateway(),
    shared.service('app', '127.0.0.1:9'),
    ...['one', 'two', 'three'].map((name) => shared.route(name)),
  ),
  'moving.yaml': documents(...plain('unplugged'), ...plain('overtaken')),
  'typo.yaml': documents(...plain('typo', { hostnames: ['shpo.test'] })),
});

async function get(namespace: string, host = 'shop.test', path = '/') {
  const address = await addressOf(up, namespace);
  return () => sendTcp(address, head(host, `GET ${path}`));
}
const [mutual, udp, limited] = [await addressOf(up, 'mutual'), await addressOf(up, 'udp'), await get('limited')];
async function getSecurely(namespace: string) {
  const address = await addressOf(up, namespace, 'https');
  return () => sendTls(address, 'shop.test');
}
/** As curl does, it checks the certificate after the handshake, and leaves without a request. */
async function refuseCertificate(namespace: string) {
  const address = await addressOf(up, namespace, 'https');
  return () => {
    const socket = connectTls({ ...address, servername: 'shop.test', rejectUnauthorized: false }, () => socket.end());
    socket.on('error', () => {}).resume();
  };
}
/** OpenSSL checks the chain in the handshake, and sends an alert. */
async function distrust(namespace: string, ...more: string[]) {
  const { host, port } = await addressOf(up, namespace, 'https');
  // Reading the system's CAs would cost ten times as much as the handshake.
  const withoutCas = ['-no-CAfile', '-no-CApath', '-no-CAstore'];
  const flags = ['-connect', `${host}:${port}`, '-servername', 'shop.test', '-verify_return_error', ...withoutCas, ...more];
  return () => execFile('openssl', ['s_client', ...flags], { timeout: 5000 }, () => {}).stdin?.end();
}
async function authorize(namespace: string, credentials: string) {
  const address = await addressOf(up, namespace);
  return () => sendTcp(address, `GET / HTTP/1.1\r\nhost: shop.test\r\nauthorization: ${credentials}\r\nconnection: close\r\n\r\n`);
}
const foreignToken = [{ alg: 'ES256' }, { iss: 'https://other.test' }, {}].map((part) =>
  Buffer.from(JSON.stringify(part)).toString('base64url'),
);
const onlyGet = await addressOf(up, 'only-get');
const [calls, scanned, scannedTls] = [
  await addressOf(up, 'grpc'),
  await addressOf(up, 'scanned', 'http'),
  await addressOf(up, 'scanned', 'https'),
];
const [movedHttp, visitor] = [await addressOf(up, 'moved', 'http'), await getSecurely('scanned')];
const scan = () => [
  sendTcp(scanned, head('www.example.com')),
  sendTcp(scanned, head('example.com:443', 'CONNECT example.com:443')),
  sendTcp(scanned, 'SSH-2.0-scanner\r\n\r\n'),
  sendTcp(scannedTls, head('192.0.2.1')),
];
after(
  repeat([
    scan,
    ...times(4, () => visitor),
    await get('probed', 'shop.test', '/.git/config'),
    await refuseCertificate('misnamed'),
    await refuseCertificate('expired'),
    await getSecurely('behind-cdn'),
    await getSecurely('looping'),
    () => sendTcp(movedHttp, head('shop.test')),
    await get('redirecting'),
    await get('one-bad'),
    await get('one-dead'),
    () => sendHttp2(calls, [grpcCall('shop.test')]),
    await get('calm'),
    // Scanners ask for the IP address.
    await get('calm', '192.0.2.1', '/.env'),
    limited,
    limited,
    limited,
    await get('slow', 'shop.test', '/delay/1500'),
    await get('rewritten', 'shop.test', '/status/404'),
    await get('late', 'shop.test', '/delay/300'),
    ...(await Promise.all(['dangling', 'all-dead', 'throttled', 'unready', 'verified'].map((name) => get(name)))),
    await get('keyed', 'shop.test', '/?key=former-key'),
    await get('keyless'),
    await authorize('guarded', `Basic ${btoa('bob:password')}`),
    await authorize('signed', `Bearer ${foreignToken.join('.')}`),
    await distrust('unchained'),
    await distrust('modern', '-tls1_2'),
    ...(await Promise.all(['cookies', 'only-h2', 'only-tls', 'stripped'].map((name) => get(name)))),
    await get('no-http'),
    await authorize('large-head', `Bearer ${'x'.repeat(70_000)}`),
    () => sendTcp(onlyGet, head('shop.test', 'DELETE /')),
    await get('dead-end'),
    await get('no-ca'),
    await get('unplugged'),
    await get('overtaken'),
    await get('typo'),
    await get('tcp'),
    ...(await Promise.all(['one', 'two', 'three'].map((name) => get('shared', `${name}.test`)))),
    () => sendTls(mutual, 'shop.test'),
    () => sendUdp(udp),
  ]),
);

const health = (path: string) => up.get<Health>(`/health/${path}`);
const incidents = async (query: string) => (await up.get<Page<Incident>>(`/incidents?${query}`)).items;

for (const [namespace, kind, cause, fix] of OUTAGES) {
  test(`the outage in ${namespace} is an incident, and its object is not healthy in any view`, async (t) => {
    const name = kind === 'Gateway' ? 'web' : 'shop';
    const tab = await newTab(t, up.url);
    await open(tab, `/problems?namespace=${namespace}`);
    await shows(tab.getByRole('article'), 'Open', 'Began', cause, fix);
    await tab.getByRole('link', { name: `Details: ${kind} ${namespace}/${name}` }).click();
    await shows(tab.getByRole('region', { name: 'Causes' }), cause, fix);
    await screenshot(tab, `outage-${namespace}`);
    assert.equal((await health(`${kind}/${namespace}/${name}`)).state, 'degraded');
    for (const command of [['describe', `${kind}/${name}`], ['get', `${kind}/${name}`], ['status']])
      assert.match(await up.shardway(...command, '-n', namespace), cause, command.join(' '));
  });
}

test('a route is not healthy while its clients fail at the listener', async () => {
  for (const namespace of ['limited', 'mutual'])
    await until(namespace, async () => (await health(`HTTPRoute/${namespace}/shop`)).isFailing);
  for (const [namespace, cause] of [
    ['misnamed', /no certificate of its listener/],
    ['looping', /redirect loop/],
  ] as const) {
    await until(namespace, async () => (await health(`HTTPRoute/${namespace}/shop`)).isFailing);
    assert.match(await up.shardway('explain', 'https://shop.test:8443/', '--gateway', `${namespace}/web`), cause);
  }
  assert.match(await up.shardway('explain', `https://shop.test:${mutual.port}/`, '--gateway', 'mutual/web'), /warning: .*TLS handshake/);
});

test('a Gateway is not live while its only route has a problem that is no failure', async () => {
  for (const namespace of ['throttled', 'looping', 'rewritten'])
    await until(namespace, async () => {
      const { state, findings } = await health(`Gateway/${namespace}/web`);
      return state === 'degraded' && findings.some(({ cause }) => /routes with a problem/.test(cause));
    });
});

/** Opens the problems as this user. */
async function logIn(t: TestContext, login: string, user: string) {
  const tab = await newTab(t, login);
  await tab.goto('/problems');
  await tab.getByRole('main').locator('input, textarea').fill(user);
  await tab.locator('button[type="submit"]').click();
  return tab;
}

test('a guest learns that the platform is the cause, and nothing about its other clients', async (t) => {
  const login = await startLogin(up, { gus: ['guest'] }, {});
  const tab = await logIn(t, login, 'gus');
  await shows(tab.getByRole('article'), 'The cause is in the platform', 'The TLS handshake has failed', 'guest/wiki');
  assert.equal(await tab.getByRole('article').count(), 1);
  for (const path of ['/incidents', '/object-problems', '/routes', '/routes/HTTPRoute/guest/wiki', '/gateways/mutual/web']) {
    const response = await fetch(`${login}/api/v1${path}`, { headers: { authorization: 'Bearer gus' } });
    assert.equal(response.status, 200, path);
    assert.doesNotMatch(await response.text(), /shop|no certificates|\d+ of \d+ connections/, path);
  }
});

test('one dead backend is one incident for all its routes, and neither its Gateway nor its Service looks healthy', async (t) => {
  const [incident, ...others] = await until('three routes', async () => {
    const found = await incidents('namespace=shared');
    return found[0]?.problems.length === 3 && found;
  });
  assert.deepEqual([incident?.cause.title, others], ['The backend shared/app:80 fails', []]);
  assert.ok((await health('Gateway/shared/web')).isFailing);
  const services = await up.get<Page<ServiceRow>>('/services?failing=true&namespace=shared');
  assert.equal(services.items[0]?.backend.isFailing, true);
  assert.match(await up.get<string>(`/runbooks/${incident?.cause.runbook}`), /^# ShardwayErrorBudgetBurn/);

  const tab = await newTab(t, up.url);
  await open(tab, `/explain?url=http://one.test:8080/&gateway=shared/web`);
  await shows(tab.getByRole('main'), 'Requests of this route have a problem now', '503 (UF)');
});

test('a mistake and the errors that it causes are one incident, which begins with the mistake', async () => {
  for (const [namespace, title, mistake, symptom] of [
    [
      'dangling',
      'A referenced object is missing or not permitted',
      /dangling.gone does not exist/,
      /500 \(IB\).*Fix: correct .*dangling.gone/,
    ],
    ['expired', 'Clients refuse the certificate of a listener', /expired/, /its certificate has expired/],
  ] as const) {
    const [incident, ...others] = await until(namespace, async () => {
      const found = await incidents(`namespace=${namespace}`);
      const problems = found.flatMap(({ problems }) => problems);
      return [true, false].every((kind) => problems.some(({ isTraffic }) => isTraffic === kind)) && found;
    });
    assert.deepEqual([incident?.cause.title, others], [title, []]);
    assert.deepEqual(incident?.problems[0]?.isTraffic, false);
    assert.match(incident?.problems[0]?.message ?? '', mistake);
    assert.match(incident?.problems.at(-1)?.message ?? '', symptom);
  }
});

test('the fix for a failed handshake with a backend is about the mistake in its policy', () =>
  until('the fix', async () => {
    const { findings } = await health('HTTPRoute/no-ca/shop');
    return findings.some(({ fix }) => /^correct BackendTLSPolicy no-ca.app: .*gone does not exist/.test(fix));
  }).then(() => {}));

test('the fix for endpoints that are not ready is about their readiness', async () => {
  const [incident, ...others] = await until('the mistake and its errors', async () => {
    const found = await incidents('namespace=unready');
    return found.flatMap(({ problems }) => problems).length > 1 && found;
  });
  assert.deepEqual([incident?.cause.title, others], ['A backend has no ready endpoint', []]);
  assert.match(incident?.problems[0]?.message ?? '', /although endpoints exist; check the readiness probe/);
});

test('a healthy tenant beside them has no problem, although scanners reach it', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/gateways/calm/web');
  await shows(tab.getByRole('region', { name: 'Listener http', exact: true }), '404', 'NR');
  assert.deepEqual(await incidents('namespace=calm'), []);
  const { items } = await up.get<Page<GatewayRow>>('/gateways?namespace=calm');
  assert.equal(items[0]?.health?.state, 'live');
});

test('scanners, a redirect to HTTPS, clients that accept any certificate and a replaced endpoint are no problem', async () => {
  const requests = async (namespace: string) => (await up.get<RouteDetail>(`/routes/HTTPRoute/${namespace}/shop`)).responses.requests;
  for (const namespace of HEALTHY) {
    await until(`requests in ${namespace}`, async () => (await requests(namespace)) >= 20);
    assert.deepEqual(await incidents(`namespace=${namespace}`), [], namespace);
    for (const object of [`Gateway/${namespace}/web`, `HTTPRoute/${namespace}/shop`])
      assert.equal((await health(object)).state, 'live', object);
  }
  assert.match(await up.shardway('describe', 'httproute/shop', '-n', 'one-dead'), /127.0.0.1:9/);
});

for (const [colorScheme, width] of [
  ['light', 1280],
  ['light', 390],
  ['dark', 1280],
  ['dark', 390],
] as const) {
  test(`incidents, listeners and runbooks are accessible in ${colorScheme} colors at ${width} px`, async (t) => {
    const tab = await newTab(t, up.url, { colorScheme, viewport: { width, height: 800 } });
    for (const [path, text] of [
      ['/problems', 'the TLS handshake has failed'],
      ['/gateways/mutual/web', 'the TLS handshake has failed'],
      ['/runbooks/ShardwayShardMissing.md', 'Diagnosis'],
    ] as const) {
      await open(tab, path);
      await shows(tab.getByRole('main'), text);
      await screenshot(tab, `outage${path.replaceAll('/', '-')}-${colorScheme}`);
      await checkAccessibility(tab);
      await checkWidth(tab);
    }
  });
}

test('an incident names the change before it, ends with its correction, and stays readable', async (t) => {
  const { route } = site('calm');
  await up.write('broken.yaml', documents(route('broken', 'missing')));
  const tab = await newTab(t, up.url);
  await open(tab, '/problems?namespace=calm');
  await shows(
    tab.getByRole('article'),
    'Open',
    /The last change before it.*HTTPRoute\s+calm.broken/s,
    'Service calm/missing does not exist',
  );
  await up.write('broken.yaml', documents(route('broken')));
  await shows(tab.getByRole('main'), 'No open incidents');
  await shows(tab.getByRole('article'), 'Ended', 'Service calm/missing does not exist');

  await up.write('typo.yaml', documents(...plain('typo')));
  await until('the end of the problem', async () => (await health('Gateway/typo/web')).state === 'live');
});

test('a route whose clients no longer reach it has a problem, although no shard counts an error', async () => {
  const [unplugged, overtaken] = [site('unplugged'), site('overtaken')];
  const closer = {
    hostnames: ['shop.test'],
    rules: [{ matches: [{ path: { type: 'Exact', value: '/' } }], backendRefs: [{ name: 'app', port: 80 }] }],
  };
  const moved = [unplugged.gateway([{ name: 'http', port: 8081, protocol: 'HTTP' }]), unplugged.route('shop'), unplugged.service()];
  const namespaces = ['unplugged', 'overtaken'];
  const isSteady = async (namespace: string) => {
    const { history } = await up.get<RouteDetail>(`/routes/HTTPRoute/${namespace}/shop`);
    return history.length >= 3 && history.slice(-3).every(({ rates }) => rates.requests > 0.5);
  };
  const causes = async (namespace: string) => (await health(`HTTPRoute/${namespace}/shop`)).findings.map(({ cause }) => cause).join();
  // A busy machine can delay the reports so much that the end of the requests seems unrelated.
  for (let attempt = 1; ; attempt++) {
    for (const namespace of namespaces) await until(`steady requests in ${namespace}`, () => isSteady(namespace));
    await up.write('moving.yaml', documents(...moved, ...plain('overtaken'), overtaken.route('closer', 'app', closer)));
    const end = Date.now() + 30_000;
    const areFound = async () => (await Promise.all(namespaces.map(causes))).every((text) => text.includes('has had none'));
    await until('the warnings', async () => Date.now() > end || (await areFound()));
    if (attempt === 4 || (await areFound())) break;
    await up.write('moving.yaml', documents(...namespaces.flatMap((namespace) => plain(namespace))));
  }
  assert.match(await causes('unplugged'), /none since a listener of its Gateway changed; clients must now use HTTP on port 8081/);
  assert.match(await causes('overtaken'), /none since HTTPRoute overtaken.closer changed/);
  await until('the incident', async () =>
    (await incidents('namespace=overtaken')).some(({ cause }) => cause.title.includes('have stopped')),
  );
});

test('while no shard reports, each tenant sees that the platform is the cause', async (t) => {
  const shards = up.shards();
  t.after(() => shards.forEach((id) => process.kill(id, 'SIGCONT')));
  shards.forEach((id) => process.kill(id, 'SIGSTOP'));
  for (const path of ['Gateway/calm/web', 'HTTPRoute/calm/shop']) await until(path, async () => (await health(path)).isFailing);
  const causes = async (query: string) =>
    (await incidents(`failing=true&${query}`)).filter(({ cause }) => cause.title === 'Shards do not report');
  for (const namespace of ['calm', 'guest']) {
    const incident = await until('the incident', async () => (await causes(`namespace=${namespace}`))[0]);
    assert.ok(incident.cause.isPlatform);
    assert.deepEqual([...new Set(incident.problems.map(({ object }) => object?.namespace))], [namespace]);
  }
  assert.equal((await causes('')).length, 1);
});

test('the owner of a ListenerSet whose shards are down sees that the platform is the cause, and no other tenant', async (t) => {
  const { up, http, pauseShards, resumeShards } = await startSharded();
  const login = await startLogin(up, { mia: ['member'] }, {});
  const stopClients = repeat(['member', 'neighbour'].map((name) => () => sendTcp(http, head(`${name}.test`))));
  pauseShards();
  // A hook would run only after the one that stops the installation.
  try {
    const tab = await logIn(t, login, 'mia');
    await shows(tab.getByRole('article'), 'The cause is in the platform', 'Shards do not report', 'member/site');
    await shows(tab.getByRole('article'), 'The cause is in the platform', '503 (NSH)');
    assert.ok((await up.get<Health>('/health/HTTPRoute/member/member')).isFailing);
    for (const path of ['/incidents', '/routes/HTTPRoute/member/member', '/gateways/shardway-system/web', '/overview']) {
      const response = await fetch(`${login}/api/v1${path}`, { headers: { authorization: 'Bearer mia' } });
      assert.equal(response.status, 200, path);
      assert.doesNotMatch(await response.text(), /neighbour|team-a/, path);
    }
    for (const command of [['describe', 'httproute/member'], ['get', 'httproute/member'], ['status']])
      assert.match(await up.shardway(...command, '-n', 'member'), /contact with the operator, so all its requests can fail/);
  } finally {
    stopClients();
    resumeShards();
  }
});
