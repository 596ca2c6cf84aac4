// How the page behaves: live updates, addresses, the keyboard, preferences, and a console that stops.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Page } from 'playwright-core';
import { checkAccessibility, checkWidth, newTab, open, screenshot, shows } from './support/browser';
import { documents, httpRoute } from './support/manifests';
import { startUp } from './support/up';
import { until } from './support/wait';

const up = await startUp();

const main = (tab: Page) => tab.getByRole('main');
const focused = (tab: Page) => tab.locator(':focus');

test('an open page follows the changes of a route', async (t) => {
  const tab = await newTab(t, up.url);
  // With stopped intervals, only an event of the server can update the page.
  await tab.addInitScript('setInterval = () => 0');
  const events = tab.waitForResponse('**/api/v1/events');
  await open(tab, '/routes');
  await events;
  await up.write('blog.yaml', documents(httpRoute('blog')));
  await tab.getByRole('link', { name: 'blog' }).waitFor();

  const other = await newTab(t, up.url);
  await open(other, '/routes/HTTPRoute/team-a/blog');
  await shows(other.getByRole('status'), /Live on 2 of 2 shards after [\d,]+ ms/);
  await up.write('blog.yaml', documents(httpRoute('blog', 'missing')));
  await shows(other.getByRole('status'), 'Service team-a/missing does not exist');
  await shows(other.getByRole('region', { name: 'Recent changes' }), 'Changed', 'Created', 'blog.yaml');
  await up.remove('blog.yaml');
  await other.getByRole('heading', { name: 'Not found' }).waitFor();
  await other.getByRole('link', { name: 'Changes' }).click();
  await shows(main(other).getByRole('listitem'), 'Deleted', 'team-a/blog');
});

test('a hidden tab gives up its connection, and catches up later', async (t) => {
  const tab = await newTab(t, up.url);
  const setHidden = (value: boolean) =>
    tab.evaluate(
      `Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true }); document.dispatchEvent(new Event('visibilitychange'))`,
    );
  const events = tab.waitForResponse('**/api/v1/events');
  await open(tab, '/routes');
  await events;
  await Promise.all([tab.waitForEvent('requestfailed', (request) => request.url().endsWith('/events')), setHidden(true)]);
  await up.write('late.yaml', documents(httpRoute('late')));
  await Promise.all([tab.waitForResponse('**/api/v1/events'), setHidden(false)]);
  await tab.getByRole('link', { name: 'late' }).waitFor();
});

test('markup in messages, file names and addresses stays text', async (t) => {
  const markup = '<img src=x onerror=alert(1)>';
  const matches = [{ path: { type: 'RegularExpression', value: `(${markup}` } }, { headers: [{ name: 'x-note', value: markup }] }];
  await up.write(
    `${markup}.yaml`,
    documents(...matches.map((match, at) => httpRoute(`markup-${at}`, '', { rules: [{ matches: [match] }] }))),
  );
  const tab = await newTab(t, up.url);
  await until('the route', () => up.get('/routes/HTTPRoute/team-a/markup-1'));
  const encoded = encodeURIComponent(markup);
  for (const path of [
    '/problems',
    '/changes',
    `/routes?gateway=team-a/${encoded}`,
    `/explain?url=http://markup-1.team-a.test/&omitted=${encoded}`,
  ]) {
    await open(tab, path);
    await shows(main(tab), markup);
    assert.equal(await main(tab).locator('img').count(), 0);
  }
  await up.remove(`${markup}.yaml`);
});

