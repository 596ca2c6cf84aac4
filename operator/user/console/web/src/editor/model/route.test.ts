import { describe, expect, test } from 'vitest';
import type { Pool } from '../../api/types';
import { poolsOf, type ShardPool } from '../../parts/pools';
import { is } from './checks';
import { drainEdit, remaining } from './drain';
import { controlFor, fieldOf, pathOf } from './fields';
import {
  attach,
  covers,
  isRedirectOnly,
  listenersFor,
  listenFor,
  newListeners,
  PARENTS,
  type Port,
  redirectRoute,
  suggestHost,
} from './https';
import { parse } from './parse';
import { reachOf, servesOnly, settingsOf, takesMore, targetOf } from './policies';
import { render } from './render';
import { checkRoute } from './route-checks';
import { addAbTest, addCanary, backendsOf, firstShare, mainRule, nextVersion, removeBackend, RULES } from './rules';
import { sampleFor } from './sample';
import { template, TEMPLATE_KINDS } from './templates';
import { at, type Mapping, textAt, type Value } from './value';
import { percents, withShare } from './weights';

const read = (text: string) => parse(text).value;
const route = (spec: Mapping) => render({ metadata: { name: 'shop' }, spec });
const V1 = { name: 'shop-v1', port: 80 };
const V2 = { name: 'shop-v2', port: 80 };
const GATEWAY = { kind: 'Gateway', namespace: 'a', name: 'web' };
const LISTENERS: Port[] = [
  { name: 'http', protocol: 'HTTP', port: 80, hostname: null },
  { name: 'wild', protocol: 'HTTPS', port: 443, hostname: '*.a.test' },
  { name: 'exact', protocol: 'HTTPS', port: 443, hostname: 'pay.a.test' },
];

describe('weights', () => {
  test('a share leaves the proportions of the others, and the sum is 100', () => {
    expect(withShare([1, 1], 1, 10)).toEqual([90, 10]);
    expect(withShare([60, 30, 10], 2, 40)).toEqual([40, 20, 40]);
    expect(withShare([1, 1, 1, 1], 0, 0)).toEqual([0, 34, 33, 33]);
    expect(withShare([100, 0, 0], 0, 50)).toEqual([50, 25, 25]);
    expect(percents([1, 2, 0])).toEqual([33.3, 66.7, 0]);
    expect(percents([0, 0])).toEqual([0, 0]);
  });

  test('a canary is added once, and its removal restores the text', () => {
    const text = route({ rules: [{ backendRefs: [V1] }] });
    const twice = addCanary(addCanary(text, 0, V2, 10), 0, V2, 100);
    expect(at(read(twice), backendsOf(0))).toEqual([
      { ...V1, weight: 0 },
      { ...V2, weight: 100 },
    ]);
    expect(removeBackend(twice, 0, 1)).toBe(text);
  });

  test('the guess for a canary has a related name and a port of its Service', () => {
    const services = [
      { name: 'cart', ports: [80] },
      { name: 'shop-v1', ports: [80] },
      { name: 'shop-v2', ports: [8080] },
    ];
    expect(nextVersion({ backendRefs: [V1] }, services)).toEqual({ name: 'shop-v2', port: 8080 });
    expect(nextVersion({ backendRefs: [{ name: 'cart', port: 80 }] }, services).name).toBe('');
  });
});

describe('A/B tests', () => {
  const filters = [{ type: 'ExternalAuth' }];
  const text = route({
    rules: [{ name: 'main', matches: [{ path: { value: '/a' } }, { path: { value: '/b' } }], filters, backendRefs: [V1] }],
  });

  test('the new rule has the matches and the filters, but not the name', () => {
    const result = read(addAbTest(text, 0, V2, { by: 'header', name: 'x-v', value: 'on' }));
    const headers = [{ name: 'x-v', value: 'on' }];
    const matches = ['/a', '/b'].map((value) => ({ path: { value }, headers }));
    expect(at(result, [...RULES, 0])).toEqual({ matches, filters, backendRefs: [V2] });
    expect(mainRule(result)).toBe(1);
  });

  test('a cookie matches only with its whole name and value, and the sample request has it', () => {
    const result = read(addAbTest(text, 0, V2, { by: 'cookie', name: 'v', value: '1.0' }));
    const pattern = new RegExp(textAt(result, [...RULES, 0, 'matches', 0, 'headers', 0, 'value']));
    expect(['v=1.0', 'a=b; v=1.0; c=d', 'xv=1.0', 'v=1.01', 'v=1x0'].map((cookie) => pattern.test(cookie))).toEqual([
      true,
      true,
      false,
      false,
      false,
    ]);
    expect(sampleFor(result, read(text), LISTENERS)).toEqual({ method: 'GET', url: 'https://www.a.test/a', headers: 'cookie: v=1.0' });
  });
});

