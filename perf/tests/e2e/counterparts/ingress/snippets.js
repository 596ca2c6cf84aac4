// The directives and variables of snippets. Both proxies get the same text. compare.js explains the tables.
import { errors, escaped, inside, outside, password, toHttps, withEmpty } from './compare.js';
import { ambiguous, ambiguousForShards, keptEscapes } from './differences.js';
import { authBasic, authLocation, authRequest, authUrl, withoutHeadersMore } from './nginx.js';

const range = '127.0.8.0/25';
const acme = '/.well-known/acme-challenge';
const basic = { 'auth-type': 'basic', 'auth-secret': 'users' };
const both = { annotations: { ...basic, 'allowlist-source-range': range }, nginx: `allow ${range}; deny all; ${authBasic()}` };
const eitherOne = { annotations: { ...both.annotations, satisfy: 'any' }, nginx: `${both.nginx} satisfy any;` };
const to = (location, status = 302) => ({ status, location });
const gets = (url) => ({ status: 200, 'backend.url': url });
const all = (status, ...requests) => requests.map((request) => [request, status]);
const header = (name, status, ...values) => values.map((value) => [{ [name]: value }, status]);
const noEndpoint = { lua: 'balancer.lua', status: 503 };

// A site with a configuration-snippet. The directives in `nginx` and `after` are those of its other annotations.
const inLocation = (name, text, rows, { annotations, nginx = '', after = () => '', ...rest } = {}) => ({
  name,
  annotations: { 'configuration-snippet': text, ...annotations },
  nginx: (path) => `${nginx} ${withoutHeadersMore(text)} ${after(path)}`,
  rows,
  ...rest,
});
const inServer = (name, text, rows, { annotations, ...rest } = {}) => ({
  name,
  annotations: { 'server-snippet': text, ...annotations },
  server: text,
  rows,
  ...rest,
});
const refusing = (name, test, rows, rest) => inLocation(name, `if (${test}) { return 403; }`, rows, rest);

// The backend and the client each get the value of a variable.
const showing = (name, variables, rows, rest) => {
  const names = variables.map((variable) => `v-${variable.replace(/[$_]+/g, '-').slice(1).toLowerCase()}`);
  const lines = variables.map((variable, at) => `proxy_set_header ${names[at]} "${variable}"; add_header ${names[at]} "${variable}" always;`);
  return inLocation(name, lines.join('\n'), rows, { fields: names.flatMap((each) => [each, `backend.${each}`]), ...rest });
};

// Spellings that nginx reads as /admin.
const admin = ['/admin', '/%61dmin', '/a/../admin', '/./admin', '/a/%2e%2e/admin'];
const hiddenAdmin = ['//admin', '/%2Fadmin', '/a%2F..%2Fadmin'];
const unclear = (...requests) => requests.map((request) => [request, 403, ambiguous]);
const lost = (because) => ({ status: 500, because: `the snippet is refused: ${because}` });
const served = (because) => ({ status: 200, backend: 'app', because });
const notForwarded = served('a condition sees the headers that the backend gets, so without those for one hop, and with the new request ID');

