// The keys of the ConfigMap of ingress-nginx. compare.js explains the tables.
import { denied, errors, escaped, hsts, inside, outside, password, toHttps, withEmpty } from './compare.js';
import { onlyIfExact, untrusted } from './differences.js';
import { authBasic, authLocation, authRequest, authUrl, setHeader } from './nginx.js';

const range = '127.0.8.0/25';
const ann = { 'x-token': 'ann' };
const acme = '/.well-known/acme-challenge';
const own = (headers, status) => ({ reply: { status, headers } });
const page = (bytes, type = 'text/plain', status = 200, accepted = 'gzip') => ({
  'accept-encoding': accepted,
  reply: { bytes, status, headers: { 'content-type': type } },
});
const [gzip, plain] = ['gzip', null].map((encoding) => ({ 'content-encoding': encoding }));
// This nginx has no module for Brotli. config.go has its types and its smallest size, 20 bytes.
const brotli = (encoding) => ({ source: 'config.go', 'content-encoding': encoding });
// The default types of ingress-nginx that the rows use.
const gzipTypes = 'text/plain text/css application/json image/svg+xml image/x-icon';
const client = (address, status = 200) => ({ status, 'backend.x-real-ip': address, 'backend.x-forwarded-for': address });
const proxy = { from: '127.0.6.1' };
const realIp = (header) => `real_ip_header ${header}; real_ip_recursive on; set_real_ip_from 127.0.6.0/24;`;
const onlyInside = { annotations: { 'allowlist-source-range': range }, nginx: `allow ${range}; deny all;` };
const external = { nginx: authRequest('X-User'), server: authLocation('GET') };
const lua = 'lua_ingress.lua';
const spread = { lua: 'balancer/chash.lua', backends: 2, passed: 30 };
const compressed = { ...gzip, vary: 'accept-encoding', because: 'errors are compressed too, and the default types are text, JSON, JavaScript and XML' };
const refusal = (values) => ({ ...values, because: 'clients get the refusal of the authorizer' });
const told = { 'x-forwarded-proto': 'https', 'x-forwarded-port': 8443, 'x-forwarded-host': 'public.test' };
const origin = (scheme, port, host) => ({
  'backend.x-forwarded-proto': scheme,
  'backend.x-scheme': scheme,
  'backend.x-forwarded-port': port,
  'backend.x-forwarded-host': host,
});

