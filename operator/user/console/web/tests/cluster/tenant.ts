// A user with the role tenant-operator in one namespace, in the browser.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { button, field, preview, save, typeYaml, yamlEditor } from '../editor-steps';
import { checkAccessibility, open, screenshot, settled, shows } from '../support/browser';
import { kubectl, patch, run } from './support/kubectl';
import { consoleTab, loggedIn } from './support/site';
import { documentOf, operator, route } from './support/users';

suite('a tenant', () => {
  test('an invalid token is refused at its field', async (t) => {
    const tab = await consoleTab(t);
    await open(tab, '/');
    await field(tab, 'Token').fill('invalid');
    await button(tab, 'Log in').click();
    await field(tab, 'Token').and(tab.locator('[aria-invalid="true"]')).waitFor();
    await screenshot(tab, 'cluster-login');
    await checkAccessibility(tab);
    assert.deepEqual(await tab.context().cookies(), []);
  });

  test('each page shows only its namespace', async (t) => {
    const tab = await loggedIn(t, operator);
    for (const [path, text] of [
      ['/', 'Your tenants'],
      ['/tenants/namespace/shop', 'default/olivia'],
      ['/gateways', 'shared'],
      ['/gateways/shop/web', 'cart'],
      ['/gateways/platform/shared', 'cart'],
      ['/routes', 'cart.test'],
      ['/routes/HTTPRoute/shop/cart', 'SecurityPolicy of another namespace'],
      ['/search?q=http://cart.test/cart', 'shop/cart'],
      ['/policies', 'Policies'],
      ['/services', 'store'],
      ['/certificates', 'Certificates'],
      ['/migration', 'Migration'],
      ['/changes', 'cart'],
      ['/explain?url=http://cart.test/taken&gateway=shop/web', 'shop/web'],
      ['/problems', 'Problems'],
    ] as const) {
      await open(tab, path);
      await shows(tab.getByRole('main'), text);
      assert.doesNotMatch(await tab.content(), /zebra/, path);
      await screenshot(tab, `cluster-tenant${path.replaceAll(/\W+/g, '-')}`);
      await checkAccessibility(tab);
    }
    assert.equal(await tab.getByRole('link', { name: /^(Tenants|Shards)$/ }).count(), 0);
  });

  test('it publishes a route, sees it live, and finds its name in the history', async (t) => {
    const tab = await loggedIn(t, operator, '/routes/new');
    await field(tab, 'Service').selectOption('store');
    await field(tab, 'Host').fill('store.test');
    await settled(tab);
    await screenshot(tab, 'cluster-new-route');
    await preview(tab);
    await save(tab);
    await screenshot(tab, 'cluster-live');
    await checkAccessibility(tab);

    const gateway = await kubectl('get httproute store -n shop -o jsonpath={.spec.parentRefs[0].name}');
    const namespace = gateway === 'shared' ? 'platform' : 'shop';
    const address = await kubectl(`get gateway ${gateway} -n ${namespace} -o jsonpath={.status.addresses[0].value}`);
    // "Live" is a promise, so one request must be enough.
    assert.match(await run(`curl --silent --fail --max-time 60 -H Host:store.test http://${address}/`), /"pod"/);

    await open(tab, '/changes?q=store');
    await shows(tab.getByRole('main'), 'olivia');
  });

  test('comments are still there after a reload, although the API server drops them', async (t) => {
    const tab = await loggedIn(t, operator, '/edit/HTTPRoute/shop/cart');
    const { yaml } = await documentOf(route('cart'));
    await typeYaml(tab, `# Ask the team first.\n${yaml.replace('value: /cart', 'value: /basket # was /cart')}`);
    await preview(tab);
    await save(tab);
    await open(tab, '/edit/HTTPRoute/shop/cart');
    await shows(yamlEditor(tab), '# Ask the team first.', 'value: /basket # was /cart');

    // The stored text must never hide a later edit by another tool.
    await patch('httproute cart -n shop', { spec: { hostnames: ['cart.test', 'later.test'] } });
    assert.match((await documentOf(route('cart'))).yaml, /later\.test/);
  });

  test('a list follows a change by kubectl, through the Gateway that publishes the console', async (t) => {
    const tab = await loggedIn(t, operator, '/routes?q=contested');
    await shows(tab.getByRole('main'), 'kubectl.test');
    await patch('httproute contested -n shop', { spec: { hostnames: ['followed.test'] } });
    await shows(tab.getByRole('main'), 'followed.test');
  });

  test('a route that Helm manages gets a patch instead of a save', async (t) => {
    const tab = await loggedIn(t, operator, '/edit/HTTPRoute/shop/blog');
    await tab.getByText('Helm manages this object').waitFor();
    await typeYaml(tab, (await documentOf(route('blog'))).yaml.replace('blog.test', 'news.test'));
    await preview(tab);
    await button(tab, 'Copy the patch').waitFor();
    assert.equal(await button(tab, 'Save').count(), 0);
    await screenshot(tab, 'cluster-patch');
  });
});
