// `shardway console` on an administrator's machine: no login, and the operator through a forwarded port.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { resolve } from 'node:path';
import { test } from 'node:test';
import type { Pool, Saved, Session } from '../../src/api/types';
import { newTab, open } from '../support/browser';
import { until } from '../support/wait';
import { kubectl } from './support/kubectl';
import { newRoute } from './support/users';

test('shardway console works as the user of the kubeconfig', async (t) => {
  const program = resolve(process.env.SHARDWAY_BIN_DIR ?? '', 'shardway');
  const child = spawn(program, ['console', '--listen', '127.0.0.1:0'], { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => child.kill('SIGKILL'));
  let output = '';
  child.stdout.on('data', (bytes) => (output += bytes));
  const url = await until('the address of the console', () => /^console: (http:\/\/[^/]+)\//m.exec(output)?.[1]);
  async function call<T>(path: string, body?: object): Promise<T> {
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const response = await fetch(`${url}/api/v1${path}`, body && post);
    assert.equal(response.status, 200, await response.clone().text());
    return (await response.json()) as T;
  }

  const { mode, user, admin } = await call<Session>('/session');
  assert.deepEqual({ mode, user, admin }, { mode: 'kubeconfig', user: 'admin', admin: true });
  const { replicas } = await call<Pool>('/pool');
  assert.deepEqual(replicas.map(({ role }) => role).sort(), ['follower', 'follower', 'leader']);
  assert.equal((await call<Saved>('/save', { edits: [newRoute('local')] })).saved.length, 1);
  const managers = await kubectl('get httproute local -n shop -o jsonpath={.metadata.managedFields[*].manager}');
  assert.match(managers, /shardway-console:admin\b/);

  const tab = await newTab(t, url);
  await open(tab, '/routes');
  await tab.getByText('local.test').waitFor();
  await tab.close();

  child.kill('SIGTERM');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});
