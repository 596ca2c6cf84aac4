// The diff of a revision, its undoing and the release, and a stage that catches a bad change.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Change, Page, RevisionDiff, RollbackPlan, Rollouts, RouteDetail } from '../src/api/types';
import { button, changedLines, field, heading, preview, save } from './editor-steps';
import { checkAccessibility, checkWidth, newTab, open, screenshot, shows } from './support/browser';
import { documents, httpRoute, routePolicy, tenant } from './support/manifests';
import { startUp } from './support/up';
import { until } from './support/wait';

const up = await startUp({ 'blog.yaml': documents(httpRoute('blog')) });
const send = await up.client('team-a/web');

const answers = (name: string, status: number) =>
  until(`${status} from ${name}`, async () => (await send(`${name}.team-a.test`)).status === status);

/** Writes a file, and returns the revision that has changed `KIND/NAMESPACE/NAME`. */
async function change(object: string, file: string, ...objects: object[]): Promise<number> {
  const newest = async () => (await up.get<Page<Change>>(`/changes?object=${object}`)).items[0]?.revision;
  const before = await newest();
  await up.write(file, documents(...objects));
  return until(`a revision of ${object}`, async () => (await newest()) !== before && newest());
}

test('a change is shown, undone after a confirmation of its lost restriction, and released', async (t) => {
  await answers('blog', 200);
  await until('a history', async () => (await up.get<Rollouts>('/rollouts')).oldestRevision !== null);
  const limit = routePolicy('TrafficPolicy', 'blog', 'blog', { rateLimits: [{ name: 'all', rate: { count: 1000, interval: '1s' } }] });
  const revision = await change('HTTPRoute/team-a/blog', 'blog.yaml', httpRoute('blog', 'missing'), limit);
  await change('HTTPRoute/team-a/news', 'news.yaml', httpRoute('news'));
  await answers('blog', 500);

  assert.equal((await up.get<RevisionDiff>(`/diff?from=${revision}&namespace=team-a`)).total, 1);
  assert.equal((await up.get<RevisionDiff>(`/diff?from=${revision}&visible=team-a&namespace=team-b`)).total, 0);
  const otherPlan = `/rollback-plan?revision=${revision}&namespace=team-b`;
  assert.deepEqual((await up.get<RollbackPlan>(otherPlan)).namespaces, []);
  await assert.rejects(up.get(`${otherPlan}&target=HTTPRoute/team-a/news`), /: 404 /);
  await assert.rejects(up.get('/diff?from=999999'), /: 400 .*does not exist/);

  const tab = await newTab(t, up.url);
  const [dialog, region] = [tab.getByRole('dialog'), (name: string) => tab.getByRole('region', { name })];
  await open(tab, '/changes');
  await tab.getByRole('button', { name: `Diff of revision ${revision}`, exact: true }).click();
  await shows(tab.getByRole('main'), 'backends changed from shop-v1:80 to missing:80', 'rateLimits added');
  await screenshot(tab, 'diff');
  await checkAccessibility(tab);

  await tab.getByRole('button', { name: `Undo revision ${revision}`, exact: true }).press('Enter');
  await dialog.getByLabel('Also undo').check();
  await shows(dialog, 'team-a/news');
  await tab.keyboard.press('Escape');
  await tab.locator('main dialog').waitFor({ state: 'detached' });
  await tab.keyboard.press('Enter');
  await shows(dialog, 'from missing:80 to shop-v1:80', 'These restrictions will be lost', 'TrafficPolicy team-a/blog: rateLimits');
  assert.doesNotMatch(await dialog.innerText(), /team-a\/news/);
  const undo = dialog.getByRole('button', { name: 'Undo' });
  assert.ok(await undo.isDisabled());
  await dialog.getByLabel('I accept').check();
  await screenshot(tab, 'undo');
  await checkAccessibility(tab);

  // A confirmation holds only for the preview that the user has seen.
  await up.write('blog.yaml', documents(httpRoute('blog', 'absent'), limit));
  await until('the new version', async () => JSON.stringify(await up.get(`/diff?from=${revision}`)).includes('absent'));
  await undo.click();
  await shows(dialog, 'have changed since the preview', 'from absent:80 to shop-v1:80');
  assert.ok(await undo.isDisabled());
  await dialog.getByLabel('I accept').check();
  await undo.click();
  await shows(region('Rollbacks'), 'Pinned', `team-a/undo-${revision}`);
  await shows(region('Held objects'), 'HTTPRoute team-a/blog', 'TrafficPolicy team-a/blog', /Generation \d+ is served/);
  await answers('blog', 200);
  await answers('news', 200);
  assert.match(await up.read('blog.yaml'), /absent/);
  await screenshot(tab, 'rollback');
  await checkAccessibility(tab);

  await tab.getByRole('button', { name: `Release team-a/undo-${revision}` }).click();
  await dialog.getByRole('button', { name: 'Release' }).click();
  await shows(region('Rollbacks'), 'No Rollbacks');
  await shows(region('Held objects'), 'No object is held');
  await shows(region('Ended holds'), 'HTTPRoute team-a/blog', 'its Rollback has ended');
  await answers('blog', 500);
});

