// Chromium, which reaches the shards through a TCP load balancer.
import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { connect, createServer } from 'node:net';
import { after } from 'node:test';
import { chromium } from 'playwright-core';
import { edgeCertificate, shardAddress } from './gateway.js';
import { deadlineMs, listen } from './servers.js';

// New connections go to these shards in turn. While `paused` is a pending promise, their bytes wait.
export const balancer = { shards: [0, 1], connections: 0, paused: null };

for (const [protocol, port] of Object.entries({ 'http:': 80, 'https:': 443 })) {
  const server = createServer({ noDelay: true }, async (client) => {
    const shard = connect(shardAddress(balancer.shards[balancer.connections++ % balancer.shards.length], protocol))
      .setNoDelay()
      .unref();
    client.on('error', () => shard.destroy());
    shard.on('error', () => client.destroy());
    await balancer.paused;
    client.pipe(shard).pipe(client);
  });
  await listen(server, port);
}

const trustedKey = new X509Certificate(edgeCertificate.cert).publicKey.export({ type: 'spki', format: 'der' });
export const launchOptions = {
  executablePath: process.env.SHARDWAY_CHROMIUM,
  // A busy machine needs minutes to start a browser.
  timeout: 300_000,
  args: [
    '--disable-background-networking',
    '--disable-component-update',
    '--disable-sync',
    '--disable-gpu',
    '--disable-quic',
    '--no-proxy-server',
    // A process for each tab and site would take most of the time.
    '--renderer-process-limit=1',
    '--disable-site-isolation-trials',
    `--ignore-certificate-errors-spki-list=${createHash('sha256').update(trustedKey).digest('base64')}`,
    '--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  ],
};

let browser;
after(() => browser?.close());

// Opens a tab with its own cookies and connections, until the end of the test `t`.
export async function newTab(t, shards = [0, 1]) {
  balancer.shards = shards;
  browser ??= await chromium.launch(launchOptions);
  const context = await browser.newContext();
  context.setDefaultTimeout(deadlineMs);
  t.after(() => context.close());
  return context.newPage();
}

// Returns the response at which the navigation after a click ends.
export async function click(tab, selector) {
  const [response] = await Promise.all([tab.waitForNavigation(), tab.locator(selector).dispatchEvent('click')]);
  return response;
}

// Opens a page, and chooses a user on the page of the issuer.
export async function logIn(tab, url, user = 'ann') {
  await tab.goto(url);
  assert.equal(await tab.title(), 'Log in', await tab.content());
  return click(tab, `#${user}`);
}

// The request as the backend has received it.
export async function seen(response) {
  assert.equal(response.status(), 200, `${response.url()}: ${await response.text()}`);
  return response.json();
}

// The URLs that the browser has passed through for a response.
export function redirects(response) {
  const urls = [];
  for (let request = response.request().redirectedFrom(); request; request = request.redirectedFrom()) urls.unshift(new URL(request.url()));
  return urls;
}

export const cookieHeader = async (tab, url) => (await tab.context().cookies(url)).map(({ name, value }) => `${name}=${value}`).join('; ');

// The status that a script of the page gets, or 'blocked'.
export const fetchStatus = (tab, url, options) =>
  tab.evaluate(
    (args) =>
      fetch(...args).then(
        ({ status }) => status,
        () => 'blocked',
      ),
    [url, options],
  );
