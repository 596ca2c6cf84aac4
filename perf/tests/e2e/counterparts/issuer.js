// `oidc` and `jwt` while the issuer changes its keys or is down, and with its certificate.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeProtectedHeader, importJWK, SignJWT } from 'jose';
import { cookieHeader, logIn, newTab, seen } from './support/browser.js';
import { edgeCertificate, object, serve, service, shardLog, site, statuses } from './support/gateway.js';
import { audience, clientSecret, Provider, signingKey } from './support/provider.js';
import { certificate, waitFor } from './support/servers.js';

const origin = (name) => `https://${name}.demo.test`;
const bearer = (token) => ({ authorization: `Bearer ${token}` });
const keys = ['first', 'second', 'third'].map(signingKey);
const rotating = await Provider.start({ origins: [origin('rotating')], keys: [keys[0]] });
const failing = await Provider.start({ origins: [origin('failing')], keys, port: 5557 });
const secure = await Provider.start({ origins: [origin('trusted')], keys, port: 5558, host: 'login.demo.test', tls: edgeCertificate });
const direct = await Provider.start({ origins: [origin('not-public')], keys, port: 5559, tls: edgeCertificate });

function siteOf(name, provider, backendRef) {
  const jwt = { providers: [{ issuer: provider.url, audiences: [audience], jwks: backendRef && { backendRef } }] };
  return site(name, { SecurityPolicy: { oidc: provider.oidc({ backendRef }), jwt } });
}

function siteWithTls(name, authority, hostname) {
  const spec = { targetRefs: [{ group: '', kind: 'Service', name }], validation: { hostname, caCertificateRefs: [{ group: '', kind: 'ConfigMap', name }] } };
  return [
    ...siteOf(name, secure, { name, port: 80 }),
    service(name, secure.port),
    object('v1', 'ConfigMap', name, { data: { 'ca.crt': authority } }),
    object('gateway.networking.k8s.io/v1', 'BackendTLSPolicy', name, { spec }),
  ];
}

await serve(
  clientSecret,
  siteOf('rotating', rotating),
  siteOf('failing', failing),
  siteOf('not-public', direct),
  siteWithTls('trusted', edgeCertificate.ca, 'login.demo.test'),
  siteWithTls('other-authority', certificate('login.demo.test').ca, 'login.demo.test'),
  siteWithTls('other-name', edgeCertificate.ca, 'login.other.test'),
);

async function sign(provider, key) {
  const token = new SignJWT({ iss: provider.url, aud: audience, sub: 'ann' }).setExpirationTime('1h');
  return token.setProtectedHeader({ alg: 'RS256', kid: key.kid }).sign(await importJWK(key, 'RS256'));
}

async function newSession(t, url, shard) {
  const tab = await newTab(t, [shard]);
  assert.equal((await seen(await logIn(tab, url))).headers['x-email'], 'ann@demo.test');
  return { cookie: await cookieHeader(tab, url) };
}

test('two keys are valid during a rotation, and a removed key is refused', async (t) => {
  const url = origin('rotating');
  const rotate = async (...published) => {
    rotating.useKeys(published);
    const token = await rotating.token();
    assert.equal(decodeProtectedHeader(token).kid, published[0].kid);
    return bearer(token);
  };
  const first = await rotate(keys[0]);
  const session = await newSession(t, url, 0);
  assert.deepEqual(await statuses(url, first), [200, 200]);

  // Shard 0 first sees the new key in a login, and shard 1 in a bearer token.
  const second = await rotate(keys[1], keys[0]);
  await newSession(t, url, 0);
  for (const headers of [second, first, session]) assert.deepEqual(await statuses(url, headers), [200, 200]);

  // Without a third key, the shards would notice the removal only after 5 minutes.
  const third = await rotate(keys[2], keys[1]);
  await waitFor('the pause between two fetches', async () => (await statuses(url, third)).every((status) => status === 200));
  assert.deepEqual(await statuses(url, first), [401, 401]);
  for (const headers of [second, session, await newSession(t, url, 1)]) assert.deepEqual(await statuses(url, headers), [200, 200]);
});

test('sessions and tokens continue while the issuer is down', async (t) => {
  const url = origin('failing');
  const session = await newSession(t, url, 0);
  const [used, unused] = [bearer(await failing.token()), bearer(await failing.token())];
  failing.stop();
  // Shard 1 has never called this issuer. It needs no keys for a session.
  assert.deepEqual(await statuses(url, session), [200, 200]);
  assert.deepEqual(await statuses(url, used), [200, 503]);
  // The unknown key causes a fetch that fails, and the old keys must stay.
  assert.deepEqual(await statuses(url, bearer(await sign(failing, signingKey('unknown')))), [401, 503]);
  assert.deepEqual(await statuses(url, unused), [200, 503]);
  assert.deepEqual(await statuses(url), [401, 401]);

  await failing.resume();
  await waitFor('the keys on shard 1', async () => (await statuses(url, used))[1] === 200);
  await newSession(t, url, 1);
});

test('a BackendTLSPolicy makes an issuer with a private authority usable', async (t) => {
  const url = origin('trusted');
  for (const headers of [await newSession(t, url, 0), bearer(await sign(secure, keys[0]))]) assert.deepEqual(await statuses(url, headers), [200, 200]);
});

for (const [name, provider] of Object.entries({ 'other-authority': secure, 'other-name': secure, 'not-public': direct })) {
  test(`an issuer with an untrusted certificate gets no call: ${name}`, async () => {
    const calls = [];
    provider.server.on('request', ({ url, headers }) => headers['user-agent'] === 'shardway' && calls.push(url));
    const [token, logged] = [bearer(await sign(provider, keys[0])), shardLog(0).length];
    // A shard logs at most one failure each second.
    await waitFor('the reason in the log', async () => {
      for (const headers of [token, { accept: 'text/html' }]) assert.deepEqual(await statuses(origin(name), headers), [503, 503]);
      return /a call to an issuer failed.*(certificate|TLS)/.test(shardLog(0).slice(logged));
    });
    assert.deepEqual(calls, []);
  });
}