test('after Undo, the page of the route leads through the correction to the release', async (t) => {
  await change('HTTPRoute/team-a/docs', 'docs.yaml', httpRoute('docs'));
  const revision = await change('HTTPRoute/team-a/docs', 'docs.yaml', httpRoute('docs', 'missing'));
  const tab = await newTab(t, up.url);
  await open(tab, '/changes');
  await button(tab, `Undo revision ${revision}`).click();
  await tab.getByRole('dialog').getByRole('button', { name: 'Undo' }).click();
  await answers('docs', 200);

  await open(tab, '/routes?failing=true');
  await shows(tab.getByRole('row'), 'docs', 'Pinned');
  await tab.getByRole('link', { name: 'docs', exact: true }).click();
  await shows(tab.getByRole('status'), 'An earlier version is served', `undo-${revision}`);
  await shows(tab.getByRole('region', { name: 'The newest version' }), 'from shop-v1:80 to missing:80');
  await screenshot(tab, 'route-pinned');
  await checkAccessibility(tab);
  await tab.getByRole('link', { name: 'Correct the manifest' }).click();
  await field(tab, 'Service').selectOption('shop-v2');
  await preview(tab);
  await save(tab, `Saved, but the Rollback undo-${revision} still serves an earlier version`);
  await button(tab, `Release undo-${revision}`).click();
  await shows(tab.getByRole('dialog'), 'from shop-v1:80 to shop-v2:80');
  await screenshot(tab, 'release');
  await button(tab, 'Release').click();
  await heading(tab, /^Live on/).waitFor();
  assert.match((await send('docs.team-a.test')).body, /shop-v2/);
});

test('a canary gets the filters of the stable backend, and is undone or promoted from the page of its route', async (t) => {
  const filters = [{ type: 'RequestHeaderModifier', requestHeaderModifier: { remove: ['x-user'] } }];
  await change(
    'HTTPRoute/team-a/cart',
    'cart.yaml',
    httpRoute('cart', '', { rules: [{ backendRefs: [{ name: 'shop-v1', port: 80, filters }] }] }),
  );
  const tab = await newTab(t, up.url);
  for (const [end, backend] of [
    ['Send all to shop-v1', 'shop-v1'],
    ['Send all to shop-v2', 'shop-v2'],
  ] as const) {
    await open(tab, '/routes/HTTPRoute/team-a/cart/edit?action=canary');
    await preview(tab);
    await save(tab);
    await open(tab, '/routes/HTTPRoute/team-a/cart');
    await tab.getByRole('link', { name: end }).click();
    await save(tab);
    const { rules } = await up.get<RouteDetail>('/routes/HTTPRoute/team-a/cart');
    assert.deepEqual(
      rules[0]?.backends.map(({ object }) => object.name),
      [backend],
    );
    const { body } = await send('cart.team-a.test', '/', { 'x-user': 'mallory' });
    assert.ok(body.includes(backend) && !body.includes('mallory'), body);
  }
});

test('a split with a missing backend of the same name can be ended', async (t) => {
  const backendRefs = [
    { name: 'shop-v1', port: 81, weight: 1 },
    { name: 'shop-v1', port: 80, weight: 9 },
  ];
  await up.write('twins.yaml', documents(httpRoute('twins', '', { rules: [{ backendRefs }] })));
  await until('the route', async () => (await send('twins.team-a.test')).status === 200);
  const tab = await newTab(t, up.url);
  await open(tab, '/routes/HTTPRoute/team-a/twins');
  await tab.getByRole('link', { name: 'Send all to team-a/shop-v1:80' }).click();
  await save(tab);
  const { rules } = await up.get<RouteDetail>('/routes/HTTPRoute/team-a/twins');
  assert.deepEqual(
    rules[0]?.backends.map(({ port }) => port),
    [80],
  );
});

test('the diff of a change that is committed in parts has all its objects', async () => {
  const routes = Array.from({ length: 1100 }, (_, at) => httpRoute(`bulk-${at}`, 'shop-v1', at ? { parentRefs: [] } : {}));
  const revision = await change('HTTPRoute/team-a/bulk-0', 'bulk.yaml', ...routes);
  const previous = await up.get<number>(`/previous-revision?revision=${revision}`);
  assert.equal((await up.get<RevisionDiff>(`/diff?from=${previous}&to=${revision}`)).total, routes.length);
  await assert.rejects(up.get('/previous-revision?revision=999999'), /: 404 /);
});

test('a stage shows why it has reverted a change', async (t) => {
  await up.write('wiki.yaml', documents(httpRoute('wiki')));
  await answers('wiki', 200);
  await change('Tenant/-/staged', 'tenant.yaml', tenant('staged', 'team-a', { rollout: 'Staged' }));
  const tab = await newTab(t, up.url, { viewport: { width: 400, height: 800 } });
  await open(tab, '/rollouts');
  // Each connection can reach another shard.
  const traffic = setInterval(() => void send('wiki.team-a.test', '/', { connection: 'close' }).catch(() => {}), 25);
  t.after(() => clearInterval(traffic));
  // Only requests show this mistake. A route with a missing Service would get no stage.
  await up.write('wiki.yaml', documents(httpRoute('wiki', 'shop-v1', { rules: [{ backendRefs: [] }] })));
  await shows(tab.getByRole('region', { name: 'Stages' }), 'Reverted', 'team-a/wiki', /on shard \d/, /\d+ of \d+ requests/);
  await shows(tab.getByRole('region', { name: 'Held objects' }), 'Reverted', 'team-a/wiki', 'Correct the object');
  await screenshot(tab, 'stage');
  await checkAccessibility(tab);
  await checkWidth(tab);

  await open(tab, '/routes/HTTPRoute/team-a/wiki');
  await tab.getByRole('link', { name: 'Promote without a stage' }).click();
  await shows(tab.getByRole('main'), 'each change of this object skips its stage');
  assert.match((await changedLines(tab)).join('\n'), /shardway.dev\/rollout: Direct/);
  await open(tab, '/routes/HTTPRoute/team-a/wiki');
  await tab.getByRole('link', { name: 'Undo in the manifest' }).click();
  await save(tab);
  assert.match(await up.read('wiki.yaml'), /shop-v1/);
  assert.equal((await up.get<Rollouts>('/rollouts')).heldTotal, 0);
});