// biome-ignore format: a table
const conditions = [
  refusing('if-equal', '$http_x_a = "a.b"', [
    ...header('x-a', 403, 'a.b', ' a.b '), ...header('x-a', 200, 'A.B', 'axb', 'a.bc', ''), ...errors(), ['/empty', 503],
    ...all(403, ...[escaped, '/api/a', '/empty'].map((path) => ({ path, 'x-a': 'a.b' }))),
    [{ 'x-a': 'a.b', connection: 'close, x-a' }, 403, notForwarded],
  ], { paths: withEmpty }),
  refusing('if-unequal', '$http_x_a != key', [
    [{ 'x-a': 'key' }, 200], ['/', 403], ...header('x-a', 403, 'KEY', 'keys', '', 'key, key', ['other', 'key']), [{ x_a: 'key' }, 403],
    // Since version 1.23, nginx joins the lines of a header.
    [{ 'x-a': ['key', 'other'] }, { source: 'ngx_http_variables.c', status: 403 }],
  ]),
  refusing('if-empty', '$http_x_a = ""', [['/', 403], [{ 'x-a': '' }, 403], [{ 'x-a': '0' }, 200]]),
  refusing('if-bare', '$http_x_a', [['/', 200], ...header('x-a', 200, '', '0'), ...header('x-a', 403, '1', '00', 'false', '\xe4')]),
  refusing('if-match', '$http_user_agent ~ "bot|^a.c$"', [
    ...header('user-agent', 403, 'a bot/1', 'abc', 'a\xe4c', '\xff bot \xff', 'a\tc'), ...header('user-agent', 200, 'BOT', 'abcd'), ['/', 200],
  ]),
  refusing('if-match-case', '$http_x_a ~* "bot"', [...header('x-a', 403, 'a BOT', ['bot', 'a']), [{ 'x-a': 'bo' }, 200]]),
  refusing('if-no-match', '$request_method !~ ^(GET|HEAD)$', [...header('method', 200, 'GET', 'HEAD'), ...header('method', 403, 'POST', 'OPTIONS', 'GETS')]),
  refusing('if-no-match-case', '$http_referer !~* "^https://a\\.test/"', [
    ...header('referer', 200, 'HTTPS://A.test/b'), ...header('referer', 403, 'https://a.test.other.test/', 'https://axtest/', ''), ['/', 403],
  ]),
  refusing('if-path', '$uri ~ ^/admin', [
    ...all(403, ...admin, '/admin%FF', 'http://if-path.demo.test/admin'), ...unclear(...hiddenAdmin, '/admin%0A'),
    ...all(200, '/Admin', '/a/admin', '/a?/admin'),
  ]),
  refusing('if-path-class', '$uri ~ "[\\s%;<]|\\xc3"', [...all(403, '/a%20b', '/%25', '/%3c', '/%C3%A4', '/a;b'), ...all(200, '/a%3Fb', '/a+b')]),
  refusing('if-path-equal', '$uri = "/a/b c@d"', [...all(403, '/a/b%20c@d', '/a/b%20c%40d?e'), ...unclear('/a//b%20c@d', '/a%2Fb%20c@d'), ['/a/b+c@d', 200]]),
  refusing('if-path-end', '$uri ~* "\\.php$"', [
    ...all(403, '/a.php', '/a%2EPHP?b', '/%0A/a.php'), ...unclear('/a.php%0A'), ...all(200, '/a.php/', '/a?.php'),
    ['/a.php#b', 403, { status: 400, because: 'a request cannot have a fragment' }],
  ]),
  refusing('if-path-outside', '$uri !~ "^/public/[^/]+$"', [
    ...all(200, '/public/a', '/public/a%20b'), ...all(403, '/', '/public/../a', '/public/%2e%2e'),
    ...unclear('/public/a%2Fb', '/public/..%2Fa', '/public/%2F'),
  ]),
  refusing('if-target', '$request_uri ~* "\\.\\./|%2e|//|^/admin|debug="', [
    ...all(403, '/admin', '/a?debug=1', '/a//b', '/a?%2E', '/a%2eb', '/a/../b', '/a/%2e%2e/b'), [escaped, 200],
  ]),
  refusing('if-target-outside', '$request_uri !~ ^/public/', [['/public/a', 200], ...all(403, '/a', '/%70ublic/a', '/a/../public/a')]),
  refusing('if-query', '$args ~ "(^|&)a=%20"', [...all(403, '/?a=%20', '/?b&a=%20c'), ...all(200, '/?a=+', '/?ba=%20', '/')]),
  refusing('if-parameter', '$arg_debug', [
    ...all(403, '/?debug=1', '/?a=b&debug=on', '/?debug=1&debug=0', '/?DEBUG=1', '/?debug&debug=1', '/?debug=%30'),
    ...all(200, '/?debug=0', '/?debug=', '/?debug', '/?xdebug=1', '/?debug=0&debug=1'),
  ]),
  refusing('if-parameter-key', '$arg_key != "a-b"', [['/?key=a-b', 200], ...all(403, '/', '/?key=a%2Db', '/?%6Bey=a-b', '/?KEY=c&key=a-b', '/?a;key=a-b')]),
  refusing('if-cookie', '$cookie_role = guest', [
    ...header('cookie', 403, 'role=guest', 'a=b;role=guest; c=d', 'role=guest; role=admin', 'ROLE=guest', 'role = guest', 'role; a=b; role=guest'),
    ...header('cookie', 200, 'role=Guest', 'xrole=guest', 'role=admin; role=guest', 'role="guest"'),
  ]),
  refusing('if-host', '$host = if-host.demo.test', header('host', 403, 'if-host.demo.test', 'IF-HOST.demo.test:81', 'if-host.demo.test.')),
  refusing('if-authority', '$http_host != if-authority.demo.test', [['/', 200], ...header('host', 403, 'if-authority.demo.test:80', 'IF-authority.demo.test')]),
  refusing('if-client', '$remote_addr !~ ^127\\.0\\.8\\.127$', [
    [inside, 200], [{ ...outside, 'x-forwarded-for': inside.from, 'x-real-ip': inside.from }, 403],
  ]),
  refusing('if-forwarded', '$http_x_forwarded_for != 127.0.7.1', [
    [{ 'x-forwarded-for': '127.0.7.1' }, 200], ...all(403, { from: '127.0.7.1' }, { 'x-original-forwarded-for': '127.0.7.1' }),
  ]),
  refusing('if-scheme', '$scheme != https', [[{ tls: true }, 200], [{ 'x-forwarded-proto': 'https' }, 403]], { tls: true }),
  refusing('if-port', '$server_port = 80', [[{ tls: true }, 200], ...all(403, { 'x-forwarded-port': 443 }, { host: 'if-port.demo.test:443' })], { tls: true }),
  refusing('if-type', '$content_type ~ xml', [[{ bytes: 1, 'content-type': 'text/xml' }, 403], [{ bytes: 1, 'content-type': 'text/plain' }, 200]]),
  // A proxy removes or replaces these headers.
  ...[['upgrade', 'h2c', notForwarded], ['x-request-id', 'a', notForwarded], ['expect', '100-continue'], ['x-original-uri', 'a'], ['content-length', '0']].map(
    ([name, value, difference]) => refusing(`if-${name}`, `$http_${name.replaceAll('-', '_')} = ${value}`, [[{ [name]: value }, 403, difference], ['/', 200]])),
  ...['te', 'keep-alive', 'proxy-authorization', 'proxy-connection', 'client-cert'].map(
    (name) => refusing(`if-${name}`, `$http_${name.replaceAll('-', '_')} = a`, [[{ [name]: 'a' }, 403, lost('shards remove the header')]])),
  refusing('if-no-certificate', '$ssl_client_verify != SUCCESS', all(403, { tls: true }, { tls: true, 'ssl-client-verify': 'SUCCESS' }), { tls: true }),
];