describe('HTTPS', () => {
  const names = (hosts: string[]) => listenersFor(LISTENERS, 'HTTPS', hosts).map(({ name }) => name);

  test('the most specific listener covers a host', () => {
    expect(['x.a.test', 'x.y.a.test', '*.a.test', 'a.test', 'xa.test'].map((host) => covers('*.a.test', host))).toEqual([
      true,
      true,
      true,
      false,
      false,
    ]);
    expect(names(['pay.a.test', 'x.a.test', 'y.a.test'])).toEqual(['exact', 'wild']);
    expect(names(['x.a.test', 'b.test'])).toEqual([]);
    expect(suggestHost(LISTENERS, 'blog', [])).toBe('blog.a.test');
    expect(newListeners(LISTENERS, ['x.b.test', 'x.c.test']).map(({ name }) => name)).toEqual(['https-x', 'https-x-2']);
  });

  test('attaching leaves other parents alone, and can be undone', () => {
    const text = route({ parentRefs: [{ name: 'web' }, { name: 'web', namespace: 'b' }] });
    const secure = attach(text, 'a', GATEWAY, ['exact', 'wild']);
    expect(at(read(secure), PARENTS)).toEqual([
      { name: 'web', sectionName: 'exact' },
      { name: 'web', sectionName: 'wild' },
      { name: 'web', namespace: 'b' },
    ]);
    expect(attach(secure, 'a', GATEWAY, [])).toBe(text);
  });

  test('the redirect takes only the paths of its route', () => {
    const own = read(route({ hostnames: ['x.a.test'], rules: [{ matches: [{ path: { value: '/a' }, method: 'GET' }] }] }));
    const redirect = read(redirectRoute({ kind: 'HTTPRoute', namespace: 'a', name: 'r' }, own, GATEWAY, LISTENERS));
    expect(at(redirect, PARENTS)).toEqual([{ name: 'web', sectionName: 'http' }]);
    expect(at(redirect, [...RULES, 0, 'matches'])).toEqual([{ path: { value: '/a' } }]);
    expect([isRedirectOnly(redirect), isRedirectOnly(own)]).toEqual([true, false]);
  });
});

describe('policies', () => {
  const policy = (targetRefs: Value[], more: Mapping = {}) => ({ spec: { targetRefs, ...more } });
  const [own, other, rule] = [targetOf('shop'), targetOf('cart'), { ...targetOf('shop'), sectionName: 'admin' }];

  test('only a policy for exactly this route is its own', () => {
    const all = [[own], [own, other], [rule], [rule, other], [other], [{ ...own, kind: 'GRPCRoute' }]].map((targets) => policy(targets));
    expect(all.map((item) => reachOf(item, 'shop'))).toEqual(['own', 'shared', 'section', 'section', 'none', 'none']);
    expect(reachOf({ spec: { targetSelectors: [{ kind: 'HTTPRoute' }] } }, 'shop')).toBe('shared');
    expect(all.map((item) => servesOnly(item, 'shop'))).toEqual([true, false, true, false, false, false]);
  });

  test('a restriction does not go where it would be an alternative', () => {
    const all = [{ csrf: {} }, { satisfy: 'Any' }, { jwt: {} }].map((more) => policy([own], more));
    expect(all.map((item) => takesMore(item, 'shop'))).toEqual([true, false, false]);
    expect(all.map(settingsOf)).toEqual([['csrf'], [], ['jwt']]);
  });
});

describe('fields', () => {
  test('a path survives its text', () => {
    const path = ['spec', 'rules', 0, 'backendRefs', 11, 'port'];
    expect(fieldOf(path)).toBe('spec.rules[0].backendRefs[11].port');
    expect(pathOf(fieldOf(path))).toEqual(path);
  });

  test('a message goes to its control, or to the closest one', () => {
    const controls = ['r:spec.rules[1]', 'r:spec.rules[1].backendRefs[0].port', 'r:spec.rules[1].backendRefs[0].name'];
    const keys = [
      'r:spec.rules[1].backendRefs[0].port',
      'r:spec.rules[1].backendRefs[0]',
      'r:spec.rules[1].retry',
      'r:spec.rules[10]',
      'r:spec',
      'p:spec.rules[1]',
    ];
    expect(keys.map((key) => controlFor(key, controls))).toEqual([controls[1], controls[2], controls[0], null, null, null]);
  });

  test('the checks name the field of each mistake', () => {
    const rules = [
      {
        matches: [{ path: { value: 'api' } }],
        backendRefs: [{ name: '', port: '8o' }],
        timeouts: { request: '1s', backendRequest: '1500ms' },
      },
    ];
    const found = checkRoute(read(route({ hostnames: ['A.test', 'b.test', 'b.test'], rules })));
    expect(found.map(({ path, mistake }) => `${fieldOf(path)} ${mistake}`)).toEqual([
      'spec.rules[0].backendRefs[0].name required',
      'spec.rules[0].backendRefs[0].port port',
      'spec.rules[0].matches[0].path.value path',
      'spec.rules[0].timeouts.backendRequest timeoutOrder',
      'spec.hostnames[0] hostname',
      'spec.hostnames[2] duplicate',
    ]);
    expect(checkRoute({ spec: { rules: [null, 'x', { backendRefs: 3 }] } })).toHaveLength(1);
  });

  test('addresses', () => {
    expect(['10.0.0.0/8', '::1', '2001:db8::/32'].map(is.address)).toEqual([null, null, null]);
    for (const text of ['10.0.0.256', '10.0.0.0/33', '10.0.0', ':::', '010.0.0.1']) expect(is.address(text)).toBe('address');
  });
});

