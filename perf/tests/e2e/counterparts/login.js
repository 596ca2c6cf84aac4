// What a user of a site with `oidc` sees in a browser.
import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { balancer, click, cookieHeader, fetchStatus, launchOptions, logIn, newTab, redirects, seen } from './support/browser.js';
import { serve, site, statuses } from './support/gateway.js';
import { clientSecret, Provider } from './support/provider.js';
import { deadlineMs } from './support/servers.js';

const [wiki, plainWiki, blog] = ['https://wiki.demo.test', 'http://wiki.demo.test', 'https://blog.demo.test'];
const provider = await Provider.start({ origins: [wiki, plainWiki] });
// This one puts the claims into the ID token. The other one has them only at its UserInfo endpoint.
const second = await Provider.start({ origins: [blog], port: 5557, settings: { conformIdTokenClaims: false } });
const authorization = { rules: [{ action: 'Allow', claims: [{ name: 'groups', values: ['department-499'] }] }] };
await serve(
  clientSecret,
  site('wiki', { SecurityPolicy: { oidc: provider.oidc(), authorization } }),
  site('blog', { SecurityPolicy: { oidc: second.oidc(), authorization } }),
);

for (const [source, origin] of Object.entries({ UserInfo: wiki, 'the ID token': blog })) {
  test(`a user with 500 groups in ${source} gets a small cookie for both shards`, async (t) => {
    const tab = await newTab(t);
    await tab.setExtraHTTPHeaders({ 'x-email': 'root@demo.test' });
    const { url, headers } = await seen(await logIn(tab, `${origin}/a%20page?a=b&c=%26`));
    assert.deepEqual([url, headers['x-email'], headers.cookie, headers.authorization], ['/a%20page?a=b&c=%26', 'ann@demo.test', undefined, undefined]);
    for (const { name, value, secure, httpOnly } of await tab.context().cookies(origin)) {
      assert.ok(name.startsWith('__Host-') && secure && httpOnly, name);
      t.diagnostic(`${name}: ${name.length + 1 + value.length} bytes`);
    }
    const cookie = await cookieHeader(tab, origin);
    assert.ok(cookie.length < 1024, cookie);
    assert.deepEqual(await statuses(origin, { cookie }), [200, 200]);
    assert.deepEqual(await statuses(origin === wiki ? blog : wiki, { cookie }), [401, 401]);
  });
}

test('one shard completes the login that the other has begun', async (t) => {
  const first = await newTab(t, [0]);
  await first.goto(wiki);
  const moved = await newTab(t, [1]);
  await moved.context().addCookies(await first.context().cookies());
  const response = await logIn(moved, first.url());
  assert.equal((await seen(response)).headers['x-email'], 'ann@demo.test');
  assert.equal(callbacks(response), 1);
});

test('20 tabs that open at once all log in', async (t) => {
  const [earlier, first] = [await newTab(t), await newTab(t)];
  await seen(await logIn(earlier, wiki));
  await first.context().addCookies(await earlier.context().cookies(provider.url));
  const tabs = [first, ...(await Promise.all(Array.from({ length: 19 }, () => first.context().newPage())))];
  // With HTTPS, the tabs share a connection. Without it, they spread over both shards.
  for (const origin of [wiki, plainWiki]) {
    await first.context().clearCookies({ domain: 'wiki.demo.test' });
    // All tabs send their requests before one of them has a cookie.
    balancer.paused = Promise.all(tabs.map((tab) => tab.waitForRequest(`${origin}/*`)));
    const responses = await Promise.all(tabs.map((tab, number) => tab.goto(`${origin}/${number}`)));
    for (const [number, response] of responses.entries()) assert.equal((await seen(response)).url, `/${number}`);
    t.diagnostic(`${origin}: callbacks of each tab: ${responses.map(callbacks)}`);
    assert.ok((await cookieHeader(first, origin)).length < 1024);
  }
});

test('a logout ends the sessions at the Gateway and at the issuer, and scripts then get 401', async (t) => {
  const tab = await newTab(t);
  await logIn(tab, wiki);
  assert.equal(await fetchStatus(tab, '/data'), 200);
  const other = await tab.context().newPage();
  await other.goto(`${wiki}/oauth2/logout`);
  await click(other, '#logout');
  assert.equal(await other.title(), 'Logged out');
  for (const options of [{}, { method: 'POST' }, { headers: { accept: 'text/html' } }]) assert.equal(await fetchStatus(tab, '/data', options), 401);
  await tab.reload();
  assert.equal(await tab.title(), 'Log in');
});

test('denied consent, and a user without the group, end with 403', async (t) => {
  const tab = await newTab(t);
  const denied = await logIn(tab, wiki, 'deny');
  assert.deepEqual([denied.status(), callbacks(denied)], [403, 1]);
  assert.equal(await fetchStatus(tab, '/'), 401);
  const guest = await logIn(tab, wiki, 'bob');
  assert.deepEqual([guest.status(), callbacks(guest), guest.url()], [403, 1, `${wiki}/`]);
});

test('a login that has expired at the issuer begins again', async (t) => {
  const tab = await newTab(t);
  await logIn(tab, `${wiki}/page`, 'expire');
  assert.equal(await tab.title(), 'Log in');
  assert.equal((await seen(await click(tab, '#ann'))).url, '/page');
});

test("a browser that blocks the site's cookies ends with 400", async (t) => {
  const block = { setting: 2 };
  mkdirSync('profile/Default', { recursive: true });
  writeFileSync('profile/Default/Preferences', JSON.stringify({ profile: { content_settings: { exceptions: { cookies: { 'wiki.demo.test,*': block } } } } }));
  const context = await chromium.launchPersistentContext('profile', launchOptions);
  t.after(() => context.close());
  context.setDefaultTimeout(deadlineMs);
  const response = await logIn(context.pages()[0], wiki);
  assert.deepEqual([response.status(), callbacks(response)], [400, 4]);
  assert.match(await response.text(), /cookie/);
});

// How often the browser has returned from the issuer.
function callbacks(response) {
  return [...redirects(response), new URL(response.url())].filter(({ pathname }) => pathname === '/oauth2/callback').length;
}