// biome-ignore format: a table
const order = [
  inLocation('set-and', `set $both ""; if ($http_x_a) { set $both a; } if ($request_method = POST) { set $both "\${both}b"; }
    if ($both = ab) { return 403; } proxy_set_header X-Both $both;`, [
    [{ 'x-a': 1, bytes: 1 }, 403], [{ 'x-a': 1 }, { 'backend.x-both': 'a' }], [{ bytes: 1 }, 200], [{ 'x-both': 'own' }, { 'backend.x-both': null }],
  ], { fields: ['backend.x-both'] }),
  inLocation('set-later', 'add_header X-A $a; set $a 1; if ($a = 2) { return 403; } set $a 2; if ($http_x_b) { set $A 3; }', [
    ['/', { 'x-a': '2' }], [{ 'x-b': 1 }, { 'x-a': '3' }],
  ]),
  inLocation('set-joined', 'set $line "$request_method:$uri"; if ($line ~ "^DELETE:/(a@b|c/d)") { return 403; }', [
    ...all(403, ...['/a@b', '/%63/d'].map((path) => ({ path, method: 'DELETE' }))), ['/a@b', 200],
    ...unclear(...['/a%40b', '/c%2Fd', '/c//d'].map((path) => ({ path, method: 'DELETE' }))),
  ]),
  inLocation('set-group', 'if ($uri ~ ^/users/([^/]+)) { set $user $1; } if ($user ~ "^a[@ ]b$") { return 403; }', [
    // nginx escapes a group again.
    ['/users/a@b/c', 403], ...unclear('/users/a%40b'), ...all(200, '/users/a%20b', '/users/c', '/'),
  ]),
  inLocation('groups', `if ($http_x_a ~ "^(\\w+)-(\\d+)?") { set $a $2.$1$3; } if ($http_x_b ~* (B+)) { set $b $1; } proxy_set_header X-C "$a/$b";`, [
    [{ 'x-a': 'ab-12', 'x-b': 'abBc' }, { 'backend.x-c': '12.ab/bB' }], [{ 'x-a': 'ab-' }, 200], [{ 'x-b': 'b abb' }, 200], ['/', 200],
  ], { fields: ['backend.x-c'] }),
  inLocation('first-answer', `if ($arg_a) { return 401; } rewrite ^/old /new permanent; if ($arg_b) { return 403; } return 410; return 200;`, [
    ['/old?a=1&b=1', 401], ['/old?b=1', 301], ['/?b=1', 403], ['/', 410], ['/empty', 410],
  ], { paths: withEmpty }),
  inLocation('break-ends', 'if ($arg_a) { return 401; } rewrite ^/open/(.*) /$1 break; return 403;', [
    ['/open/a', gets('/a')], ['/open/a?a=1', 401], ...all(403, '/a', '/open/../a', '/open'), ['/open/..%2Fa', 403, ambiguous],
  ]),
  inLocation('before-access', 'if ($arg_a) { return 200 open; } if ($arg_b) { return 410; } rewrite ^/old/(.*) /$1 break;', [
    [{ ...outside, path: '/?a=1' }, { status: 200, body: 'open' }], [{ ...inside, ...password(), path: '/?b=1' }, 410],
    [{ ...outside, ...password(), path: '/old/a' }, 403], [{ ...inside, path: '/old/a' }, 401], [{ ...inside, ...password(), path: '/old/a' }, gets('/a')],
  ], both),
  inLocation('branch-access', 'if ($arg_a) { add_header X-A 1 always; }', [
    [{ ...inside, path: '/?a=1' }, 200], [{ ...outside, path: '/?a=1', ...password() }, 200], [{ ...outside, path: '/?a=1' }, 401],
  ], { ...eitherOne, fields: ['x-a'] }),
  refusing('with-any', '$arg_a', [[{ ...inside, path: '/?a=1' }, 403], [{ ...password(), path: '/?a=1' }, 403], [inside, 200]], eitherOne),
  inLocation('allow', `deny 127.0.8.9; allow ${range}; deny all; allow 127.0.8.128;`, [
    [inside, 200], ...errors(inside), [{ from: '127.0.8.9' }, 403], [{ ...outside, path: escaped }, 403],
  ]),
  inLocation('deny', `deny ${range}; allow 127.0.8.128;`, [[inside, 403], [outside, 200], ['/', 200]]),
  inLocation('allow-or-password', `allow ${range};`, [[inside, 200], [outside, 401], [{ ...outside, ...password() }, 200]],
    { annotations: { ...basic, satisfy: 'any' }, nginx: `${authBasic()} satisfy any;` }),
  inLocation('allow-and-password', `allow ${range};`, [[inside, 401], [{ ...outside, ...password() }, 200]], { annotations: basic, nginx: authBasic() }),
  inLocation('deny-all', 'if ($arg_a) { return 204; } deny all;', [['/', 403], ['/?a=1', 204]]),
  inLocation('set-escaped', 'set $line "$request_method $uri"; if ($line ~ "^GET /e f") { return 403; }', [['/e%20f', 403, lost('the path has escapes')]]),
  inLocation('set-control', 'set $force_ssl_redirect "true";', [['/a', toHttps('set-control', '/a'), { ...lost('the Lua reads the variable'), location: null }]]),
  refusing('with-https', '$arg_a', [['/a?a=1', 403], ['/a', toHttps('with-https', '/a')], [{ tls: true, path: '/?a=1' }, 403]], { tls: true }),
  refusing('with-target', '$uri ~ ^/app/admin', [['/app/admin', 403], ['/app/a', gets('/a')], ['/app/app/admin', gets('/app/admin')]],
    { annotations: { 'rewrite-target': '/$1' }, after: (path) => `rewrite "(?i)${path}" /$1 break;`, paths: ['ImplementationSpecific /app/(.*) app'] }),
  refusing('with-redirect', '$arg_a', [['/?a=1', 403], ['/', 301]],
    { annotations: { 'permanent-redirect': 'https://other.test/' }, after: () => 'return 301 https://other.test/;' }),
  refusing('with-canary', '$arg_a', [[{ 'x-beta': 'always', path: '/?a=1' }, 403], [{ 'x-beta': 'always' }, { lua: 'balancer.lua', backend: 'canary' }]],
    { others: [{ annotations: { canary: true, 'canary-by-header': 'X-Beta' }, paths: ['Prefix / canary'] }] }),
  refusing('with-acme', '$arg_a', [
    [`${acme}/a?a=1`, 403], [`${acme}/a`, 200], ['/none?a=1', 403, { status: 404, because: 'a path that no Ingress has gets no block `if`' }],
  ], { paths: [`Prefix ${acme} app`] }),
];