// biome-ignore format: a table
export const configMaps = [
  { name: 'defaults of annotations',
    data: { 'proxy-body-size': '1k', 'proxy-read-timeout': '1', 'proxy-connect-timeout': '1', 'ssl-redirect': 'false', 'upstream-hash-by': '$request_uri',
      'hsts-max-age': '600', 'hsts-include-subdomains': 'false', 'hsts-preload': 'true', 'ssl-protocols': 'TLSv1.3' },
    http: 'client_max_body_size 1k; proxy_read_timeout 1s; proxy_connect_timeout 1s; ssl_protocols TLSv1.3;', sites: [
    { name: 'default-body', paths: withEmpty, rows: [[{ bytes: 1024 }, 200], [{ bytes: 1025, path: '/api/a%20b' }, 413], ['/empty', 503], ...errors()] },
    { name: 'own-body', annotations: { 'proxy-body-size': '2k' }, nginx: 'client_max_body_size 2k;', rows: [[{ bytes: 2048 }, 200], [{ bytes: 2049 }, 413]] },
    { name: 'default-timeout', rows: [[{ reply: { waitMs: 4000 } }, 504]] },
    { name: 'own-timeout', annotations: { 'proxy-read-timeout': 60 }, nginx: 'proxy_read_timeout 60s;', rows: [[{ reply: { waitMs: 1300 } }, 200]] },
    // The default is 5 seconds.
    { name: 'connect', paths: ['Prefix / unreachable'], rows: [['/', { status: 504, within5s: true }]] },
    { name: 'hash', paths: ['Prefix / both'], rows: [
      [{ times: 10, path: escaped }, { lua: 'balancer/chash.lua', backends: 1, passed: 10 }],
      [{ times: 30, path: '/{n}' }, spread], [{ times: 30, path: '/a?{n}' }, spread, { backends: 1, because: 'the hash omits the query' }],
    ] },
    { name: 'default-redirect', tls: true, paths: withEmpty, others: [{ annotations: { 'ssl-redirect': true }, paths: ['Prefix /own app'] }], rows: [
      [escaped, 200], ['/own', toHttps('default-redirect', '/own')], [{ tls: 'TLSv1.3' }, 200], [{ tls: 'TLSv1.2' }, { status: 'no response' }],
      [{ tls: true }, hsts('max-age=600; preload')], [{ tls: true, reply: { status: 500 } }, hsts('max-age=600; preload', 500)],
      [{ tls: true, path: '/empty' }, hsts('max-age=600; preload', 503)],
    ] },
  ] },

  { name: 'edits of responses',
    data: { 'proxy-cookie-domain': 'internal.test public.test', 'proxy-cookie-path': '/app/ /', 'proxy-redirect-from': 'http://', 'proxy-redirect-to': 'https://' },
    http: 'proxy_cookie_domain internal.test public.test; proxy_cookie_path /app/ /;', sites: [
    { name: 'default-edits', nginx: 'proxy_redirect http:// https://;', rows: [
      [own({ 'set-cookie': 'a=1; Domain=internal.test; Path=/app/b' }), { 'set-cookie': ['a=1; Domain=public.test; Path=/b'] }],
      [own({ location: 'http://a.test/b' }, 302), { location: 'https://a.test/b' }],
    ] },
    { name: 'own-edits', annotations: { 'proxy-redirect-from': 'off', 'proxy-cookie-path': '/app/ /own/' }, nginx: 'proxy_cookie_path /app/ /own/;', rows: [
      [own({ 'set-cookie': 'a=1; Path=/app/b' }), { 'set-cookie': ['a=1; Path=/own/b'] }],
      [own({ location: 'http://a.test/b' }, 302), { location: 'http://a.test/b' }],
    ] },
  ] },

  { name: 'headers and gzip',
    data: { 'hide-headers': 'X-Powered-By,x-debug', 'add-headers': 'demo/response', 'proxy-set-headers': 'demo/request',
      'enable-underscores-in-headers': 'true', 'use-gzip': 'true', 'gzip-min-length': '500' },
    maps: { response: { 'X-Frame-Options': 'DENY' }, request: { 'X-Edge': 'a b' } },
    http: `underscores_in_headers on; gzip on; gzip_vary on; gzip_proxied any; gzip_min_length 500; gzip_types ${gzipTypes};`,
    location: `proxy_hide_header X-Powered-By; proxy_hide_header x-debug; ${setHeader('X-Frame-Options', 'DENY')} proxy_set_header X-Edge "a b";`, sites: [
    { name: 'headers', paths: withEmpty, fields: ['x-powered-by', 'x-debug', 'x-other', 'x-frame-options', 'backend.x-edge', 'backend.x_role'], rows: [
      [escaped, { 'x-frame-options': 'DENY', 'backend.x-edge': 'a b' }], [{ path: '/api', 'x-edge': 'own', x_role: 'a' }, { 'backend.x_role': 'a' }],
      ...[200, 404, 500].map((status) => [own({ 'x-powered-by': 'a', 'X-Debug': 'b', 'x-other': 'c', 'x-frame-options': 'own' }, status), status]),
      ['/empty', 503], [{ method: 'POST', 'content-length': 2 ** 21 }, 413],
    ] },
    { name: 'underscores', annotations: { 'configuration-snippet': 'if ($http_x_role) { return 403; }' }, nginx: 'if ($http_x_role) { return 403; }',
      rows: [[{ 'x-role': 'a' }, 403], [{ x_role: 'a' }, 403]] },
    { name: 'headers-denied', ...onlyInside, fields: ['x-frame-options'], rows: [[outside, 403]] },
    { name: 'headers-redirect', annotations: { 'permanent-redirect': 'https://other.test/' }, nginx: 'return 301 https://other.test/;',
      fields: ['x-frame-options'], rows: [['/', 301]] },
    { name: 'headers-no-path', paths: ['Prefix /a app'], fields: ['x-frame-options'], rows: [
      ['/b', 404, { 'x-frame-options': null, because: 'a request that no path matches gets no further headers' }],
    ] },
    { name: 'headers-https', tls: true, rows: [['/a', { ...toHttps('headers-https', '/a'), 'x-frame-options': 'DENY' }]] },
    { name: 'gzip', fields: ['content-encoding', 'vary'], rows: [
      [page(500), gzip], [page(499), plain], [page(500, 'text/plain', 200, 'br'), plain], [page(500, 'text/plain', 404), gzip],
      [page(500, 'text/plain', 500), plain, compressed], [page(500, 'image/x-icon'), gzip, { ...compressed, ...plain, vary: null }],
      ...['text/html', 'text/css', 'application/json', 'image/svg+xml'].map((type) => [page(500, type), gzip]),
      ...['image/png', 'text/event-stream'].map((type) => [page(500, type), plain]),
      ...['text/csv', 'application/problem+json'].map((type) => [page(500, type), plain, compressed]),
    ] },
  ] },

  { name: 'redirects and Brotli',
    data: { 'force-ssl-redirect': 'true', 'http-redirect-code': '301', 'no-tls-redirect-locations': '/health, /api/open', hsts: 'false',
      'enable-brotli': 'true', 'ssl-protocols': 'TLSv1.2' },
    http: 'ssl_protocols TLSv1.2;', sites: [
    { name: 'all-forced', paths: [...withEmpty, 'Prefix /healthz app', `Prefix ${acme} app`], annotations: { 'from-to-www-redirect': true }, rows: [
      // The list replaces the default, and names starts of the paths of Ingresses.
      ...[escaped, '/empty', '/api/open', `${acme}/token`].map((path) => [path, toHttps('all-forced', path, 301)]),
      ['/healthz/a%20b', 200], ...errors({ path: '/healthz' }),
      [{ host: 'www.all-forced.demo.test', path: '/a' }, { lua: 'ngx_srv_redirect.lua', status: 301, location: 'http://all-forced.demo.test/a' }],
    ] },
    { name: 'not-forced', annotations: { 'force-ssl-redirect': false }, rows: [
      ['/', 200], ...[[500, 'br'], [19, null]].map(([bytes, encoding]) => [page(bytes, 'text/plain', 200, 'br'), brotli(encoding)]),
      [page(20, 'text/plain', 200, 'br'), brotli('br'), { ...plain, because: 'both codings have one minimum length, by default that of gzip' }],
      [page(500), brotli(null)], [page(500, 'image/png', 200, 'br'), brotli(null)],
    ] },
    { name: 'no-hsts', tls: true, rows: [
      [{ tls: true }, hsts(null)], [{ tls: true, ...own({ 'strict-transport-security': 'max-age=1' }) }, hsts('max-age=1')],
      [{ tls: 'TLSv1.2' }, 200], [{ tls: 'TLSv1.3' }, { status: 'no response' }],
    ] },
  ] },

  { name: 'lists',
    data: { 'annotation-value-word-blocklist': 'load_module, secret-word', 'global-allowed-response-headers': 'X-A,X-B', 'use-gzip': 'true',
      'gzip-types': 'text/csv image/x-icon' },
    maps: { allowed: { 'X-A': 'a $host', 'X-B': 'b' }, unlisted: { 'X-C': 'c' } }, http: 'gzip on; gzip_types text/csv image/x-icon;', sites: [
    // ingress-nginx skips the Ingress.
    { name: 'forbidden-word', annotations: { 'auth-realm': 'a secret-words' }, others: [{ paths: ['Prefix /other second'] }], rows: [
      ['/', { source: 'store.go', status: 404, backend: null }, { status: 500, because: 'only ingress.exact answers 404' }], ['/other', 200],
    ] },
    { name: 'other-word', annotations: { 'auth-realm': 'SECRET-WORD' }, rows: [['/', 200]] },
    { name: 'custom-headers', annotations: { 'custom-headers': 'demo/allowed' }, paths: withEmpty, rows:
      [[escaped, 200], [own({ 'x-a': 'own' }, 500), 500], ['/empty', 503]].map(([request, status]) =>
        [request, { source: 'nginx.tmpl', status, 'x-a': 'a $host', 'x-b': 'b' }]) },
    { name: 'unlisted-header', annotations: { 'custom-headers': 'demo/unlisted' }, rows: [
      ['/', { source: 'customheaders/main.go', status: 503, backend: null }, { status: 500, because: 'only ingress.exact answers 503' }],
    ] },
    { name: 'gzip-types', rows: [
      ...['text/csv', 'image/x-icon', 'text/html', 'TEXT/CSV; charset=utf-8'].map((type) => [page(500, type), gzip]), [page(500, 'text/css'), plain],
    ] },
  ] },

  { name: 'source ranges', data: { 'whitelist-source-range': range, 'denylist-source-range': denied.from }, sites: [
    { name: 'default-ranges', nginx: `deny ${denied.from}; allow ${range}; deny all;`, paths: [...withEmpty, `Prefix ${acme} app`], rows: [
      [{ ...inside, path: escaped }, 200], ...errors(inside), [{ ...inside, path: '/empty' }, 503], [denied, 403], [{ ...outside, path: '/api' }, 403],
      [{ ...outside, path: `${acme}/token` }, 403],
    ] },
    { name: 'own-allowlist', annotations: { 'allowlist-source-range': `${outside.from},${denied.from}` },
      nginx: `deny ${denied.from}; allow ${outside.from}; allow ${denied.from}; deny all;`, rows: [[outside, 200], [inside, 403], [denied, 403]] },
    { name: 'own-denylist', annotations: { 'denylist-source-range': inside.from }, nginx: `deny ${inside.from}; allow ${range}; deny all;`, rows: [
      [denied, 200], [inside, 403], [outside, 403],
    ] },
  ] },

  { name: 'blocks and snippets',
    data: { 'block-cidrs': `${denied.from}, 127.0.7.0/24`, 'block-user-agents': '~*bot,Wget', 'block-referers': '~spam\\.test,https://bad.test/',
      'http-snippet': 'map $host $unused { default 1; }', 'server-snippet': 'location = /secret { deny all; }', 'location-snippet': 'add_header X-A all;' },
    http: `deny ${denied.from}; deny 127.0.7.0/24; map $host $unused { default 1; }
      map $http_user_agent $is_bad_agent { ~*bot 1; Wget 1; } map $http_referer $is_bad_referer { ~spam\\.test 1; https://bad.test/ 1; }`,
    server: 'if ($is_bad_agent) { return 403; } if ($is_bad_referer) { return 403; }', afterServer: 'location = /secret { deny all; }',
    location: 'add_header X-A all;', sites: [
    { name: 'blocks', paths: [...withEmpty, `Prefix ${acme} app`], fields: ['x-a'], rows: [
      [escaped, { status: 200, 'x-a': 'all' }], ...errors(), ['/empty', 503], ['/secret', 403], ['/%73ecret?a', 403], ['/secrets', 200],
      [denied, 403], [{ from: '127.0.7.1', path: '/api' }, 403], [{ ...denied, path: `${acme}/token` }, 403],
      ...[['GoodBOT/1', 403], ['Wget', 403], ['wget', 403], ['Wget/1', 200]].map(([agent, status]) => [{ 'user-agent': agent }, status]),
      ...['/empty', `${acme}/token`].map((path) => [{ 'user-agent': 'bot', path }, 403]),
      ...[['http://a.spam.test/', 403], ['http://SPAM.test/', 200], ['https://bad.test/', 403], ['https://bad.test/a', 200]].map(([referer, status]) =>
        [{ referer }, status]),
    ] },
    // A location with its own `allow` or `deny` inherits none.
    { name: 'blocks-allowlist', ...onlyInside, rows: [
      [inside, 200], [{ ...inside, 'user-agent': 'bot' }, 403], [denied, 200, { status: 403, backend: null, because: 'block-cidrs applies to each path' }],
    ] },
    { name: 'blocks-snippet', annotations: { 'configuration-snippet': 'add_header X-A own;', 'server-snippet': 'location = /own { return 410; }' },
      nginx: 'add_header X-A own;', server: 'location = /own { return 410; }', fields: ['x-a'], rows: [
      ['/', { 'x-a': 'own, all' }], ['/own', 410], ['/secret', 403], [{ path: '/own', 'user-agent': 'bot' }, 403],
    ] },
    { name: 'blocks-www', annotations: { 'from-to-www-redirect': true }, rows: [
      [{ host: 'www.blocks-www.demo.test', 'user-agent': 'bot' }, { source: 'nginx.tmpl', status: 403 }],
    ] },
  ] },

  { name: 'global authentication',
    data: { 'global-auth-url': authUrl, 'global-auth-method': 'GET', 'global-auth-response-headers': 'X-User', 'no-auth-locations': '/public' }, sites: [
    { name: 'global', ...external, paths: [...withEmpty, `Prefix ${acme} app`], others: [{ paths: ['Prefix /public-files second'] }],
      fields: ['backend.x-user', 'backend.x-groups', 'authorizer.method', 'authorizer.url', 'authorizer.x-original-url'], rows: [
      [{ ...ann, path: escaped, bytes: 10 }, { 'backend.x-user': 'ann' }], [{ 'x-token': 'anonymous', 'x-user': 'root' }, { 'backend.x-user': null }],
      ...errors(ann), [{ ...ann, path: '/empty' }, { lua: 'balancer.lua', status: 503 }], [{ 'x-token': 'forbidden' }, 403],
      ...['/api', '/public', `${acme}/token`].map((path) => [path, 401]), ['/public-files/a', 200],
      [{ 'x-token': 'renewed' }, { 'set-cookie': ['session=new'] }],
      [{ 'x-token': 'renewed', reply: { status: 404 } }, 404, { 'set-cookie': ['session=new'], because: 'as with auth-always-set-cookie' }],
      [{ 'x-token': 'redirect' }, 500, refusal({ status: 302, location: 'https://login.demo.test/' })],
      [{ 'x-token': 'missing' }, 500, refusal({ status: 404 })],
      [{ ...ann, path: '/a' }, { 'authorizer.x-original-uri': '/a', 'authorizer.x-auth-request-redirect': '/a' },
        { 'authorizer.x-auth-request-redirect': null, because: 'shards set it only with auth-request-redirect' }],
    ] },
    { name: 'global-off', annotations: { 'enable-global-auth': false }, fields: ['authorizer.url'], rows: [[escaped, 200], ...errors()] },
    { name: 'global-on', annotations: { 'enable-global-auth': true }, ...external, rows: [['/', 401], [ann, 200]] },
    // An own URL replaces all global settings.
    { name: 'global-replaced', annotations: { 'auth-url': authUrl, 'enable-global-auth': false }, nginx: authRequest(), server: authLocation(),
      fields: ['backend.x-user'], rows: [['/', 401], [ann, { status: 200, 'backend.x-user': null }]] },
    // Without an own URL, the other annotations have no effect.
    { name: 'global-kept', annotations: { 'auth-response-headers': 'X-Groups' }, ...external, fields: ['backend.x-user', 'backend.x-groups'], rows: [
      [ann, { 'backend.x-user': 'ann' }], [{ 'x-token': 'anonymous', 'x-user': 'root' }, { 'backend.x-user': null }],
    ] },
    { name: 'global-basic', annotations: { 'auth-type': 'basic', 'auth-secret': 'users' }, server: authLocation('GET'),
      paths: ['Prefix / app', 'Exact /public app'],
      nginx: (path) => (path === '/public' ? '' : `${authRequest('X-User')} ${authBasic()}`), rows: [
      [ann, 401], [password(), 401], [{ ...ann, ...password() }, 200], ['/public', 200],
    ] },
    { name: 'no-auth-allowlist', ...onlyInside, paths: ['Prefix /public app'],
      rows: [[{ ...inside, path: '/public' }, 200], [{ ...outside, path: '/public' }, 403]] },
  ] },

  { name: 'global sign-in',
    data: { 'global-auth-url': authUrl, 'global-auth-signin': 'https://login.demo.test/start', 'global-auth-signin-redirect-param': 'next' }, sites: [
    // This nginx cannot escape a variable, so the rows state the Location.
    { name: 'sign-in', rows: [
      [ann, { source: 'nginx.tmpl', status: 200 }], [{ 'x-token': 'forbidden', accept: 'text/html' }, { source: 'nginx.tmpl', status: 403 }],
      [{ path: '/a?b=c', accept: 'text/html' }, { source: 'template.go', status: 302, 'query.next': 'http://sign-in.demo.test/a?b=c' }],
      [{ path: '/a', accept: 'application/json' }, { source: 'nginx.tmpl', status: 302 }, { status: 401, because: 'only browsers are redirected' }],
    ] },
  ] },

  { name: 'headers for all hosts',
    data: { 'use-forwarded-headers': 'true', 'compute-full-forwarded-for': 'true', 'proxy-add-original-uri-header': 'true', 'proxy-real-ip-cidr': '127.0.6.0/24',
      'http-snippet': 'more_set_headers "X-Frame-Options: DENY"; proxy_cookie_flags ~ secure;' },
    http: `${realIp('X-Forwarded-For')} proxy_cookie_flags ~ secure;`, location: 'proxy_set_header X-Original-URI $request_uri;', sites: [
    { name: 'all-addresses', rows: [
      [{ ...proxy, 'x-forwarded-for': `127.0.7.1, ${inside.from}` },
        { source: 'nginx.tmpl', 'backend.x-forwarded-for': `127.0.7.1, ${inside.from}, ${proxy.from}`, 'backend.x-real-ip': inside.from }],
      [outside, { source: 'nginx.tmpl', 'backend.x-forwarded-for': outside.from, 'x-frame-options': 'DENY' }],
      [{ path: '/a?b', 'x-original-uri': '/forged' }, { 'backend.x-original-uri': '/a?b' }],
      [{ reply: { headers: { 'set-cookie': 'a=1' } } }, { 'set-cookie': ['a=1; Secure'] }],
    ] },
  ] },

  { name: 'forwarded headers', data: { 'use-forwarded-headers': 'true', 'proxy-real-ip-cidr': '127.0.6.0/24' }, http: realIp('X-Forwarded-For'), sites: [
    { name: 'forwarded', paths: withEmpty, fields: ['backend.x-original-forwarded-for'], rows: [
      [{ ...proxy, path: escaped }, client(proxy.from)], [{ ...outside, 'x-forwarded-for': inside.from }, client(outside.from)],
      ...[inside.from, `127.0.7.1, ${inside.from}, 127.0.6.2`, `${inside.from}:1234`].map((list) =>
        [{ ...proxy, 'x-forwarded-for': list }, client(inside.from)]),
      [{ ...proxy, 'x-forwarded-for': '127.0.6.3, 127.0.6.2' }, client('127.0.6.3')], [{ ...proxy, 'x-forwarded-for': 'unknown' }, client(proxy.from)],
      ...errors(proxy), [{ ...proxy, path: '/empty' }, 503],
      // The Lua takes these three from each client.
      [{ ...proxy, ...told }, { lua, ...origin('https', '8443', 'public.test') }],
      [{ ...outside, ...told }, { lua, ...origin('https', '8443', 'public.test') }, untrusted(origin('http', '80', 'forwarded.demo.test'))],
      [{ ...proxy, 'x-forwarded-host': 'public.test,other.test' }, { lua, 'backend.host': 'public.test', 'backend.x-forwarded-host': 'public.test' },
        onlyIfExact({ 'backend.host': 'forwarded.demo.test', 'backend.x-forwarded-host': 'public.test,other.test' })],
    ] },
    ...[['scheme', '$scheme = http'], ['port', '$server_port = 80'], ['proto', '$http_x_forwarded_proto != https']].map(([name, test]) => ({
      name: `forwarded-${name}`, annotations: { 'configuration-snippet': `if (${test}) { return 403; }` }, nginx: `if (${test}) { return 403; }`, rows: [
        [proxy, 403], [{ ...proxy, 'x-forwarded-proto': 'https', 'x-forwarded-port': 443 }, name === 'proto' ? 200 : 403,
          name === 'proto' ? {} : { status: 200, backend: 'app', because: 'a trusted proxy also tells $scheme and $server_port' }],
      ] })),
    { name: 'forwarded-allowlist', ...onlyInside, rows: [
      [{ ...proxy, 'x-forwarded-for': inside.from }, 200], [{ ...proxy, 'x-forwarded-for': `${inside.from}, ${outside.from}` }, 403],
      [{ ...outside, 'x-forwarded-for': inside.from }, 403],
    ] },
    { name: 'forwarded-tls', tls: true, rows: [
      [{ ...proxy, path: '/a' }, toHttps('forwarded-tls', '/a')], [{ ...proxy, 'x-forwarded-proto': 'https' }, hsts(null)],
      [{ ...outside, 'x-forwarded-proto': 'https' }, { lua, status: 200 }, untrusted({ status: 308 })],
      [{ ...proxy, path: '/a', tls: true, 'x-forwarded-proto': 'http' }, toHttps('forwarded-tls', '/a')],
      [{ ...proxy, path: '/a', 'x-forwarded-host': 'public.demo.test' }, toHttps('public', '/a'),
        onlyIfExact({ location: 'https://forwarded-tls.demo.test/a' })],
    ] },
    { name: 'forwarded-www', annotations: { 'from-to-www-redirect': true }, rows: [
      [{ ...proxy, host: 'www.forwarded-www.demo.test', path: '/a', 'x-forwarded-proto': 'https', 'x-forwarded-port': 443 },
        { ...toHttps('forwarded-www', '/a'), lua: 'ngx_srv_redirect.lua' }],
    ] },
  ] },

  { name: 'real IP', data: { 'enable-real-ip': 'true', 'proxy-real-ip-cidr': '127.0.6.0/24', 'forwarded-for-header': 'X-Client' },
    http: realIp('X-Client'), location: 'proxy_set_header X-Original-Forwarded-For $http_x_client;', sites: [
    { name: 'real-ip', paths: withEmpty, fields: ['proto', 'host', 'port'].map((name) => `backend.x-forwarded-${name}`), rows: [
      [{ ...proxy, 'x-client': inside.from, path: escaped }, client(inside.from)], [{ ...outside, 'x-client': inside.from }, client(outside.from)],
      [{ ...proxy, 'x-client': `127.0.7.1, ${inside.from}, 127.0.6.2` }, client(inside.from)],
      [{ ...proxy, 'x-forwarded-for': inside.from }, client(proxy.from)],
      [{ ...proxy, 'x-client': inside.from }, { 'backend.x-original-forwarded-for': inside.from }],
      [{ ...proxy, 'x-forwarded-proto': 'https', 'x-forwarded-port': 8443, 'x-forwarded-host': 'public.test' }, 200], ...errors(proxy), ['/empty', 503],
    ] },
    { name: 'real-ip-denylist', annotations: { 'denylist-source-range': range }, nginx: `deny ${range};`, rows: [
      [{ ...proxy, 'x-client': outside.from }, 200], [{ ...proxy, 'x-client': inside.from }, 403],
      ...[`${outside.from}, ${inside.from}`, `${inside.from}, 127.0.6.2`].map((list) => [{ ...proxy, 'x-client': list }, 403]),
    ] },
  ] },
];
