// The page Explain.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { checkAccessibility, newTab, open, screenshot, shows } from './support/browser';
import { documents, httpRoute, routePolicy } from './support/manifests';
import { startUp } from './support/up';
import { until } from './support/wait';

const up = await startUp({
  'office.yaml': documents(
    httpRoute('office'),
    routePolicy('SecurityPolicy', 'office', 'office', { clientIPs: { allow: ['10.0.0.0/8'] } }),
  ),
});
const send = await up.client('team-a/web');
await until('the policy', async () => (await send('office.team-a.test')).status === 403);

const way = (tab: Page) => tab.getByRole('region', { name: 'How team-a/web handles this request' });
const urlField = (tab: Page) => tab.getByLabel('URL or curl command');

async function ask(tab: Page, text: string) {
  await urlField(tab).fill(text);
  await urlField(tab).press('Enter');
}

test('it shows the way of a request, and why another rule lost', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/explain');
  await ask(tab, 'http://shop.team-a.test/cart');
  await shows(way(tab), 'Forwarded', 'HTTPRoute team-a/shop', 'rules[1]', /shop-v1:80\s*80%/, /shop-v2:80\s*20%/, '127.0.3.1:9003');
  await shows(tab.getByRole('region', { name: 'Why other rules lost' }), 'rules[0].matches[0]', 'x-canary');

  await ask(tab, 'http://old.team-a.test/a');
  await shows(way(tab), 'The Gateway answers 301', /Location\s*http:\/\/shop\.team-a\.test/);
  await ask(tab, 'http://nothing.team-a.test/');
  await shows(way(tab), 'No rule matches', 'The Gateway answers 404');

  await tab.goBack();
  await shows(way(tab), 'The Gateway answers 301');
  assert.equal(await urlField(tab).inputValue(), 'http://old.team-a.test/a');
});

test('it names the policy that refuses a client', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/explain?url=http://office.team-a.test/&from=192.0.2.1');
  await shows(way(tab), 'clientIPs', 'SecurityPolicy team-a/office', 'The Gateway answers 403');
  await screenshot(tab, 'explain-refused');
  await checkAccessibility(tab);
  await tab.getByLabel('Client IP').fill('10.1.2.3');
  await tab.getByRole('button', { name: 'Explain' }).click();
  await shows(way(tab), 'Forwarded');
});

test('a pasted curl command is explained, and its link has no secrets', async (t) => {
  const tab = await newTab(t, up.url, { permissions: ['clipboard-read', 'clipboard-write'] });
  await open(tab, '/explain');
  const command = `curl 'http://shop.team-a.test/pay?token=s3cret&page=2' \\\n -H 'x-canary: true' \\\n -H 'X-Api-Key: s3cret' -b id=s3cret --data-raw $'s3cret\\n'`;
  await tab.evaluate(`navigator.clipboard.writeText(${JSON.stringify(command)})`);
  await urlField(tab).press('ControlOrMeta+V');
  await shows(way(tab), 'POST', 'rules[0].matches[0]', 'team-a/shop-v2:80');
  assert.equal(await tab.getByLabel('Body', { exact: true }).inputValue(), 's3cret\n');
  await screenshot(tab, 'explain-curl');

  await tab.getByRole('button', { name: 'Copy the link' }).click();
  await tab.getByRole('button', { name: 'Copied' }).waitFor();
  const link = await tab.evaluate<string>('navigator.clipboard.readText()');
  assert.equal(link, tab.url());
  assert.doesNotMatch(link, /s3cret/);

  await open(tab, link);
  await shows(way(tab), 'POST http://shop.team-a.test/pay?page=2', 'rules[0].matches[0]');
  await shows(tab.getByRole('main'), 'The original request also had: ?token, X-Api-Key, Cookie, Body');
});

test('a mistake is reported, and the input stays', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/explain');
  for (const [text, message] of [
    ['', 'Type a URL'],
    ['curl "http://shop.team-a.test', 'a quote that does not end'],
    ['wget --password s3cret http://shop.team-a.test', 'neither a URL nor a curl command'],
    ['http://shop.team-a.test:1/', 'no Gateway has'],
  ] as const) {
    await ask(tab, text);
    await shows(tab.getByRole('alert'), message);
    assert.equal(await urlField(tab).inputValue(), text);
    assert.doesNotMatch(tab.url(), /s3cret/);
  }
});