// biome-ignore format: a table
const answers = [
  inLocation('return', `if ($arg_a = 1) { return 204; } if ($arg_a = 2) { return 503 "later"; } if ($arg_a = 3) { return https://other.test/; }
    if ($arg_a = 4) { return 307 /b; } if ($arg_a = 5) { return 444; } if ($arg_a = 6) { return 200 '{}'; }`, [
    ['/?a=1', 204], ['/?a=2', { status: 503, body: 'later' }], ['/?a=3', to('https://other.test/')], ['/?a=4', to('http://return.demo.test/b', 307)],
    ['/?a=5', { status: 'no response' }, { status: 444, because: 'shards send the status 444, and do not close the connection' }],
    ['/?a=6', { status: 200, body: '{}' }],
  ]),
  inLocation('return-variables', 'return 308 $scheme://www.$host/new$uri$is_args$args;', [
    ['/a?b=%20', to('http://www.return-variables.demo.test/new/a?b=%20', 308)], ['/a', 308], ['/a?', 308], ['/empty', 308],
    ['/a%3Fb', 308, keptEscapes({ location: 'http://www.return-variables.demo.test/new/a%3Fb' })],
  ], { paths: withEmpty }),
  inLocation('return-group', 'if ($request_uri ~ ^/old/(.*)) { return 301 https://other.test/$1; } if ($arg_to) { return 302 /go/$arg_to; }', [
    [`/old${escaped}`, to(`https://other.test${escaped}`, 301)], ['/?to=a%2Fb+c', 302], ['/?to=%0D%0Aa:b', 302], ['/a', 200],
  ]),
  inLocation('redirects', `rewrite ^/p/(.*)$ /new/$1 permanent; rewrite ^/r/(.*)$ https://other.test/$1? redirect; rewrite ^/q/(\\d+) /item?id=$1 redirect;
    rewrite ^/d/(\\d+) /item?id=$1? permanent; rewrite ^/u/(.*) https://other.test/$1; rewrite ^/l/(.*) $scheme://other.test/$1 last;
    rewrite ^/b/(.*) http://other.test/$1 break; rewrite ^/s/(.*) /find?q=$1 redirect;`, [
    ['/p/a?b=%26', to('http://redirects.demo.test/new/a?b=%26', 301)], ['/r/a?b', to('https://other.test/a')], ['/d/1?b', 301], ['/P/a', 200],
    ...all(302, '/q/1', '/q/1?b=c', '/q/1?', '/u/a?b', '/l/a', '/b/a', '/%75/a', '/s/a'), ['/p/a%20b', 301], ['/p/%C3%A4', 301],
    ['/s/a&b=c', 302, { location: 'http://redirects.demo.test/find?q=a%26b=c', because: 'in a query, a part of the path stays one value' }],
  ]),
  inLocation('redirect-all', 'rewrite ^ https://other.test$request_uri? permanent;', [
    ...all(301, '/', '/a%20b?c=%26', '/empty'), ['/a%2Fb%3F', 301, keptEscapes({ location: 'https://other.test/a%2Fb%3F' })],
  ], { paths: withEmpty }),
  inLocation('redirect-in-if', 'if ($http_x_a ~ (.+)) { rewrite ^/(a.*) https://other.test/$1 redirect; }', [
    [{ 'x-a': 'b', path: '/ac?d' }, to('https://other.test/ac?d')], [{ 'x-a': 'b', path: '/c' }, 200], ['/ac', 200],
  ]),
  inLocation('rewrites', `rewrite ^/a/(.*)$ /new/$1 break; rewrite ^/q/(.*) /item?id=$1 break; rewrite ^/d/(.*) /$1? break; rewrite ^/new /other break;
    rewrite ^/h /$host/$http_x_a break; rewrite ^/files(.*) /public/$1 break; rewrite ^/empty /a break;`, [
    ['/a/b?c=%26', gets('/new/b?c=%26')], ['/q/1', gets('/item?id=1')], ['/q/1?b', gets('/item?id=1&b')], ['/d/a?b', gets('/a')], ['/new', gets('/other')],
    ...all(200, escaped, '/a/b%20c%3F', '/%61/%C3%A4', '/q/a%20b', '/q/a%26b=c', '/q/a&b+c'), ...errors({ path: '/a/b' }), ['/empty', noEndpoint],
    ...['b', 'b c', 'b?c', 'b/c'].map((value) => [{ path: '/h', 'x-a': value }, 200]),
    ['/a/b%2Fc', 200, keptEscapes({ 'backend.url': '/new/b%2Fc' })], ['/files../a', 200, ambiguousForShards],
  ], { paths: withEmpty }),
  ...[['last', ' last'], ['no-flag', '']].map(([name, flag]) => inLocation(`rewrite-${name}`, `rewrite ^/old/(.*) /api/$1${flag};`, [
    ['/old/a', { status: 200, backend: 'second' }, { ...lost('nginx looks for another location'), backend: null }],
  ], { paths: withEmpty })),
  inLocation('rewrite-in-if', 'if ($cookie_v = 2) { rewrite ^/(.*) /v2/$1 break; }', [[{ cookie: 'v=2', path: '/a?b' }, gets('/v2/a?b')], ['/a', gets('/a')]]),
  inLocation('after-rewrite', `set $old $uri; rewrite ^/a/(.*) /$1?c=d break; proxy_set_header X-Old $old; proxy_set_header X-New $uri?$args;
    proxy_set_header X-Target $request_uri; add_header X-New $uri;`, [
    ['/a/b?e', 200, { 'backend.x-new': '/a/b?e', 'x-new': '/a/b', because: 'the verdict is changed: variables have their values from before a rewrite' }], ['/b?e', 200]],
    { fields: ['backend.x-old', 'backend.x-new', 'backend.x-target', 'x-new'] }),
];

