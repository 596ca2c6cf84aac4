// Outages that no HTTP rule counts. None may look healthy in any view, and each is one incident with its cause.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { GatewayRow, Health, Incident, Page, ServiceRow } from '../src/api/types';
import { checkAccessibility, checkWidth, newTab, open, screenshot, shows } from './support/browser';
import { startLogin } from './support/login';
import { documents, keyPair, tenant } from './support/manifests';
import { addressOf, head, repeat, sendTcp, sendTls, sendUdp, site } from './support/sites';
import { startUp } from './support/up';
import { until } from './support/wait';

const plain = (namespace: string, spec: object = {}) => {
  const { gateway, route, service } = site(namespace);
  return [gateway(), route('shop', 'app', spec), service()];
};

function withClientCertificates(namespace: string, allowedRoutes: object = {}) {
  const { gateway, route, service, object } = site(namespace);
  const { certificate, key } = keyPair('shop.test', 90);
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

const [guest, shared] = [site('guest'), site('shared')];
const up = await startUp({
  'outages.yaml': documents(
    ...plain('calm'),
    ...plain('limited'),
    tenant('limited', 'limited', { budget: { requestsPerSecond: 1 } }),
    ...plain('slow'),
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
  'typo.yaml': documents(...plain('typo', { hostnames: ['shpo.test'] })),
});

async function get(namespace: string, host = 'shop.test', path = '/') {
  const address = await addressOf(up, namespace);
  return () => sendTcp(address, head(host, `GET ${path}`));
}
const [mutual, udp, limited] = [await addressOf(up, 'mutual'), await addressOf(up, 'udp'), await get('limited')];
after(
  repeat([
    await get('calm'),
    // Scanners ask for the IP address.
    await get('calm', '192.0.2.1', '/.env'),
    limited,
    limited,
    limited,
    await get('slow', 'shop.test', '/delay/1500'),
    await get('rewritten', 'shop.test', '/status/404'),
    await get('typo'),
    await get('tcp'),
    ...(await Promise.all(['one', 'two', 'three'].map((name) => get('shared', `${name}.test`)))),
    () => sendTls(mutual, 'shop.test'),
    () => sendUdp(udp),
  ]),
);

const health = (path: string) => up.get<Health>(`/health/${path}`);
const incidents = async (query: string) => (await up.get<Page<Incident>>(`/incidents?${query}`)).items;

/** The namespace, the object that has the problem, its cause and its fix. */
const OUTAGES: [string, string, RegExp, RegExp][] = [
  ['limited', 'Gateway', /got 429 \(RL\): a rate limit of the tenant/, /raise the budget in the Tenant/],
  ['typo', 'Gateway', /got 404 \(NR\): no route has this host; for example http:..shop.test/, /check hostnames/],
  [
    'mutual',
    'Gateway',
    /connections .* failed \(tls\): the TLS handshake has failed.* tls:..shop.test.*no certificates/,
    /client certificate/,
  ],
  ['tcp', 'TCPRoute', /connections for tcp.app:80 .* failed \(connect_failed\)/, /listens on the targetPort/],
  ['udp', 'UDPRoute', /connections for udp.app:80.* failed \(connect_failed\)/, /listens on the targetPort/],
  ['slow', 'HTTPRoute', /slower than the objective of 500 ms; the slowest backend is slow.app:80/, /why the backend is slow/],
  ['rewritten', 'HTTPRoute', /got 404: the backend itself has refused the request/, /the path that the backend gets/],
];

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
  assert.match(await up.shardway('explain', `https://shop.test:${mutual.port}/`, '--gateway', 'mutual/web'), /warning: .*TLS handshake/);
});

test('a guest learns that the platform is the cause, and nothing about its other clients', async (t) => {
  const login = await startLogin(up, { gus: ['guest'] }, {});
  const tab = await newTab(t, login);
  await tab.goto('/problems');
  await tab.getByRole('main').locator('input, textarea').fill('gus');
  await tab.locator('button[type="submit"]').click();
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
  assert.match(await (await fetch(`${up.url}/runbooks/${incident?.cause.runbook}`)).text(), /^# ShardwayErrorBudgetBurn/);

  const tab = await newTab(t, up.url);
  await open(tab, `/explain?url=http://one.test:8080/&gateway=shared/web`);
  await shows(tab.getByRole('main'), 'Requests of this route have a problem now', '503 (UF)');
});

test('a healthy tenant beside them has no problem, although scanners reach it', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/gateways/calm/web');
  await shows(tab.getByRole('region', { name: 'Listener http', exact: true }), '404', 'NR');
  assert.deepEqual(await incidents('namespace=calm'), []);
  const { items } = await up.get<Page<GatewayRow>>('/gateways?namespace=calm');
  assert.equal(items[0]?.health?.state, 'live');
});

for (const [colorScheme, width] of [
  ['light', 1280],
  ['dark', 390],
] as const) {
  test(`incidents and listeners are accessible in ${colorScheme} colors at ${width} px`, async (t) => {
    const tab = await newTab(t, up.url, { colorScheme, viewport: { width, height: 800 } });
    for (const path of ['/problems', '/gateways/mutual/web']) {
      await open(tab, path);
      await shows(tab.getByRole('main'), 'the TLS handshake has failed');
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