test('each template is YAML, also with names that need quotes', () => {
  for (const kind of TEMPLATE_KINDS) {
    const value = read(template(kind, { namespace: 'no', gateway: '1', class: 'c', service: 'on', port: 80 }));
    expect([at(value, ['kind']), at(value, ['metadata', 'namespace'])]).toEqual([kind, kind === 'Tenant' ? undefined : 'no']);
  }
});

test('a drain creates the ShardPool of a folder, and counts only usable shards', () => {
  const shards = (['connected', 'connected', 'silent'] as const).map((state, shard) => ({ shard, state, drained: false }));
  const pool = { name: 'default', object: null, shards } as ShardPool;
  const { object, yaml } = drainEdit(pool, null, 1, true);
  expect(object.name).toBe('default');
  expect(at(read(yaml ?? ''), ['spec'])).toEqual({ shards: 3, drainedShards: [1] });
  const stored = { object, yaml: yaml ?? '', version: '1', managedBy: null, readOnly: null, file: null };
  expect(at(read(drainEdit(pool, stored, 1, false).yaml ?? ''), ['spec', 'drainedShards'])).toEqual([]);
  expect([remaining(pool, 0).length, remaining(pool, 0, [1]).length]).toEqual([1, 0]);
});

test('a drain stays in its pool, whose ShardPool can name a shard by its number or its position', () => {
  const shards = [0, 1, 1000, 1001, 1002].map((shard) => ({ shard, state: 'connected', drained: false }));
  const [main, internal] = poolsOf({ pools: [{ firstShard: 0 }, { firstShard: 1000 }], shards } as Pool) as [ShardPool, ShardPool];
  const targets = (drained: number[]) => remaining(internal, 1000, drained).map(({ shard }) => shard);
  expect([targets([]), targets([1]), targets([1, 1002])]).toEqual([[1001, 1002], [1002], []]);
  expect(at(read(drainEdit(main, null, 0, true).yaml ?? ''), ['spec', 'shards'])).toBe(2);

  const object = { kind: 'ShardPool', namespace: 'shardway-system', name: 'internal' };
  const stored = { object, yaml: 'spec:\n  drainedShards: [1]\n', version: '1', managedBy: null, readOnly: null, file: null };
  const after = (shard: number, drain: boolean) =>
    at(read(drainEdit(internal, stored, shard, drain).yaml ?? ''), ['spec', 'drainedShards']);
  expect([after(1002, true), after(1001, true), after(1001, false)]).toEqual([[1, 1002], [1001], []]);
});

test.each([
  [100, 0, 0],
  [999, 1, 0.1],
  [2, 1, 33.3],
])('a canary with the weights %d and %d keeps them until a share is set', (stable, canary, share) => {
  const backendRefs = [
    { ...V1, weight: stable },
    { ...V2, weight: canary },
  ];
  const text = route({ rules: [{ backendRefs }] });
  expect([firstShare(backendRefs, V2.name), firstShare(backendRefs, 'shop-v3')]).toEqual([share, 10]);
  expect(addCanary(text, 0, V2, null)).toBe(text);
  expect(at(read(addCanary(text, 0, V2, 0)), [...backendsOf(0), 0, 'weight'])).toBe(100);
  expect(at(read(addCanary(text, 0, { name: 'shop-v3', port: 80 }, null)), [...backendsOf(0), 2, 'weight'])).toBe(10);
});

test('a user name is no comment, and has at most 255 bytes', () => {
  expect(['a#b', 'a'.repeat(255), '名'.repeat(85)].map(is.user)).toEqual([null, null, null]);
  expect(['#a', 'a'.repeat(256), '名'.repeat(86)].map(is.user)).toEqual(['user', 'user', 'user']);
});

test('a host that is not ASCII gets its xn-- form', () => {
  const findings = checkRoute(read(route({ hostnames: ['bücher.test', '*.bücher.test', 'bücher.test/a', 'A.test'] })));
  const forms = findings.filter(({ mistake }) => mistake === 'hostname').map(({ ascii }) => ascii);
  expect(forms).toEqual(['xn--bcher-kva.test', '*.xn--bcher-kva.test', undefined, undefined]);
});

test('a new Gateway on a shared address listens for each domain and its subdomains', () => {
  const listener = { name: 'http', port: 80, protocol: 'HTTP' };
  const gateway = render({ spec: { listeners: [listener] } });
  expect(at(read(listenFor(gateway, ['a.test', 'b.test'])), ['spec', 'listeners'])).toEqual([
    { ...listener, hostname: '*.a.test' },
    { ...listener, name: 'http-2', hostname: 'a.test' },
    { ...listener, name: 'http-3', hostname: '*.b.test' },
    { ...listener, name: 'http-4', hostname: 'b.test' },
  ]);
  expect(listenFor(gateway, [])).toBe(gateway);
});
