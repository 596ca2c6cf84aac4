// Annotations that restrict access. compare.js explains the tables.
import { denied, errors, escaped, inside, outside, password, toHttps, withEmpty } from './compare.js';
import { ambiguous, ambiguousForShards, checkedFirst } from './differences.js';
import { authBasic, authLocation, authRequest, authUrl, setHeader } from './nginx.js';

const range = '127.0.8.0/25';
const allow = `allow ${range}; deny all;`;
const basic = { 'auth-type': 'basic', 'auth-secret': 'users', 'auth-realm': 'Staff only' };
const open = [{ paths: ['Prefix /open second'] }];
const ann = { 'x-token': 'ann' };
const alwaysDenied = { status: 403, because: 'a denylist applies also with satisfy: any' };
const call = ['method', 'url', 'host', 'bodyBytes', 'x-original-url', 'x-original-method', 'x-real-ip'].map((name) => `authorizer.${name}`);

// biome-ignore format: a table
const allowList = (key) => ({
  name: key, annotations: { [key]: `${range}, 127.0.7.1` }, nginx: `allow 127.0.7.1; ${allow}`, paths: withEmpty, others: open, rows: [
    [{ ...inside, path: escaped }, 200], [{ from: '127.0.7.1' }, 200], ...errors(inside), [{ ...inside, path: '/empty' }, 503],
    ...['/', '/api/a', '/%61pi', '/open/../a', '/open%2F..%2Fa', '/open/%2e%2e/a', '/opened'].map((path) => [{ ...outside, path }, 403]),
    [{ ...outside, 'x-forwarded-for': inside.from, 'x-real-ip': inside.from }, 403], [{ ...outside, path: '/open' }, 200],
  ],
});

// nginx lets one request more than the burst pass. The status belongs to limit-rpm, whose verdict is `changed`.
const tooMany = { status: 429, because: 'limit-rpm answers 429' };
const limited = (name, annotations, burst, exempt = '') => ({
  name,
  annotations: { 'limit-rpm': 1, ...annotations },
  http: `geo $exempt_NAME { default 0; ${exempt && `${exempt} 1;`} }
    map $exempt_NAME $key_NAME { 0 $binary_remote_addr; 1 ""; }
    limit_req_zone $key_NAME zone=${name}:1m rate=1r/m;`.replaceAll('NAME', name.replaceAll('-', '_')),
  nginx: `limit_req zone=${name} burst=${burst} nodelay;`,
  rows: [
    [{ ...outside, times: 10 }, { status: 503, passed: burst + 1 }, tooMany],
    [{ from: '127.0.7.1', times: 10, reply: { status: 500 } }, { status: 503, passed: burst + 1 }, tooMany],
    ...(exempt && [
      [{ ...inside, times: 10, path: escaped }, { passed: 10 }],
      [{ ...outside, 'x-forwarded-for': inside.from }, 503, tooMany],
    ]),
  ],
});

const corsDefaults = {
  'allow-methods': 'GET, PUT, POST, DELETE, PATCH, OPTIONS',
  'allow-headers': 'DNT,Keep-Alive,User-Agent,X-Requested-With,If-Modified-Since,Cache-Control,Content-Type,Range,Authorization',
  'allow-credentials': true,
  'max-age': 1728000,
};

// `origins` is the expression that template.go builds. The header of the backend stays for other origins.
function cors(name, settings, origins, rows, { annotations, nginx = '' } = {}) {
  const { 'allow-origin': listed, ...values } = { ...corsDefaults, ...settings };
  const all = Object.entries({ ...values, 'allow-origin': listed ? '$http_origin' : '*' }).filter(([, value]) => value !== false);
  const headers = all.map(([key, value]) => `add_header Access-Control-${key} "${value}" always;`).join(' ');
  const own = Object.entries(settings).map(([key, value]) => [`cors-${key}`, value]);
  return {
    name,
    annotations: { 'enable-cors': true, ...Object.fromEntries(own), ...annotations },
    nginx: `${nginx} ${setHeader('Access-Control-Allow-Origin', '$upstream_http_access_control_allow_origin')}
      set $asked "$request_method $http_origin";
      if ($asked ~* "(${origins})$") { ${headers} }
      if ($asked ~* "^OPTIONS .*(${origins})$") { ${headers} return 204; }`,
    paths: withEmpty,
    // Browsers read the other headers only in the answer to a preflight request.
    fields: ['access-control-allow-origin', 'access-control-allow-credentials'],
    rows,
  };
}

