// Sends the requests of a group to Shardway and to nginx, and compares the results.
//
// A group is one ConfigMap, with the keys in `data`. `http`, `server` and `location` are the directives that the template of ingress-nginx
// writes for them into these blocks. `afterServer` follows the directives of a site. `maps` are further ConfigMaps.
//
// A site of a group is the host NAME.demo.test, with an Ingress:
// - `annotations`, `tls`, and `paths` as 'TYPE PATH SERVICE'. backends.js lists the Services.
// - `nginx`: the directives for each location, or a function of its path. `server`, `http`, `aliases` and `scheme` are the rest.
// - `others`: newer Ingresses for the host.
// - `fields`: what to compare in addition to `always`.
// - `rows`: [request, expected, difference]. A request is a path, or an object for client.js.
//
// `expected` is the status of ingress-nginx, or an object with more values. nginx must show them, so that no row passes because both
// proxies fail. If `expected.lua` or `expected.source` names the file of ingress-nginx that decides, nginx is not asked.
// `difference` has the values of Shardway that the manual describes as different, and `because` the reason. null means absent.
import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { observe } from './client.js';
import { startNginx } from './nginx.js';
import { hostOf, serve } from './objects.js';

const always = ['status', 'location', 'set-cookie', 'backend', 'backend.method', 'backend.url', 'backend.host', 'backend.authorization', 'backend.bodyBytes'];

// In these lists, spaces, order and case have no meaning.
const normal = (name, value) => (/^vary$|^access-control-.*(headers|methods)$/.test(name) ? value?.toLowerCase().split(/, */).sort().join() : value);
const pick = (values, names) => Object.fromEntries(names.map((name) => [name, normal(name, values[name]) ?? null]));

function assertSame(who, actual, reference, wanted) {
  const names = Object.keys(wanted).filter((name) => !isDeepStrictEqual(actual[name], wanted[name]));
  const [got, right] = [actual, wanted].map((values) => JSON.stringify(values, names));
  assert.ok(names.length === 0, `${who} has ${got}, but ${reference} has ${right}`);
}

async function check(addresses, site, [target, outcome, { because, ...different } = {}]) {
  const request = { host: hostOf(site), ...(typeof target === 'string' ? { path: target } : target) };
  const { lua, source = lua, ...expected } = typeof outcome === 'number' ? { status: outcome } : outcome;
  const names = [...(source ? [] : [...always, ...(site.fields ?? [])]), ...Object.keys({ ...expected, ...different })];
  const [ours, theirs] = await Promise.all([observe(addresses.shard, request), source ? expected : observe(addresses.nginx, request)]);
  assertSame('nginx', pick(theirs, names), 'the row', pick(expected, Object.keys(expected)));
  // Where only one proxy forwards the request, its details add nothing.
  const compared = names.filter((name) => !(name.startsWith('backend.') && 'backend' in different));
  assertSame('Shardway', pick(ours, compared), source ?? 'nginx', pick({ ...theirs, ...different }, compared));
  for (const [name, value] of Object.entries(different)) {
    assert.ok(because && !isDeepStrictEqual(theirs[name] ?? null, value), `${name} must differ, with a reason`);
  }
}

export function compare(group, number) {
  // Some sites wait for timeouts, so sites run side by side.
  describe(group.name, { concurrency: 4 }, () => {
    let [shardAddress, nginx] = [];
    before(async () => {
      [shardAddress, nginx] = await Promise.all([serve(group), startNginx(group, number)]);
    });
    for (const [index, site] of group.sites.entries()) {
      // A site stays on one shard, because the other learns of a request to a rate limit only later.
      describe(site.name, { concurrency: 1 }, () => {
        for (const row of site.rows) it(`${site.name}: ${JSON.stringify(row[0])}`, () => check({ shard: shardAddress(index % 2), nginx }, site, row));
      });
    }
  });
}

// Rows and values that several tables use.
export const escaped = '/a%20b/%C3%A4%2Fc%3F?q=%26+%2f&r=/?';
export const replying = (status, request) => [{ ...request, reply: { status } }, status];
export const errors = (request) => [404, 500].map((status) => replying(status, request));
export const withEmpty = ['Prefix / app', 'Prefix /api second', 'Exact /empty empty'];
export const password = (text = 'ann:secret') => ({ authorization: `Basic ${Buffer.from(text).toString('base64')}` });
export const [inside, denied, outside] = ['127.0.8.127', '127.0.8.9', '127.0.8.128'].map((from) => ({ from }));
export const toHttps = (name, path, status = 308) => ({ lua: 'lua_ingress.lua', status, location: `https://${name}.demo.test${path}`, backend: null });
export const hsts = (value, status = 200) => ({ lua: 'lua_ingress.lua', status, 'strict-transport-security': value });
