// Annotations that redirect, rewrite or forward a request. compare.js explains the tables.
import { errors, escaped, hsts, replying, toHttps, withEmpty } from './compare.js';
import { ambiguous, ambiguousForShards, keptEscapes, keptSlash, normalPath } from './differences.js';

const defaultHsts = 'max-age=31536000; includeSubDomains';
const forwardedNames = ['x-real-ip', 'x-scheme', 'proxy', 'x_role', 'x.role', 'x-original-forwarded-for', 'x-original-forwarded-host'];
const forwarded = [...forwardedNames, ...['for', 'host', 'port', 'proto', 'scheme'].map((name) => `x-forwarded-${name}`)].map((name) => `backend.${name}`);
const acme = '/.well-known/acme-challenge';
const to = (status, location) => ({ status, location });
const gets = (url, backend = 'app') => ({ status: 200, backend, 'backend.url': url });
const rewrite =
  (target, more = '') =>
  (path) =>
    `rewrite "(?i)${path}" ${target} break; ${more}`;
// The Lua also writes the default port, which does not change the URL.
const toHost = (url) => ({ lua: 'ngx_srv_redirect.lua', ...to(308, url) });
const grpc = { grpc: true, tls: true, path: '/demo.Echo/Say' };

const redirect = (name, annotations, status, url) => ({ name, annotations, nginx: `return ${status} ${url};`, rows: [['/a?b', status]] });
const url = 'https://other.test/new';

const setting = (cookie, status) => ({ reply: { status, headers: { 'set-cookie': cookie } } });
const moved = (location, status = 302) => ({ reply: { status, headers: { location } } });

const protocol = (value, scheme, backend) => ({
  name: `protocol-${value.toLowerCase()}`,
  annotations: { 'backend-protocol': value },
  scheme,
  paths: [`Prefix / ${backend}`, 'Exact /empty empty'],
  rows: [[escaped, gets(escaped, backend)], [{ bytes: 10 }, 200], ...errors(), ['/empty', 503]],
});

const grpcProtocol = (name, scheme, paths) => ({
  name,
  annotations: { 'backend-protocol': scheme.toUpperCase() },
  scheme,
  paths,
  tls: true,
  fields: ['grpc-status'],
  rows: [
    [grpc, { backend: scheme, 'grpc-status': '0' }],
    [{ ...grpc, reply: { status: 5 } }, { 'grpc-status': '5' }],
  ],
});

const errorPages = (name, isDisabled) => ({
  name,
  annotations: { 'custom-http-errors': '404,503', 'default-backend': 'pages', 'disable-proxy-intercept-errors': isDisabled },
  nginx: `proxy_intercept_errors ${isDisabled ? 'off' : 'on'}; error_page 404 = @404; error_page 503 = @503;`,
  server: [404, 503].map((code) => `location @${code} { proxy_set_header X-Code ${code}; rewrite ^ / break; proxy_pass http://pages; }`).join(' '),
  paths: withEmpty,
  fields: ['body'],
  rows: [
    [escaped, 200],
    ...errors({ path: '/api' }),
    [{ reply: { status: 503 } }, { status: 503, body: isDisabled ? 'app' : 'page' }],
    ['/empty', { source: 'controller.go', status: 503, body: 'page' }],
  ],
});