const origin = 'https://a.test';
const allowed = (value, status = 200) => ({ status, 'access-control-allow-origin': value });
const preflight = (settings, request) => {
  const { 'allow-methods': methods, 'allow-headers': headers, 'max-age': age } = { ...corsDefaults, ...settings };
  return [
    { method: 'OPTIONS', origin, 'access-control-request-method': 'PUT', ...request },
    { status: 204, 'access-control-allow-methods': methods, 'access-control-allow-headers': headers, 'access-control-max-age': String(age) },
    { status: 200, because: 'enable-cors answers preflight requests with 200' },
  ];
};
const listed = {
  'allow-origin': `${origin}, http://B.test:8080, https://*.c.test`,
  'allow-methods': 'PUT, GET',
  'allow-headers': 'X-A, X-B',
  'expose-headers': 'X-C, X-D',
  'max-age': 600,
};

const [known, stranger] = ['ann', 'stranger'].map((identity) => ({ tls: true, identity }));
const errorPage = 'https://other.test/help?a=b';
const withCertificates = (name, mode, { subject, page }, rows) => ({
  name,
  tls: true,
  annotations: {
    'auth-tls-secret': 'demo/clients',
    'auth-tls-verify-client': mode,
    ...(subject && { 'auth-tls-match-cn': subject }),
    ...(page && { 'auth-tls-error-page': page }),
  },
  server: `ssl_client_certificate clients.pem; ssl_verify_client ${mode}; ${page ? `error_page 495 496 = ${page};` : ''}
    ${subject ? `if ($ssl_client_s_dn !~ "${subject}") { return 403 "client certificate unauthorized"; }` : ''}`,
  paths: ['Prefix /a app', 'Exact /empty empty', 'Prefix /.well-known/acme-challenge app'],
  others: open,
  rows,
});
const everyPath = (request, outcome) => ['/a', '/open', '/empty', '/none', '/.well-known/acme-challenge/a'].map((path) => [{ ...request, path }, outcome]);

