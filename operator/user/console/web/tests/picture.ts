// Takes the README's picture of the console: npm run picture
//
// It runs a real installation with several tenants under light traffic until the chart is full, which takes 6 minutes.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { ObjectProblem, Overview, Page } from '../src/api/types';
import { newTab, open } from './support/browser';
import { documents } from './support/manifests';
import { appRoute, appService, namespaceOf, teamTenant, webGateway } from './support/tenants';
import { startUp } from './support/up';
import { until } from './support/wait';

const ROOT = resolve(import.meta.dirname, '../../../../..');
const TRAFFIC_SECONDS = 330;
const TENANTS = [
  { name: 'storefront', perSecond: 24, routes: ['www', 'cart', 'search', 'images', 'reviews'] },
  { name: 'payments', perSecond: 15, routes: ['api', 'webhooks', 'invoices'] },
  { name: 'identity', perSecond: 9, routes: ['login', 'accounts'] },
  { name: 'logistics', perSecond: 5, routes: ['tracking', 'returns', 'labels', 'rates'] },
  { name: 'analytics', perSecond: 3, routes: ['events', 'reports'] },
];

process.env.SHARDWAY_BIN_DIR ??= resolve(ROOT, 'target/debug');
process.env.SHARDWAY_CHROMIUM ??= '/usr/bin/chromium';
process.env.SHARDWAY_CONSOLE_PAGE ??= resolve(import.meta.dirname, '../dist/page');

// Without them, the text has another width, and the switch for Chinese shows empty boxes.
for (const [family, debian] of [
  ['Inter', 'fonts-inter'],
  ['Noto Sans CJK SC', 'fonts-noto-cjk'],
] as const) {
  assert.ok(execFileSync('fc-list', [family]).length, `install the font ${family}; on Debian: apt-get install ${debian}`);
}

const host = (tenant: string, route: string) => `${route}.${tenant}.example.com`;

function manifests(name: string, routes: string[]): string {
  const tenant = teamTenant(name, { hostnames: [`${name}.example.com`] });
  const own = routes.map((route) => appRoute(name, route, host(name, route)));
  return documents(tenant, namespaceOf(name, name), webGateway(name), appService(name), ...own);
}

test('the picture of a healthy installation', async (t) => {
  const up = await startUp({
    'team-a.yaml': '',
    'team-b.yaml': '',
    'tls-team-a.yaml': '',
    ...Object.fromEntries(TENANTS.map(({ name, routes }) => [`${name}.yaml`, manifests(name, routes.slice(0, -1))])),
  });

  // The last route of each tenant is a recent change.
  const clients = [];
  for (const { name, perSecond, routes } of TENANTS.toReversed()) {
    const send = await up.client(`${name}/web`);
    await up.write(`${name}.yaml`, manifests(name, routes));
    await until(
      'the new route',
      async () => (await up.get<{ state: string }>(`/health/HTTPRoute/${name}/${routes.at(-1)}`)).state === 'live',
    );
    clients.push({ send, perSecond, hosts: routes.map((route) => host(name, route)) });
  }

  let isDone = false;
  const sending = clients.map(async ({ send, perSecond, hosts }, position) => {
    for (let sent = 0; !isDone; sent++) {
      const wave = 1 + 0.2 * Math.sin(Date.now() / (17_000 + 9000 * position));
      await Promise.all([send(hosts[sent % hosts.length] ?? ''), setTimeout(1000 / (perSecond * wave))]);
    }
  });
  try {
    await setTimeout(TRAFFIC_SECONDS * 1000);
    const { busiest, traffic } = await up.get<Overview>('/overview');
    assert.deepEqual([traffic.rates.failed, ...busiest.map(({ health }) => health.state)], [0, ...TENANTS.map(() => 'live')]);
    assert.deepEqual((await up.get<Page<ObjectProblem>>('/object-problems')).items, []);

    const tab = await newTab(t, up.url, { viewport: { width: 1280, height: 900 }, deviceScaleFactor: 1.5, colorScheme: 'light' });
    await open(tab, '/');
    await tab.screenshot({ path: resolve(ROOT, 'docs/images/console.png') });
  } finally {
    isDone = true;
    await Promise.all(sending);
  }
});
