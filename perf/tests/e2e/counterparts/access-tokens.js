// `oidc.forwardAccessToken` with an issuer that accepts each refresh token once, and revokes all tokens after a second use.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cookieHeader, fetchStatus, logIn, newTab, seen } from './support/browser.js';
import { sendToShard, serve, site, statuses } from './support/gateway.js';
import { clientSecret, Provider } from './support/provider.js';
import { waitFor } from './support/servers.js';

const wiki = 'https://wiki.demo.test';
const [shortSeconds, longSeconds] = [3, 3600];
// The settings of the next tokens. A case ends with a long lifetime, so that a slow machine causes no further refresh.
const next = {};
let issuedAt;
function lifetime() {
  issuedAt = Date.now();
  return next.seconds;
}
const settings = {
  issueRefreshToken: () => true,
  rotateRefreshToken: true,
  clockTolerance: 0,
  ttl: { AccessToken: lifetime },
  // UserInfo could already refuse a short token.
  conformIdTokenClaims: false,
};
const provider = await Provider.start({ origins: [wiki], settings });
// The package's own generator fails for tokens of several kilobytes.
const { generateTokenId } = provider.core.AccessToken.prototype;
provider.core.AccessToken.prototype.generateTokenId = function () {
  return generateTokenId.call(this).padEnd(next.bytes, 'x');
};
await serve(clientSecret, site('wiki', { SecurityPolicy: { oidc: provider.oidc({ forwardAccessToken: true }) } }));

async function newSession(t, seconds, bytes = 43) {
  Object.assign(next, { seconds, bytes });
  const tab = await newTab(t, [0]);
  await seen(await logIn(tab, wiki));
  return tab;
}

// Waits until all short tokens have expired, and sets the lifetime of the next ones.
async function expire(seconds) {
  const began = Date.now();
  await waitFor('the end of the tokens', () => Date.now() > Math.max(began, issuedAt) + shortSeconds * 1000);
  next.seconds = seconds;
  provider.grants.length = 0;
}

// The different values of Authorization that the backend gets for parallel requests of a page.
async function forwarded(tab, count = 1) {
  const read = (length) => Promise.all(Array.from({ length }, async (_, number) => (await (await fetch(`/${number}`)).json()).headers.authorization));
  return [...new Set(await tab.evaluate(read, count))];
}

async function assertValid(authorization) {
  const response = await fetch(`${provider.url}/me`, { headers: { authorization, connection: 'close' } });
  assert.equal((await response.json()).sub, 'ann');
}

test('the backend gets a token of 8 KB, which the cookies hide and a logout removes', async (t) => {
  const tab = await newSession(t, longSeconds, 8000);
  const [authorization] = await forwarded(tab);
  assert.equal(authorization.length, 'Bearer '.length + 8000);
  await assertValid(authorization);
  const cookie = await cookieHeader(tab, wiki);
  assert.ok(!cookie.includes(authorization.slice(-20)));
  const { headers } = JSON.parse((await sendToShard(1, wiki, { headers: { cookie: `${cookie}; own=1`, authorization: 'Bearer other' } })).body);
  assert.deepEqual([headers.authorization, headers.cookie], [authorization, 'own=1']);
  await tab.goto(`${wiki}/oauth2/logout`);
  for (const { name } of await tab.context().cookies(wiki)) assert.match(name, /-browser/);
});

test('a token that the cookies have no room for ends the login with an error', async (t) => {
  Object.assign(next, { seconds: longSeconds, bytes: 12_000 });
  provider.grants.length = 0;
  assert.equal((await logIn(await newTab(t), wiki)).status(), 502);
  assert.deepEqual(provider.grants, ['authorization_code']);
});

test('50 parallel requests share one refresh, with the refresh token of the last one', async (t) => {
  const tab = await newSession(t, shortSeconds, 8000);
  await expire(shortSeconds);
  // The smaller token needs fewer cookies.
  next.bytes = 43;
  assert.equal((await forwarded(tab))[0].length, 'Bearer '.length + 43);
  await expire(longSeconds);
  const tokens = await forwarded(tab, 50);
  assert.equal(tokens.length, 1);
  await assertValid(tokens[0]);
  const cookie = await cookieHeader(tab, wiki);
  assert.ok(cookie.length < 1024, cookie);
  assert.deepEqual(await statuses(wiki, { cookie }), [200, 200]);
  assert.deepEqual(provider.grants, ['refresh_token']);
});

test('two shards share one refresh', async (t) => {
  const tab = await newSession(t, shortSeconds);
  const cookie = await cookieHeader(tab, wiki);
  await expire(longSeconds);
  const answers = await Promise.all(Array.from({ length: 10 }, () => statuses(wiki, { cookie })));
  assert.deepEqual([...new Set(answers.flat())], [200]);
  assert.deepEqual(provider.grants, ['refresh_token']);
});

test('after a refused refresh, scripts get 401 and the browser logs in again', async (t) => {
  const tab = await newSession(t, shortSeconds);
  await expire(longSeconds);
  await provider.grant.destroy();
  assert.equal(await fetchStatus(tab, '/data'), 401);
  const { url, headers } = await seen(await logIn(tab, `${wiki}/page`));
  assert.equal(url, '/page');
  await assertValid(headers.authorization);
  assert.deepEqual([...new Set(provider.grants)], ['refresh_token refused', 'authorization_code']);
});

test('an expired token gives 503 while the issuer is down, and the session then continues', async (t) => {
  const tab = await newSession(t, shortSeconds);
  provider.stop();
  await expire(longSeconds);
  assert.equal(await fetchStatus(tab, '/data'), 503);
  await provider.resume();
  await waitFor('the next refresh', async () => (await fetchStatus(tab, '/data')) === 200);
  await assertValid((await forwarded(tab))[0]);
  assert.deepEqual(provider.grants, ['refresh_token']);
});