// biome-ignore format: a table
export const access = [
  withCertificates('subject', 'on', { subject: 'CN=(bob|ann)$' }, [
    [{ ...known, path: '/a/b%20c' }, 200], ...errors({ ...known, path: '/a' }), [{ ...known, path: '/empty' }, 503], ...everyPath({}, 403),
  ]),
  withCertificates('other-subject', 'on', { subject: 'CN=ANN' }, [
    ...everyPath(known, { status: 403, body: 'client certificate unauthorized' }), [{ ...known, path: '/a', 'ssl-client-subject-dn': 'CN=ANN' }, 403],
  ]),
  withCertificates('optional-subject', 'optional', { subject: 'CN=ann' }, [
    [{ ...known, path: '/a' }, 200], ...everyPath({ tls: true, 'ssl-client-subject-dn': 'CN=ann' }, 403),
    [{ ...stranger, path: '/a' }, 400, { status: 403, because: 'with optional, an invalid certificate counts as none' }],
  ]),
  withCertificates('error-page', 'on', { page: errorPage }, [
    [{ ...known, path: '/a' }, 200], ...[{ tls: true }, stranger].flatMap((request) => everyPath(request, { status: 302, location: errorPage })),
    ['/a', toHttps('error-page', '/a')],
  ]),
  withCertificates('optional-page', 'optional', { page: errorPage }, [
    [{ tls: true, path: '/a' }, 200],
    [{ ...stranger, path: '/a' }, 302, { status: 200, location: null, backend: 'app', because: 'an invalid certificate counts as none' }],
  ]),

  allowList('allowlist-source-range'), allowList('whitelist-source-range'),
  { name: 'denylist', annotations: { 'denylist-source-range': range }, nginx: `deny ${range};`, paths: withEmpty, others: open, rows: [
    [{ ...inside, path: escaped }, 403], [{ ...inside, path: '/api' }, 403], [{ ...inside, path: '/open' }, 200], [outside, 200], ...errors(outside),
    [{ ...outside, path: '/empty' }, 503], [{ ...inside, path: '/empty' }, 503, checkedFirst(403)],
  ] },
  { name: 'both-lists', annotations: { 'allowlist-source-range': range, 'denylist-source-range': denied.from }, nginx: `deny ${denied.from}; ${allow}`, rows: [
    [inside, 200], [denied, 403], [outside, 403],
  ] },
  { name: 'closed-path', annotations: { 'allowlist-source-range': range }, nginx: allow, paths: ['Prefix /admin app', 'Exact /a:b app'],
    others: [{ paths: ['Prefix / second'] }], rows: [
    ...['/admin', '/%61dmin/', '/a/../admin', '/./admin'].map((path) => [path, 403]), ['/Admin', 200], [{ ...inside, path: '/admin/a%2Fb' }, 200],
    ...['//admin', '/admin%2Fa', '/%2Fadmin', '/a%2F..%2Fadmin', '/a%3Ab'].map((path) => [path, 403, ambiguous]),
    ...['/admin%2Fa', '/a%3Ab'].map((path) => [{ ...inside, path }, 200, ambiguousForShards]),
  ] },

  { name: 'basic', annotations: basic, nginx: authBasic('Staff only'), paths: withEmpty, others: open, rows: [
    [{ ...password(), path: escaped }, { status: 200, 'backend.authorization': null }], ...errors(password()), [{ ...password(), path: '/empty' }, 503],
    ['/api/a%20b', 401], [password('ann:wrong'), 401], [password('bob:secret'), 401], [{ method: 'OPTIONS' }, 401], ['/empty', 503, checkedFirst(401)],
    ['/.well-known/acme-challenge/token', 401], [{ ...password(), path: '/open' }, 200],
    ['/', { 'www-authenticate': 'Basic realm="Staff only"' },
      { 'www-authenticate': 'Basic realm="Staff only", charset="UTF-8"', because: 'shards name the encoding of passwords' }],
  ] },
  ...[['auth-file', 'demo/users'], ['auth-map', 'user-map']].map(([type, name]) => (
    { name: type, annotations: { 'auth-type': 'basic', 'auth-secret': name, 'auth-secret-type': type }, nginx: authBasic(), rows: [
      [password(), 200], [password('ann:wrong'), 401], [password('auth:secret'), 401], ['/', 401],
    ] })),

  { name: 'external', annotations: { 'auth-url': authUrl, 'auth-response-headers': 'X-User, X-Groups' }, nginx: authRequest('X-User', 'X-Groups'),
    server: authLocation(), paths: withEmpty, fields: [...call, 'backend.x-user', 'backend.x-groups', 'backend.x-internal'], rows: [
    [{ ...ann, path: escaped }, { 'backend.x-user': 'ann', 'backend.x-internal': null }], [{ ...ann, path: '/api', 'x-user': 'root', bytes: 10 }, 200],
    [{ 'x-token': 'anonymous', 'x-user': 'root', 'x-groups': 'root' }, { status: 200, 'backend.x-user': null }], ...errors(ann),
    ['/', 401], [{ 'x-token': 'forbidden' }, 403], [{ ...ann, path: '/empty' }, { lua: 'balancer.lua', status: 503 }],
  ] },
  { name: 'auth-method', annotations: { 'auth-url': authUrl, 'auth-method': 'GET' }, nginx: authRequest(), server: authLocation('GET'), fields: call, rows: [
    [{ ...ann, bytes: 10 }, { 'authorizer.method': 'GET', 'backend.method': 'POST' }], [{ method: 'DELETE' }, 401],
    [{ ...ann, path: escaped }, { 'authorizer.x-original-uri': escaped, 'authorizer.x-scheme': 'http' }],
    [{ ...ann, path: '/private', 'x-original-uri': '/public' }, { 'authorizer.x-original-uri': '/private' }],
  ] },

  { name: 'all', annotations: { ...basic, 'allowlist-source-range': range, satisfy: 'all' }, nginx: `${allow} ${authBasic()} satisfy all;`, rows: [
    [{ ...inside, ...password() }, 200], [inside, 401], [{ ...outside, ...password() }, 403], [outside, 403],
  ] },
  { name: 'any', annotations: { ...basic, 'allowlist-source-range': range, 'denylist-source-range': denied.from, satisfy: 'any' },
    nginx: `deny ${denied.from}; ${allow} ${authBasic()} satisfy any;`, paths: withEmpty, rows: [
    [{ ...inside, path: escaped }, 200], [{ ...inside, ...password('ann:wrong') }, 200], [{ ...outside, ...password(), path: '/api' }, 200], [outside, 401],
    ...errors(inside), [{ ...inside, path: '/empty' }, 503],
    [denied, 401, alwaysDenied], [{ ...denied, ...password() }, 200, { ...alwaysDenied, backend: null }],
  ] },
  { name: 'any-denylist', annotations: { ...basic, 'denylist-source-range': range, satisfy: 'any' }, nginx: `deny ${range}; ${authBasic()} satisfy any;`,
    rows: [
    [outside, 401], [{ ...outside, ...password() }, 200],
  ] },
  { name: 'any-alone', annotations: { 'allowlist-source-range': range, satisfy: 'any' }, nginx: `${allow} satisfy any;`,
    rows: [[inside, 200], [outside, 403]] },
  { name: 'any-external', annotations: { ...basic, 'auth-url': authUrl, 'auth-response-headers': 'X-User', satisfy: 'any' },
    nginx: `${authRequest('X-User')} ${authBasic()} satisfy any;`, server: authLocation(), fields: ['backend.x-user'], rows: [
    [ann, 200], [{ ...password(), 'x-user': 'root' }, { status: 200, 'backend.x-user': null }], ['/', 401], [{ 'x-token': 'forbidden' }, 401],
  ] },

  limited('default-burst', {}, 5), limited('burst', { 'limit-burst-multiplier': 2 }, 2),
  limited('limit-allowlist', { 'limit-allowlist': range }, 5, range), limited('limit-whitelist', { 'limit-whitelist': range }, 5, range),

  cors('cors', listed, 'https://a\\.test|http://B\\.test:8080|https://[a-z0-9-]+\\.c\\.test', [
    [{ origin, path: escaped }, { ...allowed(origin), 'access-control-expose-headers': 'X-C, X-D' }],
    ...['http://b.test:8080', 'https://x.c.test'].map((each) => [{ origin: each, path: '/api' }, allowed(each)]),
    ...['http://a.test', 'https://a.test:8443', 'https://a.test.other.test', 'https://c.test', 'https://x.y.c.test', 'null'].map((each) =>
      [{ origin: each }, allowed(null)]),
    ['/', allowed(null)], ...errors({ origin }), [{ origin, path: '/empty' }, allowed(origin, 503)], [{ origin, method: 'DELETE' }, allowed(origin)],
    [{ origin, reply: { headers: { 'access-control-allow-origin': '*' } } }, allowed(origin)],
    [{ origin: 'https://other.test', reply: { headers: { 'access-control-allow-origin': '*' } } }, allowed('*'),
      { 'access-control-allow-origin': null, because: 'the backend cannot allow further origins' }],
    preflight(listed, { 'access-control-request-headers': 'x-a' }), preflight(listed, { path: '/empty' }),
    preflight(listed, { 'access-control-request-method': 'POST', 'access-control-request-headers': 'x-b' }),
  ]),
  cors('cors-defaults', { 'allow-origin': origin }, 'https://a\\.test', [
    preflight(), [{ origin }, allowed(origin, 401)], [{ origin, ...password() }, { ...allowed(origin), 'access-control-expose-headers': null }],
  ], { annotations: basic, nginx: authBasic() }),
  cors('cors-all', { 'allow-credentials': false }, '.*', [[{ origin }, allowed('*')], ['/', allowed('*')], preflight(), ...errors({ origin })]),
  cors('cors-no-credentials', { 'allow-origin': origin, 'allow-credentials': false, 'max-age': 0 }, 'https://a\\.test', [
    [{ origin }, { ...allowed(origin), 'access-control-allow-credentials': null }],
    preflight({ 'max-age': 0 }).with(2, { status: 200, 'access-control-max-age': '1', because: 'the status is 200, and maxAge is at least 1' }),
  ]),
];