test('many routes are paged and searched, and the address has the state', async (t) => {
  await up.write('many.yaml', documents(...Array.from({ length: 60 }, (_, at) => httpRoute(`many-${at + 100}`))));
  const tab = await newTab(t, up.url);
  await open(tab, '/gateways/team-a/web?q=many');
  const boxes = tab.getByRole('list', { name: 'Routes' }).getByRole('listitem');
  await tab.getByRole('link', { name: '48 more routes' }).waitFor();
  assert.equal(await boxes.count(), 12);
  await screenshot(tab, 'gateway-many');
  await checkWidth(tab);

  await tab.getByRole('link', { name: '48 more routes' }).click();
  await shows(main(tab), '1–25 of 60');
  await tab.getByRole('button', { name: 'Next page' }).click();
  await tab.reload();
  await shows(main(tab), '26–50 of 60');
  assert.equal(await tab.getByRole('searchbox').inputValue(), 'many');

  await tab.getByRole('searchbox').fill('many-159');
  await until('one row', async () => (await tab.getByRole('rowheader').count()) === 1);
  assert.equal(new URL(tab.url()).search, '?gateway=team-a%2Fweb&q=many-159');
  await tab.getByLabel('Namespace').selectOption('team-b');
  await tab.getByRole('link', { name: 'Clear the filters' }).click();
  await shows(main(tab), /1–25 of 6\d/);
  assert.equal(await tab.getByRole('searchbox').inputValue(), '');

  await open(tab, '/routes?q=many&offset=5000');
  await shows(main(tab), '51–60 of 60');
  await up.remove('many.yaml');
});

test('the response to an earlier search does not replace that to a later one', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/routes');
  const held = new Promise<() => Promise<void>>((hold) => void tab.route(/q=moved/, (route) => hold(() => route.continue())));
  await tab.getByRole('searchbox').fill('moved');
  const release = await held;
  await tab.getByRole('searchbox').fill('team-b');
  await until('one row', async () => (await tab.getByRole('rowheader').count()) === 1);
  await Promise.all([tab.waitForEvent('requestfinished', (request) => request.url().includes('q=moved')), release()]);
  await tab.evaluate('new Promise(requestAnimationFrame)');
  assert.match(await tab.getByRole('rowheader').innerText(), /^api/);
});

test('the keyboard is enough', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/gateways');
  await tab.keyboard.press('Tab');
  await shows(focused(tab), 'Skip to the content');
  await tab.keyboard.press('Enter');
  await tab.keyboard.press('Tab');
  await shows(focused(tab), 'New Gateway');

  await tab.keyboard.press('/');
  await tab.keyboard.type('team-b');
  await until('one row', async () => (await tab.getByRole('rowheader').count()) === 1);
  for (let step = 0; step < 4; step++) await tab.keyboard.press('Tab');
  await tab.keyboard.press('Enter');
  await tab.getByRole('heading', { name: 'api', level: 1 }).waitFor();
  assert.equal(await focused(tab).getAttribute('id'), 'main');
  assert.equal(await tab.title(), 'api · team-b · Gateways · Shardway');

  await tab.goBack();
  assert.equal(await tab.getByRole('searchbox').inputValue(), 'team-b');

  await tab.getByRole('link', { name: 'Routes' }).press('Enter');
  await tab.getByRole('button', { name: 'Other protocols' }).press('Enter');
  await shows(tab.getByRole('dialog'), 'GRPCRoute');
  await tab.keyboard.press('Escape');
  await shows(tab.locator('button:focus'), 'Other protocols');
});

test('the theme follows the system, and a choice of theme and language lasts', async (t) => {
  const tab = await newTab(t, up.url, { colorScheme: 'dark', viewport: { width: 400, height: 800 } });
  const background = () => tab.evaluate('getComputedStyle(document.body).backgroundColor');
  await open(tab, '/changes');
  const dark = await background();
  await tab.emulateMedia({ colorScheme: 'light' });
  assert.notEqual(await background(), dark);
  await tab.getByRole('button', { name: 'Menu' }).click();
  await tab.getByRole('button', { name: 'Dark' }).click();
  await tab.getByRole('button', { name: '中文' }).click();
  await tab.getByRole('heading', { name: '变更记录' }).waitFor();
  await open(tab, '/');
  assert.deepEqual([await background(), await tab.title()], [dark, '概览 · Shardway']);
});

// This is the last test, because it stops the installation.
test('the page keeps its data and says so when the console stops', async (t) => {
  const tab = await newTab(t, up.url);
  await open(tab, '/gateways');
  await up.stop();
  await shows(tab.getByRole('alert'), 'The console does not answer', 'You see the last data');
  await tab.getByRole('link', { name: 'web', exact: true }).waitFor();
  await screenshot(tab, 'unreachable');
  await checkAccessibility(tab);
  await tab.getByRole('link', { name: 'Routes' }).click();
  await tab.getByRole('button', { name: 'Try again' }).waitFor();
});