const borrowed = (value) => ({ 'backend.x-own': value, because: 'the header of the authorizer replaces that of the client, also in variables' });
const own = (headers, status) => ({ reply: { status, headers } });

// biome-ignore format: a table
const headers = [
  showing('of-request', ['$request_method', '$scheme', '$host', '$http_host', '$server_name', '$server_port', '$remote_addr', '$content_type'], [
    ['/', 200], [{ tls: true, bytes: 1, 'content-type': 'a/b', ...inside }, 200], [{ host: 'of-request.demo.test:81' }, 200], ...errors(), ['/empty', 503],
  ], { paths: withEmpty, tls: true, annotations: { 'ssl-redirect': false } }),
  showing('of-target', ['$uri', '$document_uri', '$request_uri', '$args', '$query_string', '$is_args$args', '$arg_a'], [
    ...all(200, '/', '/a?', '/a/b?c&a=%20+b&a=2'), ['/a%20b', 200, keptEscapes(Object.fromEntries(
      ['v-uri', 'v-document-uri'].flatMap((name) => [[name, '/a%20b'], [`backend.${name}`, '/a%20b']])))],
  ]),
  showing('of-headers', ['$http_x_a', '$cookie_a', '$http_x_forwarded_for', '$http_x_forwarded_host', '$upstream_cache_status'], [
    ['/', 200], [{ 'v-http-x-a': 'own' }, { 'backend.v-http-x-a': null }], [{ 'x-a': 'b, "c" $d \xe4', cookie: 'b=c; a=%20"d' }, 200],
    [{ 'x-forwarded-for': '127.0.7.1', 'x-forwarded-host': 'other.test' }, 200],
  ]),
  showing('of-proxies', ['$proxy_add_x_forwarded_for'], [
    ['/', 200],
    [{ 'x-forwarded-for': '127.0.7.1' }, 200, { 'v-proxy-add-x-forwarded-for': '127.0.0.1', 'backend.v-proxy-add-x-forwarded-for': '127.0.0.1',
      because: 'the variable is the X-Forwarded-For of the backend, without the addresses that a client claims' }],
  ]),
  showing('of-template', ['$namespace', '$ingress_name', '$service_name', '$service_port', '$location_path', '$proxy_upstream_name', '$proxy_host',
    '$best_http_host', '$pass_port', '$pass_access_scheme'], all(200, '/', '/api/a', '/api'), { paths: withEmpty, nginx: `
    set $namespace demo; set $ingress_name of-template-0; set $service_port 80; set $best_http_host $http_host; set $pass_port $server_port;
    set $pass_access_scheme $scheme; set $service_name of-template-app; set $location_path /;`, after: (path) => `
    ${path.startsWith('/api') ? 'set $service_name of-template-second; set $location_path /api;' : ''}
    set $proxy_upstream_name demo-$service_name-80; set $proxy_host $proxy_upstream_name;` }),
  inLocation('of-id', 'if ($req_id ~ "^.{32}") { set $a long; } if ($request_id ~ "^.{32}") { set $b long; } add_header X-A $a-$b;', [
    ['/', { 'x-a': 'long-long' }],
  ], { nginx: 'set $req_id $request_id;' }),
  // A variable has the value that the client has sent, whatever the backend gets.
  inLocation('swapped', 'proxy_set_header X-A $http_x_b; proxy_set_header X-B $http_x_a; proxy_set_header X-C ""; add_header X-C $http_x_c;', [
    [{ 'x-a': 'a', 'x-b': 'b', 'x-c': 'c' }, { 'backend.x-a': 'b', 'backend.x-b': 'a', 'backend.x-c': null, 'x-c': 'c' }],
  ]),
  inLocation('own-host', 'proxy_set_header X-Host $host; proxy_set_header X-User $remote_user; proxy_set_header X-Token $http_authorization;', [
    [{ ...password(), 'x-user': 'root' }, { 'backend.x-host': 'own-host.demo.test', 'backend.x-user': 'ann' }],
  ], { annotations: { ...basic, 'upstream-vhost': 'a.test' }, nginx: `${authBasic()} proxy_set_header Host a.test;`, fields: ['backend.x-token'] }),
  inLocation('added', 'add_header X-A $arg_a; add_header X-B "b $host" always; add_header X-B c; proxy_hide_header X-C;', [
    ['/?a=1', { 'x-a': '1' }], ['/', { 'x-a': null }], ['/empty?a=1', 503],
    ...[200, 201, 202, 302, 404, 500].map((status) => [{ path: '/?a=1', ...own({ 'x-a': 'own', 'x-c': 'c' }, status) }, status]),
  ], { paths: withEmpty, fields: ['x-a', 'x-b', 'x-c'] }),
  inLocation('more', `more_set_headers "X-A: $arg_a"; more_set_headers "X-B: b $request_method"; more_clear_headers X-C;
    more_set_input_headers "X-D: $host"; more_clear_input_headers X-E;`, [
    ...[200, 500].map((status) => [{ path: '/?a=1', 'x-d': 'own', 'x-e': 'own', ...own({ 'x-a': 'own', 'x-c': 'c' }, status) }, status]),
    [own({ 'x-a': 'own' }), { 'x-a': null }], ['/empty?a=1', 503],
  ], { paths: withEmpty, fields: ['x-a', 'x-b', 'x-c', 'backend.x-d', 'backend.x-e'] }),
  // The module headers-more changes the request itself, so later variables have the new value.
  inLocation('input-first', 'more_clear_input_headers X-A; more_set_input_headers "X-B: b"; proxy_set_header X-C $http_x_a$http_x_b;', [
    [{ 'x-a': 'own', 'x-b': 'own' }, { source: 'headers-more', status: 200, 'backend.x-c': 'b' }, { ...lost('it reads an edited header'), 'backend.x-c': null }],
  ]),
  inLocation('branches', `add_header X-A outer always; if ($arg_a) { add_header X-B a; } if ($arg_b) { set $unused 1; }
    if ($arg_c) { add_header X-B $arg_c always; return 403; } if ($arg_d) { return 302 https://other.test/; }`, [
    ['/', { 'x-a': 'outer' }], ['/?a=1', { 'x-a': null, 'x-b': 'a' }], ['/?a=1&b=1', { 'x-a': 'outer', 'x-b': null }], ['/?a=1&c=2', 403], ['/?a=1&d=1', 302],
    ...errors({ path: '/?a=1' }),
  ], { fields: ['x-a', 'x-b'] }),
  inLocation('expires', 'expires 1h;', [['/', { 'cache-control': 'max-age=3600' }], [own({ 'cache-control': 'private' }), 200], ...errors()],
    { fields: ['cache-control'] }),
  inLocation('cookie-flags', 'proxy_cookie_flags id secure samesite=strict;', [
    [own({ 'set-cookie': ['id=1', 'other=2'] }), { 'set-cookie': ['id=1; Secure; SameSite=Strict', 'other=2'] }],
  ]),
  inLocation('of-authorizer', `auth_request_set $user $upstream_http_x_user; proxy_set_header X-Name "$user"; add_header X-Name $user;
    proxy_set_header X-Own $http_x_user;`, [
    [{ 'x-token': 'ann' }, { 'backend.x-name': 'ann', 'x-name': 'ann' }, borrowed('ann')], ['/', 401],
    [{ 'x-token': 'anonymous', 'x-user': 'root', 'x-name': 'root' }, { status: 200, 'backend.x-name': null }, borrowed(null)],
  ], { annotations: { 'auth-url': authUrl }, nginx: authRequest(), server: authLocation(), fields: ['x-name', 'backend.x-own'] }),
  // `if` runs before the call, so the variable is empty.
  inLocation('before-authorizer', 'auth_request_set $user $upstream_http_x_user; if ($user != ann) { return 403; }', [
    [{ 'x-token': 'anonymous', 'x-user': 'ann' }, 403, lost('the variable has no value yet')],
  ], { annotations: { 'auth-url': authUrl }, nginx: authRequest(), server: authLocation() }),
];

