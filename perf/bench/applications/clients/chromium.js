// Chromium against the web application. The cases that need only a page are in page.js.
/* global URL, fetch, process */
import assert from 'node:assert/strict';
import { X509Certificate, createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { chromium } from 'playwright-core';
import { deadlineMs, ip, report, server, url, version } from './cases.js';

// Chromium does not coalesce connections whose certificate errors it ignores, but it does with a key that this flag trusts.
const { publicKey } = new X509Certificate(readFileSync(process.env.SUITE_CERTIFICATE_FILE));
const trustedKey = createHash('sha256').update(publicKey.export({ type: 'spki', format: 'der' })).digest('base64');
const args = [
  '--disable-gpu',
  '--disable-quic',
  `--ignore-certificate-errors-spki-list=${trustedKey}`,
  // The last rule keeps Chromium's own requests on this machine.
  `--host-resolver-rules=MAP ${url.hostname} ${ip}, MAP *.${url.hostname} ${ip}, MAP * ~NOTFOUND`,
  ...(version === '2' ? [] : ['--disable-http2']),
];
const executablePath = readFileSync(new URL('browser-path', import.meta.url), 'utf8');
// A busy machine needs minutes to start a browser.
const browser = await chromium.launch({ executablePath, args, timeout: 300_000 });
const page = await browser.newPage();
const devtools = await page.context().newCDPSession(page);
await devtools.send('Network.enable');

// Returns what the server saw, and the connection that carried the request.
async function postTo(host) {
  const target = `https://${host}:${url.port}/echo?connection`;
  const received = new Promise((resolve) => {
    devtools.on('Network.responseReceived', ({ response }) => response.url === target && resolve(response));
  });
  // Requests without credentials have their own connections.
  const post = async (target) => (await fetch(target, { method: 'POST', body: 'text', credentials: 'include' })).json();
  const seen = await page.evaluate(post, target);
  const { connectionId, protocol } = await received;
  assert.equal(protocol, version === '2' ? 'h2' : 'http/1.1');
  return { seen, connectionId };
}

try {
  await page.goto(new URL('/page', url).href, { timeout: deadlineMs });
  await report('second host of the same listener', async () => {
    const first = await postTo(url.hostname);
    const second = await postTo(`static.${url.hostname}`);
    assert.equal(first.connectionId === second.connectionId, version === '2', 'exactly HTTP/2 connections are coalesced');
    return [first.seen, second.seen];
  });
  // A shard answers 421 on the coalesced connection, and the browser must repeat the request on a new one.
  await report('host of another listener', async () => (await postTo(`other.${url.hostname}`)).seen);
  for (const name of await page.evaluate(() => Object.keys(globalThis.cases))) {
    if (name === 'WebSocket' && server === 'node-h2c') continue;
    await report(name, () => page.evaluate((name) => globalThis.cases[name](), name));
  }
} finally {
  await browser.close();
}
