// Compression, CORS and CSRF, with the headers that a browser really sends and checks.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { received, text } from './support/backend.js';
import { click, fetchStatus, newTab } from './support/browser.js';
import { secret, serve, site } from './support/gateway.js';

const cors = {
  allowOrigins: ['https://app.demo.test'],
  allowMethods: ['PUT'],
  allowHeaders: ['X-API-Key'],
  exposeHeaders: ['X-Total'],
  allowCredentials: true,
};
await serve(
  secret('keys', { app: 'the-key-of-the-application' }),
  site('app', { TrafficPolicy: { compression: {} } }),
  site('stranger'),
  site('api', { SecurityPolicy: { cors, apiKey: { secretRef: { name: 'keys' } } } }),
  site('bank', { SecurityPolicy: { csrf: { trustedOrigins: ['https://app.demo.test', 'http://app.demo.test'] } } }),
);
const hasArrived = (path) => received.some(({ url }) => url === path);

test('Chromium decodes zstd and gzip', async (t) => {
  const tab = await newTab(t);
  // It offers zstd only with HTTPS.
  for (const [scheme, encoding] of Object.entries({ https: 'zstd', http: 'gzip' })) {
    await tab.goto(`${scheme}://app.demo.test`);
    for (const query of ['bytes=1024', 'bytes=1000000', 'bytes=1000000&chunked=1']) {
      const read = (url) => fetch(url).then(async (response) => [response.headers.get('content-encoding'), await response.text()]);
      const [used, body] = await tab.evaluate(read, `/?${query}`);
      assert.equal(used, encoding, query);
      assert.ok(body === text(Number(new URLSearchParams(query).get('bytes'))), `${encoding} has changed the body of ${query}`);
    }
  }
});

test('CORS lets only the listed origin use the listed methods and headers', async (t) => {
  const [tab, api] = [await newTab(t), 'https://api.demo.test'];
  const put = { method: 'PUT', credentials: 'include', headers: { 'x-api-key': 'the-key-of-the-application' } };
  await tab.goto('https://app.demo.test');
  const read = (args) => fetch(...args).then(({ status, headers }) => [status, headers.get('x-total'), headers.get('x-private')]);
  assert.deepEqual(await tab.evaluate(read, [`${api}/?x-total=7&x-private=8`, put]), [200, '7', null]);
  assert.equal(await fetchStatus(tab, `${api}/refused`, { ...put, headers: {} }), 401);
  assert.equal(await fetchStatus(tab, `${api}/refused`, { ...put, method: 'DELETE' }), 'blocked');
  assert.equal(await fetchStatus(tab, `${api}/refused`, { ...put, headers: { ...put.headers, 'x-other': '1' } }), 'blocked');
  await tab.goto('https://stranger.demo.test');
  for (const options of [put, {}]) assert.equal(await fetchStatus(tab, `${api}/refused`, options), 'blocked');
  assert.ok(!hasArrived('/refused'));
});

test('CSRF refuses the forms and scripts of other origins, but not their links', async (t) => {
  const tab = await newTab(t);
  // Chromium sends Sec-Fetch-Site only with HTTPS.
  for (const scheme of ['https', 'http']) {
    for (const [name, method, status] of [
      ['bank', 'POST', 200],
      ['app', 'POST', 200],
      ['stranger', 'POST', 403],
      ['stranger', 'GET', 200],
    ]) {
      const path = `/${scheme}/${name}/${method}`;
      const url = `${scheme}://bank.demo.test${path}`;
      await tab.goto(`${scheme}://${name}.demo.test/?content-type=text/html&bytes=1`);
      await fetchStatus(tab, url, { method, mode: 'no-cors' });
      assert.equal(hasArrived(path), status === 200, path);
      await tab.setContent(`<form method="${method}" action="${url}"><button>Send</button></form>`);
      assert.equal((await click(tab, 'button')).status(), status, path);
    }
  }
});
