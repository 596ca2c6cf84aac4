// Sends a table of requests to Shardway and to another proxy, and compares what the client, the backend and the authorizer see.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { decompress } from 'fzstd';
import { calls } from './authorizer.js';
import { received, text } from './backend.js';
import { send, shardAddress } from './gateway.js';
import { startProgram, waitFor } from './servers.js';

export const peer = { host: '127.0.0.1', port: 8081 };

export async function startPeer(program, args) {
  startProgram(program, args);
  await waitFor(program, () => send(peer, 'http://none.demo.test').catch(() => false));
}

// A row is [name, request, expected, difference]. Shardway must show the values in `expected`. The other proxy must agree with Shardway in
// these, in the status and in `fields`, except for the values in `difference`, whose `because` has the reason. null means absent.
export function compare(site, fields, rows, { shards = [0, 1] } = {}) {
  for (const [number, [name, request, expected, { because, ...different } = {}]] of rows.entries()) {
    test(`${site}: ${name}`, async () => {
      const names = ['status', 'forwarded', ...fields, ...Object.keys({ ...expected, ...different })];
      const ours = await observe(shardAddress(shards[number % shards.length]), site, request, names);
      const theirs = await observe(peer, site, request, names);
      assert.deepEqual({ shardway: ours }, { shardway: { ...ours, ...expected } });
      assert.deepEqual({ peer: theirs }, { peer: { ...ours, ...different } });
      for (const [field, value] of Object.entries(different)) assert.ok(because && ours[field] !== value, `${field} must differ, with a reason`);
    });
  }
}

// In a request, each key other than these four is a header.
async function observe(address, site, { path = '/', method, body, from, ...headers }, names) {
  received.length = calls.length = 0;
  const response = await send(address, `http://${site}.demo.test${path}`, { method, body, from, headers });
  const values = { ...response.headers, status: response.status, forwarded: received.length > 0, body: response.body.toString() };
  for (const [server, seen] of Object.entries({ backend: received[0], authorizer: calls[0] })) {
    for (const [name, value] of Object.entries({ ...seen?.headers, ...seen })) values[`${server}.${name}`] = value;
  }
  const bytes = Number(/bytes=(\d+)/.exec(path)?.[1]);
  if (bytes && method !== 'HEAD' && response.status !== 304) {
    const decoded = { gzip: gunzipSync, zstd: decompress }[response.headers['content-encoding']]?.(response.body) ?? response.body;
    assert.ok(Buffer.from(decoded).toString() === text(bytes), `the proxy on port ${address.port} has changed the body`);
  }
  // In these lists, spaces, order and case have no meaning.
  const normal = (name, value) => (/^vary$|^access-control-.*(headers|methods)$/.test(name) ? value?.toLowerCase().split(/, */).sort().join() : value);
  return Object.fromEntries(names.map((name) => [name, normal(name, values[name]) ?? null]));
}
