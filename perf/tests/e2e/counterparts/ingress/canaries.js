// Canaries and the cookies of sessions. Lua decides both, so each row states the value. compare.js explains the tables.
import { escaped, inside, outside } from './compare.js';

const lua = 'balancer.lua';
const [main, canary] = ['app', 'canary'].map((backend) => ({ lua, status: 200, backend }));
const site = (name, annotations, rows, { backend = 'canary', ...rest } = {}) => ({
  name: `canary-${name}`,
  paths: ['Prefix / app', 'Prefix /api second'],
  others: [{ annotations: { canary: true, ...annotations }, paths: [`Prefix / ${backend}`] }],
  rows,
  ...rest,
});
// With a share of 20% or 80%, 100 requests give another word less than once in a billion runs.
const share = (word, times = 100) => [{ times }, { lua, canary: word, passed: times }];
const byHeader = { 'canary-by-header': 'X-Beta' };
const always = { 'x-beta': 'always' };

const sticky = 'balancer/sticky.lua';
const cookie = (name, path, minutes, status = 200) => ({ lua: sticky, status, 'cookie.name': name, 'cookie.path': path, 'cookie.minutes': minutes });
const session = (name, settings, rows) => ({
  name: `session-${name}`,
  annotations: { affinity: 'cookie', ...Object.fromEntries(Object.entries(settings).map(([key, value]) => [`session-cookie-${key}`, value])) },
  paths: ['Prefix / both', 'Prefix /api both', 'Exact /empty empty'],
  rows,
});

// biome-ignore format: a table
export const canaries = [
  site('header', byHeader, [
    [{ ...always, path: escaped }, { ...canary, 'backend.url': escaped }], ['/', main],
    ...['never', 'Always', 'always2', ''].map((value) => [{ 'x-beta': value }, main]),
    [{ ...always, path: '/api' }, { ...main, backend: 'second' }],
    ...[404, 500].map((status) => [{ ...always, reply: { status } }, { ...canary, status }]),
  ]),
  site('value', { ...byHeader, 'canary-by-header-value': 'v1.0', 'canary-by-header-pattern': '.*' }, [
    [{ 'x-beta': 'v1.0' }, canary], ...['v1x0', 'V1.0', 'always'].map((value) => [{ 'x-beta': value }, main]),
  ]),
  site('value-never', { ...byHeader, 'canary-by-header-value': 'yes', 'canary-weight': 100 }, [[{ 'x-beta': 'never' }, canary]]),
  site('pattern', { ...byHeader, 'canary-by-header-pattern': 'v[0-9]+|^beta$' }, [
    ...['v12', 'a v1 b', 'beta'].map((value) => [{ 'x-beta': value }, canary]), ...['V1', 'betas', 'always'].map((value) => [{ 'x-beta': value }, main]),
  ]),
  site('cookie', { 'canary-by-cookie': 'beta' }, [
    // nginx ignores the case of a cookie's name, and takes the first cookie with it.
    ...['beta=always', 'a=b; beta=always; c=d', 'a=b;beta=always', 'BETA=always'].map((value) => [{ cookie: value }, canary]),
    ...['beta=never', 'beta=Always', 'xbeta=always', 'beta=always2', 'a=beta=always'].map((value) => [{ cookie: value }, main]),
    [{ cookie: 'beta=never; beta=always' }, main, { backend: 'canary', because: 'of two cookies with the name, `always` wins' }],
  ]),
  site('order', { ...byHeader, 'canary-by-cookie': 'beta', 'canary-weight': 100 }, [
    [{ 'x-beta': 'never', cookie: 'beta=always' }, main], [{ ...always, cookie: 'beta=never' }, canary],
    [{ 'x-beta': 'other', cookie: 'beta=never' }, main], [{ 'x-beta': 'other', cookie: 'beta=other' }, canary],
  ]),
  site('weight-0', { 'canary-weight': 0 }, [share('none', 20)]),
  site('weight-20', { 'canary-weight': 20 }, [share('minority')]),
  site('weight-100', { 'canary-weight': 100 }, [share('all', 20)]),
  site('total', { 'canary-weight': 200, 'canary-weight-total': 1000 }, [share('minority')]),
  // The total is at least 100.
  site('small-total', { 'canary-weight': 20, 'canary-weight-total': 20 }, [share('minority')]),
  site('empty', { ...byHeader, 'canary-weight': 50 }, [[always, main], share('none', 20)], { backend: 'empty' }),
  // Without a balancer for the main Service, ingress-nginx does not look for the canary.
  site('empty-main', byHeader, [
    ['/', { lua, status: 503 }],
    [always, { lua, status: 503 }, { status: 200, because: 'a canary serves its requests also while the main Service has no endpoints' }],
  ], { paths: ['Prefix / empty'] }),
  // The location is that of the main Ingress, so its annotations apply, and those of the canary do not.
  site('inherits', { ...byHeader, 'upstream-vhost': 'canary.test' }, [
    [{ ...always, ...inside }, { ...canary, 'backend.host': 'main.test' }], [{ ...always, ...outside }, { lua, status: 403, backend: null }],
  ], { annotations: { 'allowlist-source-range': inside.from, 'upstream-vhost': 'main.test' } }),

  session('name', { name: 'route', path: '/' }, [
    [escaped, cookie('route', '/', null)], ['/api/a', cookie('route', '/', null)],
    ...[404, 500].map((status) => [{ reply: { status } }, cookie('route', '/', null, status)]),
    ['/empty', { lua, status: 503, 'set-cookie': null }],
    [{ times: 20, session: true }, { lua: sticky, backends: 1, passed: 20, 'set-cookie': null }],
  ]),
  session('path', { path: '/api' }, [['/api/a', cookie('INGRESSCOOKIE', '/api', null)], ['/', cookie('INGRESSCOOKIE', '/api', null)]]),
  session('max-age', { 'max-age': 3600 }, [
    ['/', cookie('INGRESSCOOKIE', '/', 60)], [{ times: 5, session: true }, { lua: sticky, backends: 1, passed: 5, 'set-cookie': null }],
  ]),
  session('expires', { expires: 172800 }, [['/', cookie('INGRESSCOOKIE', '/', 2880)]]),
  session('attributes', { domain: 'demo.test', samesite: 'None', secure: true }, [200, 500].map((status) => [
    { path: '/api', reply: { status } },
    { lua: sticky, status, 'cookie.domain': 'demo.test', 'cookie.samesite': 'None', 'cookie.secure': true, 'cookie.httponly': true },
  ])),
  ...['Strict', 'Lax'].map((samesite) => session(samesite.toLowerCase(), { samesite, secure: false }, [
    ['/', { lua: sticky, 'cookie.domain': null, 'cookie.samesite': samesite, 'cookie.secure': null }],
  ])),
  session('both', { expires: 7200, 'max-age': 3600 }, [['/', cookie('INGRESSCOOKIE', '/', 60)]]),
];