// biome-ignore format: a table
export const routing = [
  { name: 'plain', paths: withEmpty, fields: forwarded, rows: [
    [escaped, gets(escaped)], ['/api/a', gets('/api/a', 'second')], ...errors(), ['/empty', 503],
    ['/a//b', 200], ['/api%2Fa', 200, ambiguousForShards],
    ['/a/../api/b', 200, normalPath({ 'backend.url': '/api/b' })], ['/%61pi/%7e', 200, normalPath({ 'backend.url': '/api/~' })],
    [{ 'x-forwarded-for': '127.0.7.1', 'x-forwarded-proto': 'https', 'x-forwarded-port': 1, 'x-real-ip': '127.0.7.1', proxy: 'a', x_role: 'a' }, 200],
    [{ 'x-forwarded-host': 'other.test' }, 200], [{ 'x.role': 'a' }, 200], [{ method: 'TRACE' }, 405],
    [{ reply: { headers: { 'x-accel-expires': '0' } } }, { status: 200, 'x-accel-expires': null }, { 'x-accel-expires': '0', because: 'shards pass X-Accel-* on' }],
    [{ bytes: 2 ** 20 }, 200], [{ method: 'POST', 'content-length': 2 ** 20 + 1 }, 413],
  ] },

  { name: 'tls', tls: true, annotations: { 'ssl-redirect': true }, paths: [...withEmpty, `Prefix ${acme} second`], fields: forwarded, rows: [
    ...['/a', escaped, '/api/a', '/empty', '/a?'].map((path) => [path, toHttps('tls', path)]),
    ['/a//b/../c', toHttps('tls', '/a//b/../c'), normalPath({ location: 'https://tls.demo.test/a//c' })],
    ['/a/', toHttps('tls', '/a'), keptSlash({ location: 'https://tls.demo.test/a/' })],
    [{ path: '/a', bytes: 10 }, toHttps('tls', '/a')],
    [{ path: '/a', host: 'tls.demo.test:8080' }, toHttps('tls', '/a')],
    [{ path: '/a', 'x-forwarded-proto': 'https' }, toHttps('tls', '/a')],
    ['/a', hsts(null, 308)], [`${acme}/token`, 200], [{ tls: true, path: escaped }, 200],
    [{ tls: true }, hsts(defaultHsts)], [{ tls: true, path: '/empty' }, hsts(defaultHsts, 503)],
    ...[404, 500].map((status) => [{ tls: true, reply: { status } }, hsts(defaultHsts, status)]),
    [{ tls: true, reply: { headers: { 'strict-transport-security': 'max-age=1' } } }, hsts(defaultHsts)],
  ] },
  { name: 'no-redirect', tls: true, annotations: { 'ssl-redirect': false }, others: [{ paths: ['Prefix /api second'] }], rows: [
    [escaped, 200], ...errors(), ['/api/a', toHttps('no-redirect', '/api/a')], [{ tls: true }, hsts(defaultHsts)],
    ['/', hsts(null), { 'strict-transport-security': defaultHsts, because: 'browsers ignore it in clear text, so one route serves both ports' }],
  ] },
  { name: 'no-tls', annotations: { 'ssl-redirect': true }, rows: [['/', 200]] },
  { name: 'forced', annotations: { 'force-ssl-redirect': true, 'ssl-redirect': false }, paths: withEmpty, rows: [
    // The exception for ACME looks at the path of the Ingress, and not at that of the request.
    ...[escaped, '/api', '/empty', `${acme}/token`].map((path) => [path, toHttps('forced', path)]),
    [{ path: '/a', 'x-forwarded-proto': 'https' }, toHttps('forced', '/a')],
  ] },

  { ...redirect('permanent', { 'permanent-redirect': url }, 301, url), paths: ['Prefix /a app', 'Exact /empty empty'], tls: true,
    others: [{ annotations: { 'ssl-redirect': false }, paths: ['Prefix /api second'] }], rows: [
    // `return` runs before the Lua that redirects to HTTPS.
    ...['/a', '/a/b%20c?d=%26', '/empty', '/none'].map((path) => [path, to(301, url)]),
    [{ path: '/a', tls: true, bytes: 10 }, to(301, url)], [{ path: '/a', tls: true }, hsts(defaultHsts, 301)], ['/api', 200],
  ] },
  { ...redirect('whole-path', { 'permanent-redirect': 'https://other.test$request_uri' }, 301, 'https://other.test$request_uri'), rows: [
    ...['/', escaped].map((path) => [path, to(301, `https://other.test${path}`)]),
    ['/a//b/../%63', 301, normalPath({ location: 'https://other.test/a//c' })],
  ] },
  ...['https://other.test', 'http://other.test:8080/a/', 'https://other.test/?a=b&c=d'].map((target, number) =>
    redirect(`temporal-${number}`, { 'temporal-redirect': target }, 302, target)),
  { ...redirect('path-groups', { 'permanent-redirect': 'https://other.test/$1$2$3', 'use-regex': true }, 301, 'https://other.test/$1$2$3'),
    paths: ['ImplementationSpecific /(old)(/|$)(.*) app', 'ImplementationSpecific /old/v(.) app'], rows: [
    ['/OLD/a/b?c', to(301, 'https://other.test/OLD/a/b')], ['/old', to(301, 'https://other.test/old')], ['/old/v1', 301],
  ] },
  redirect('both-redirects', { 'temporal-redirect': url, 'permanent-redirect': 'https://other.test/old' }, 302, url),
  // redirect.go replaces a code outside of its range.
  ...[[302, 302], [308, 308], [200, 301]].map(([code, status]) =>
    redirect(`permanent-${code}`, { 'permanent-redirect': url, 'permanent-redirect-code': code }, status, url)),
  ...[[303, 303], [307, 307], [308, 302]].map(([code, status]) =>
    redirect(`temporal-${code}`, { 'temporal-redirect': url, 'temporal-redirect-code': code }, status, url)),

  { name: 'bare', annotations: { 'from-to-www-redirect': true }, paths: withEmpty, rows: [
    ['/', 200],
    ...[escaped, '/api', '/empty'].map((path) => [{ path, host: 'www.bare.demo.test' }, toHost(`http://bare.demo.test${path}`)]),
    [{ path: '/a/', host: 'www.bare.demo.test' }, toHost('http://bare.demo.test/a'), keptSlash({ location: 'http://bare.demo.test/a/' })],
  ] },
  { name: 'www', host: 'www.shop.demo.test', annotations: { 'from-to-www-redirect': true }, rows: [
    ['/', 200], [{ path: '/a?b', host: 'shop.demo.test', bytes: 10 }, toHost('http://www.shop.demo.test/a?b')],
  ] },
  { name: 'alias', annotations: { 'server-alias': 'one.demo.test, two.demo.test' }, aliases: 'one.demo.test two.demo.test', paths: withEmpty,
    others: [{ paths: ['Prefix /other second'] }], fields: forwarded, rows: [
    ['/', 200], [{ host: 'one.demo.test', path: escaped }, 200], [{ host: 'TWO.demo.test:80', path: '/api' }, 200],
    [{ host: 'two.demo.test', path: '/other' }, gets('/other', 'second')], ...errors({ host: 'one.demo.test' }),
    [{ host: 'one.demo.test', path: '/empty' }, 503], [{ host: 'three.demo.test' }, 404],
  ] },
  { name: 'alias-tls', tls: true, annotations: { 'server-alias': 'four.demo.test' }, aliases: 'four.demo.test', rows: [
    [{ host: 'four.demo.test', tls: true }, 200], [{ host: 'four.demo.test', path: '/a' }, toHttps('four', '/a')],
  ] },

  { name: 'regex', annotations: { 'use-regex': true },
    paths: ['ImplementationSpecific /u/[a-z@.]+/edit$ app', 'ImplementationSpecific /v[0-9]/.{3}$ app', 'ImplementationSpecific /e.*y empty'],
    others: [{ paths: ['Exact /exact second'] }], rows: [
    ...['/u/a/edit', '/U/A/EDIT?a', '/u/a%40b.test/edit', '/v1/a%20b', '/v1/a%2Fb', '/v1/%C3%A4b', '/EXACTLY'].map((path) => [path, 200]),
    ['/u//a/edit', 200, ambiguousForShards],
    ...['/u/a/edit/', '/x/u/a/edit', '/v1/%20', '/v1/%C3%A4bc'].map((path) => [path, 404]), ...errors({ path: '/v1/abc' }), ['/empty', 503],
  ] },
  { name: 'rewrite', annotations: { 'rewrite-target': '/$2', 'x-forwarded-prefix': '/app' }, nginx: rewrite('/$2', 'proxy_set_header X-Forwarded-Prefix /app;'),
    paths: ['ImplementationSpecific /app(/|$)(.*) app', 'ImplementationSpecific /api(/|$)(.*) second', 'ImplementationSpecific /empty(/|$)(.*) empty'],
    fields: ['backend.x-forwarded-prefix'], rows: [
    ['/app', gets('/')], ['/APP/A/b/?c=%26+d', gets('/A/b/?c=%26+d')], ['/api/a', gets('/a', 'second')], ['/apple', 404],
    ...['/app/a%20b%3F%25%23', '/app/%C3%A4', '/%61pp/a', '/app/a/../b'].map((path) => [path, 200]),
    ...['/a%2Fb', '/a%40b', '/a//b'].map((rest) => [`/app${rest}`, 200, keptEscapes({ 'backend.url': rest })]),
    ['/app/a%2F..%2Fb', 200, ambiguousForShards], ['/app/..%2Fsecret', 404, ambiguous],
    [{ path: '/app/a', 'x-forwarded-prefix': '/own' }, { 'backend.x-forwarded-prefix': '/app' }], ...errors({ path: '/app/a' }),
    [{ path: '/app/a', reply: { status: 302, headers: { location: '/login' } } }, to(302, '/login')],
    ['/empty/a', { lua: 'balancer.lua', status: 503 }],
  ] },
  { name: 'constant', annotations: { 'rewrite-target': '/new' }, nginx: rewrite('/new'), paths: ['Prefix /old app', 'Exact /exact second'], rows: [
    ['/old/a?b=%20', gets('/new?b=%20')], ['/older', gets('/new')], ['/exact/a', gets('/new', 'second')],
  ] },
  { name: 'groups', annotations: { 'rewrite-target': '/$2/x$1$3' }, nginx: rewrite('/$2/x$1$3'), paths: ['ImplementationSpecific /(a+)/([0-9]+) app'], rows: [
    ['/aa/12/rest?b', gets('/12/xaa?b')],
  ] },
  // template.go writes neither a rewrite nor the prefix if the target is the path, or if there is none.
  { name: 'same-target', annotations: { 'rewrite-target': '/', 'x-forwarded-prefix': '/app' }, fields: ['backend.x-forwarded-prefix'],
    rows: [[escaped, gets(escaped)]] },
  { name: 'only-prefix', annotations: { 'x-forwarded-prefix': '/app' }, fields: ['backend.x-forwarded-prefix'], rows: [
    ['/', 200], [{ 'x-forwarded-prefix': '/own' }, 200, { 'backend.x-forwarded-prefix': null, because: 'only trusted proxies can send X-Forwarded-*' }],
  ] },
  { name: 'rewrite-url', annotations: { 'rewrite-target': url }, nginx: rewrite(url), paths: ['Prefix /old app'], rows: [
    ['/old/a', to(302, url)], ['/old?a=%26', to(302, `${url}?a=%26`)],
  ] },
  { name: 'rewrite-host', annotations: { 'rewrite-target': 'https://other.test/$1' }, nginx: rewrite('https://other.test/$1'),
    paths: ['ImplementationSpecific /(.*) app'], rows: [['/a/b?c', to(302, 'https://other.test/a/b?c')], ['/a%20b', 302]] },

  { name: 'vhost', annotations: { 'upstream-vhost': 'internal.test' }, nginx: 'proxy_set_header Host internal.test;', paths: withEmpty, fields: forwarded,
    rows: [
    [escaped, { 'backend.host': 'internal.test', 'backend.x-forwarded-host': 'vhost.demo.test' }], ['/api', 200], ...errors(), ['/empty', 503],
    [{ reply: { status: 302, headers: { location: 'http://internal.test/a' } } }, to(302, 'http://internal.test/a')],
  ] },

  { name: 'body', annotations: { 'proxy-body-size': '1k' }, nginx: 'client_max_body_size 1k;', paths: withEmpty, others: [{ paths: ['Prefix /other app'] }],
    rows: [
    [{ bytes: 1024 }, 200], [{ bytes: 1025 }, 413], [{ bytes: 1025, path: '/api/a%20b' }, 413], [{ bytes: 1025, path: '/other' }, 200],
    [{ bytes: 1024, 'transfer-encoding': 'chunked' }, 200], [{ bytes: 1025, 'transfer-encoding': 'chunked' }, 413],
    replying(500, { bytes: 1024 }), [{ bytes: 1024, path: '/empty' }, 503], [{ bytes: 1025, path: '/empty' }, 413],
  ] },
  ...[['0', 2 ** 21, 200], ['2M', 2 ** 21, 200], ['100', 101, 413]].map(([size, bytes, status]) => (
    { name: `body-${size.toLowerCase()}`, annotations: { 'proxy-body-size': size }, nginx: `client_max_body_size ${size};`, rows: [[{ bytes }, status]] })),
  { name: 'timeout', annotations: { 'proxy-read-timeout': 1 }, nginx: 'proxy_read_timeout 1s;', paths: withEmpty, rows: [
    [{ reply: { waitMs: 4000 } }, 504], [{ path: '/api', reply: { pausesMs: [4000] } }, { status: 200, body: 'incomplete' }],
    [{ reply: { status: 500, pausesMs: Array(12).fill(100) } }, { status: 500, body: '............app' }], ['/empty', 503],
  ] },

  protocol('HTTP', 'http', 'app'), protocol('HTTPS', 'https', 'secure'), protocol('unknown', 'http', 'app'),
  { ...protocol('https', 'https', 'secure'), name: 'lower-case' },
  { name: 'mismatch', annotations: { 'backend-protocol': 'HTTPS' }, scheme: 'https', rows: [
    ['/', 502, { status: 503, because: 'a failed handshake counts as a failed connection' }],
  ] },
  grpcProtocol('grpc', 'grpc', ['Prefix / grpc']), grpcProtocol('grpcs', 'grpcs', ['Prefix / grpcs']),
  { ...grpcProtocol('grpc-empty', 'grpc', ['Prefix / empty']), rows: [
    [grpc, 503, { status: 200, 'grpc-status': '14', because: 'a gRPC client gets UNAVAILABLE, which is also how it reads 503' }],
  ] },

  { name: 'cookies', annotations: { 'proxy-cookie-domain': 'internal.test public.test', 'proxy-cookie-path': '/app/ /' }, paths: withEmpty,
    nginx: 'proxy_cookie_domain internal.test public.test; proxy_cookie_path /app/ /;', rows: [
    [setting('a=1; Domain=internal.test; Path=/app/b'), { 'set-cookie': ['a=1; Domain=public.test; Path=/b'] }], ['/empty', 503],
    ...['a=1; domain=INTERNAL.test', 'a=1; Domain=x.internal.test; Path=/app', 'a=1; Domain=internal.test.b; Path=/APP/',
      'path=/app/', ['a=1; Path=/app/a', 'b=2', 'c=3; Path=/app/c']].map((cookie) => [setting(cookie), 200]),
    [setting('a=1; domain=.internal.test'), 200, { 'set-cookie': ['a=1; domain=public.test'], because: 'browsers ignore the first dot of a domain' }],
    [setting('a=1;path=/app/;Secure'), 200, { 'set-cookie': ['a=1;path=/;Secure'], because: 'browsers ignore spaces between attributes' }],
    [{ ...setting('a=1; Path=/app/', 500), path: '/api' }, 500],
  ] },
  { name: 'locations-of-backend', annotations: { 'proxy-redirect-from': 'http://internal.test/', 'proxy-redirect-to': 'https://$host/app/' },
    nginx: 'proxy_redirect http://internal.test/ https://$host/app/;', paths: withEmpty, rows: [
    [moved(`http://internal.test${escaped}`), to(302, `https://locations-of-backend.demo.test/app${escaped}`)], ['/empty', 503],
    ...['http://internal.test', 'http://INTERNAL.test/a', 'http://other.test/?http://internal.test/', '/a'].map((each) => [moved(each), 302]),
    [moved('http://internal.test/a', 201), 201],
    [{ reply: { headers: { refresh: '1; url=http://internal.test/a' } } }, { refresh: '1; url=https://locations-of-backend.demo.test/app/a' }],
  ] },
  { name: 'relative-location', annotations: { 'proxy-redirect-from': 'http://internal.test/', 'proxy-redirect-to': '/app/' },
    nginx: 'proxy_redirect http://internal.test/ /app/;', rows: [
    [moved('http://internal.test/a'), 302, { location: '/app/a', because: 'a client completes the path to the same URL' }],
  ] },
  { name: 'only-from', annotations: { 'proxy-redirect-from': 'http://internal.test/' }, rows: [[moved('http://internal.test/a'), 302]] },

  errorPages('intercepted', false), errorPages('not-intercepted', true),
];