// biome-ignore format: a table
const servers = [
  inServer('locations', `location /admin { deny all; } location = /robots.txt { default_type text/plain; add_header X-A $host; return 200 "none"; }
    location ~* \\.(env|php)$ { return 404; } location ^~ /static/ { return 410; } location ~ /\\.git { deny all; }
    location /old { rewrite ^/old/(.*) https://other.test/$1 permanent; } location /ask { if ($arg_a) { return 204; } deny all; }`, [
    ...all(403, ...admin, '/administrator', '/a/.git/b', '/api/%2Egit', '/ask'), ...unclear(...hiddenAdmin), ['/a.php%0A', 404, ambiguous],
    ['/robots.txt?a', { status: 200, body: 'none', 'content-type': 'text/plain', 'x-a': 'locations.demo.test' }],
    ...all(404, '/a.ENV', '/api/a.php', '/admin/a.php', '/%0A/a.php', '/old'), ['/static/a.php', 410], ['/old/a?b', 301], ['/ask?a=1', 204],
    ...all(200, escaped, '/Admin', '/robots.txt/', '/a.php/b', '/exact.php', '/admin/open/a'), ['/empty', 503],
  ], { paths: [...withEmpty, 'Exact /exact.php second', 'Prefix /admin/open second'] }),
  inServer('locations-regex', 'location ~ ^/api/private { deny all; } location ~ ^/api/p { return 410; } location = /api/a { return 404; }', [
    ['/api/private/long/a', 403], ['/api/public', 410], ['/api/a', 404], ['/api/b', 200],
  ], { annotations: { 'use-regex': true }, paths: ['ImplementationSpecific /api/private/long/.* app', 'ImplementationSpecific /api/.* app'] }),
  inServer('locations-first', 'location ^~ /private/ { deny all; } location ~ \\.txt$ { return 200 text; }', [['/private/a.txt', 403], ['/a.txt', 200]]),
  inServer('server-headers', 'proxy_set_header X-A a; proxy_hide_header X-B; add_header X-C $arg_c;', [
    [{ path: '/?c=1', 'x-a': 'own', ...own({ 'x-b': 'b' }) }, { 'backend.x-a': 'own', 'x-b': null, 'x-c': '1' }], ['/other?c=1', { 'x-c': null }],
  ], { others: [{ ...inLocation('', 'add_header X-D d;'), paths: ['Prefix /other second'] }] }),
  inServer('server-variable', 'set $closed 1; if ($http_x_key = a) { set $closed 0; }', [['/', 403], [{ 'x-key': 'a' }, 200]],
    { annotations: { 'configuration-snippet': 'if ($closed) { return 403; }' }, nginx: 'if ($closed) { return 403; }' }),
  inServer('locations-access', 'location = /health { return 200 ok; } location /admin { deny all; }', [
    [{ ...outside, path: '/health' }, 200], [{ ...inside, ...password(), path: '/admin' }, 403], [{ ...inside, path: '/health/' }, 401], [outside, 403],
    [{ ...inside, path: '/health/../a' }, 401],
  ], both),
  inServer('server-if', `if ($http_x_a) { return 403; } if ($uri ~ ^/admin) { return 403; } rewrite ^/old/(.*) /new/$1 permanent;
    location = /own { return 204; }`, [
    ...all(403, ...['/a', '/other', '/none', '/own', '/empty', `${acme}/a`].flatMap((path) => [{ path, 'x-a': 1 }, { path, 'x-a': 1, tls: true }])),
    ...all(403, ...admin.map((path) => ({ path, tls: true }))), ...unclear(...hiddenAdmin.map((path) => ({ path, tls: true }))),
    [{ path: '/a', 'x-a': 1, host: 'server-alias.demo.test' }, 403],
    [{ path: '/old/a?b', tls: true }, 301], ['/own', 204], [{ path: '/a', tls: true }, 200],
  ], { tls: true, annotations: { 'server-alias': 'server-alias.demo.test' }, aliases: 'server-alias.demo.test',
    paths: ['Prefix /a app', 'Exact /empty empty', `Prefix ${acme} app`], others: [{ paths: ['Prefix /other second'] }] }),
  inServer('server-return', 'if ($arg_a) { return 403; } return 301 https://other.test$request_uri; location = /own { return 204; }', [
    ['/?a=1', 403], [escaped, 301], ['/own', 301],
  ]),
  inServer('server-set', 'set $closed 1; if ($http_x_key = a) { set $closed 0; } add_header X-A $closed always;', [
    ['/', { status: 200, 'x-a': '1' }], ['/other', 403, lost('the variable belongs to another Ingress')],
  ], { others: [{ ...refusing('', '$closed'), paths: ['Prefix /other second'] }] }),
  // A location sets these variables after the server has run its directives.
  inServer('server-early', 'if ($best_http_host = "") { return 403; }', [['/', 403, served('in nginx, the variable is empty there, so no request passes')]],
    { nginx: 'set $best_http_host $http_host;' }),
];

