// A user with the role platform-admin, in the browser.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Pool } from '../../src/api/types';
import { button, field, preview, save } from '../editor-steps';
import { checkAccessibility, screenshot, shows } from '../support/browser';
import { until } from '../support/wait';
import { kubectl } from './support/kubectl';
import { loggedIn } from './support/site';
import { administrator } from './support/users';

suite('an administrator', () => {
  test('it sees the tenants, and creates one with its namespace and its Gateway', async (t) => {
    const tab = await loggedIn(t, administrator, '/tenants');
    await shows(tab.getByRole('main'), 'zebra', 'shop');
    await screenshot(tab, 'cluster-tenants');
    await checkAccessibility(tab);
    await tab.getByRole('link', { name: 'New tenant' }).click();
    await field(tab, 'Tenant name').fill('globex');
    await preview(tab);
    await save(tab, /^(Saved and live|Live on)/);
    await screenshot(tab, 'cluster-new-tenant');
    await kubectl('wait -n globex gateway/web --for=condition=Programmed --timeout=5m');
    assert.match((await administrator.call('/gateways/globex/web')).body, /"tenant":"tenant\/globex"/);
  });

  test('it sees the shards and the replicas, drains a shard, and undoes that', async (t) => {
    const tab = await loggedIn(t, administrator, '/shards');
    await shows(tab.getByRole('main'), '3 / 3', 'Leader', 'Follower');
    await screenshot(tab, 'cluster-shards');
    await checkAccessibility(tab);
    const pool = () => administrator.json<Pool>('/pool');
    const { shards, replicas } = await pool();
    assert.deepEqual(replicas.map(({ role }) => role).sort(), ['follower', 'follower', 'leader']);
    const { shard } = shards.find(({ gateways }) => gateways > 0) ?? assert.fail('no shard has a Gateway');
    const row = async () => (await pool()).shards.find((found) => found.shard === shard);
    const drained = () => kubectl('get shardpool default -n shardway-system -o jsonpath={.spec.drainedShards[*]}');

    await button(tab, `Drain shard ${shard}`).click();
    await tab.getByRole('dialog').getByRole('button', { name: 'Drain' }).click();
    await button(tab, `End drain of shard ${shard}`).waitFor();
    assert.equal(await drained(), String(shard));
    await until('a shard without Gateways', async () => (await row())?.gateways === 0);

    await button(tab, `End drain of shard ${shard}`).click();
    await tab.getByRole('dialog').getByRole('button', { name: 'End drain' }).click();
    await button(tab, `Drain shard ${shard}`).waitFor();
    assert.equal(await drained(), '');
  });
});