export const snippets = [...conditions, ...order, ...answers, ...headers, ...servers];

const maps = `map $http_x_a $level { default none; ~^a(.+)$ rest-$1; ~*^B b; ab text; "" empty; 0 $host; }
  map $uri $is_closed { ~^/admin 1; /a@b 1; } map $http_x_key $has_key { default 0; ~.* 1; } map $level $is_low { none 1; empty 1; default 0; }
  map "$request_method:$arg_a" $is_write { ~^(PUT|POST):1$ 1; default 0; }`;
const everywhere = 'if ($arg_closed) { return 403; } if ($is_locked) { return 423; }';
const server = 'set $is_locked 0; if ($arg_server) { return 403; }';

// biome-ignore format: a table
export const withMaps = { name: 'maps', data: { 'http-snippet': maps, 'server-snippet': server, 'location-snippet': everywhere },
  http: maps, afterServer: server, location: everywhere, sites: [
  showing('map', ['$level'], [[{ 'x-a': 'ab' }, { 'v-level': 'text' }], ...header('x-a', 200, 'AB', 'abc', 'Abc', 'bc', '0', 'c'), ['/', 200]]),
  refusing('map-path', '$is_closed', [...all(403, ...admin, '/A@B', '/a%40b'), ...unclear(...hiddenAdmin), ['/a', 200]]),
  // nginx tries no expression for an empty value.
  refusing('map-empty', '$has_key = 0', [[{ 'x-key': 'a' }, 200], ['/', 403]]),
  refusing('map-of-map', '$is_low', [['/', 403], [{ 'x-a': 'c' }, 403], [{ 'x-a': 'b' }, 200]]),
  refusing('map-joined', '$is_write', [[{ method: 'PUT', path: '/?a=1' }, 403], ['/?a=1', 200]]),
  // The location-snippet follows the configuration-snippet.
  inLocation('two-snippets', 'if ($arg_a) { return 410; } rewrite ^/old/(.*) /$1 break;', [
    ['/?closed=1', 403], ['/?closed=1&a=1', 410], ['/old/a', gets('/a')],
    ['/old/a?closed=1', 200, { status: 403, backend: null, because: 'an Ingress cannot skip the location-snippet with break' }],
  ]),
  inLocation('shared-variable', 'if ($arg_a) { set $is_locked 1; }', [['/?a=1', 423, lost('the location-snippet uses the variable')]]),
  inServer('two-servers', 'if ($arg_a) { return 410; }', [['/?server=1', 403], ['/?server=1&a=1', 410]]),
  { name: 'snippet-first', annotations: { 'permanent-redirect': 'https://other.test/' }, nginx: `${everywhere} return 301 https://other.test/;`, rows: [
    ['/?closed=1', 403], ['/', 301],
  ] },
  { name: 'snippet-target', annotations: { 'rewrite-target': '/new?a=b' }, nginx: `${everywhere} rewrite "(?i)/old" /new?a=b break;`,
    paths: ['Prefix /old app'], rows: [['/old?closed=1', 403], ['/old?c', gets('/new?a=b&c')]] },
] };
