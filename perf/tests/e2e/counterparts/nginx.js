// The same requests to Shardway and to nginx, with the directives that the policies replace. support/compare.js explains the rows.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { httpPort } from './support/authorizer.js';
import { backendPort } from './support/backend.js';
import { compare, peer, startPeer } from './support/compare.js';
import { secret, serve, service, site } from './support/gateway.js';

const hash = (flag, password = 'secret') => execFileSync('openssl', ['passwd', flag, password], { encoding: 'utf8' }).trim();
const hashes = {
  apr1: hash('-apr1'),
  md5: hash('-1'),
  sha256: hash('-5'),
  sha512: hash('-6'),
  sha1: `{SHA}${createHash('sha1').update('secret').digest('base64')}`,
  bcrypt: '$2y$04$5usWW4qCs4fdfJbqMWH/5eRGTxZeqzPx.dBqu7.3YJBUea4Oe3DF2',
  commented: `${hash('-apr1')}:a comment`,
  windows: `${hash('-apr1')}\r`,
};
const lines = Object.entries({ ...hashes, zoë: hash('-apr1', 'pä:ß'), '#former': hash('-apr1') });
const htpasswd = lines.map((line) => `${line.join(':')}\n`).join('');

const basicAuth = { secretRef: { name: 'users' }, realm: 'Staff', userHeader: 'X-User' };
const authBasic = 'auth_basic Staff; auth_basic_user_file htpasswd;';
const clientIPs = { allow: ['127.0.8.0/25'], deny: ['127.0.8.9'] };
const allowDeny = 'deny 127.0.8.9; allow 127.0.8.0/25; deny all;';
const extAuth = { backendRef: { name: 'authorizer', port: 80 }, path: '/check', allowedResponseHeaders: ['X-User'] };
const authRequest = `auth_request /check;
  auth_request_set $user $upstream_http_x_user; proxy_set_header X-User $user;
  auth_request_set $cookie $upstream_http_set_cookie; add_header Set-Cookie $cookie;`;
// nginx does not count the first request in its burst. 1r/m is its lowest rate.
const limit = (by, mode) => ({ TrafficPolicy: { rateLimits: [{ name: 'limit', rate: { count: 1, interval: '1m' }, burst: 2, by: [by], mode }] } });
const limitReq = (zone) => `limit_req zone=${zone} burst=1 nodelay; limit_req_status 429;`;
const sites = {
  password: [{ SecurityPolicy: { basicAuth } }, `${authBasic} proxy_set_header X-User $remote_user;`],
  address: [{ SecurityPolicy: { clientIPs } }, allowDeny],
  all: [{ SecurityPolicy: { basicAuth, clientIPs } }, `${authBasic} ${allowDeny}`],
  any: [{ SecurityPolicy: { basicAuth, clientIPs, satisfy: 'Any' } }, `${authBasic} ${allowDeny} satisfy any;`],
  external: [{ SecurityPolicy: { extAuth } }, authRequest],
  'any-external': [{ SecurityPolicy: { extAuth, clientIPs, satisfy: 'Any' } }, `${authRequest} ${allowDeny} satisfy any;`],
  body: [{ TrafficPolicy: { requestBody: { maxSize: '1Ki' } } }, 'client_max_body_size 1k;'],
  'limit-address': [limit({ type: 'ClientIP' }), limitReq('address')],
  'limit-header': [limit({ type: 'Header', name: 'Team' }), limitReq('header')],
  'limit-observe': [limit({ type: 'ClientIP' }, 'Observe'), `${limitReq('address')} limit_req_dry_run on;`],
  gzip: [{ TrafficPolicy: { compression: { types: ['Gzip'] } } }, 'gzip on; gzip_vary on; gzip_min_length 1024; gzip_types text/plain application/json;'],
};

const servers = Object.entries(sites).map(
  ([name, [, directives]]) => `server {
    listen ${peer.host}:${peer.port}; server_name ${name}.demo.test;
    location / { ${directives} proxy_pass http://127.0.0.1:${backendPort}; }
    location = /check {
      internal; proxy_pass http://127.0.0.1:${httpPort}; proxy_pass_request_body off; proxy_set_header Content-Length "";
      proxy_set_header X-Original-URL $scheme://$http_host$request_uri; proxy_set_header X-Original-Method $request_method;
    }
  }`,
);
writeFileSync('htpasswd', htpasswd);
writeFileSync(
  'nginx.conf',
  `daemon off; master_process off; user root; pid nginx.pid; error_log stderr crit; events {}
  http {
    access_log off; proxy_http_version 1.1; server_names_hash_bucket_size 128;
    ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
    limit_req_zone $binary_remote_addr zone=address:1m rate=1r/m; limit_req_zone $http_team zone=header:1m rate=1r/m;
    ${servers.join('\n')}
  }`,
);
await serve(secret('users', { auth: htpasswd }), service('authorizer', httpPort), ...Object.entries(sites).map(([name, [policies]]) => site(name, policies)));
await startPeer(process.env.SHARDWAY_NGINX, ['-p', process.cwd(), '-c', 'nginx.conf', '-e', 'stderr']);

const basic = (credentials, scheme = 'Basic') => ({ authorization: `${scheme} ${Buffer.from(credentials).toString('base64')}` });
const passes = { status: 200, forwarded: true };
const refused = (status) => ({ status, forwarded: false });
const [valid, wrong] = [basic('apr1:secret'), basic('apr1:wrong')];
const [inside, denied, outside] = ['127.0.8.127', '127.0.8.9', '127.0.8.128'].map((from) => ({ from }));

// biome-ignore format: a table
compare('password', ['backend.x-user', 'backend.authorization'], [
  ...Object.keys(hashes).flatMap((user) => [
    [user, basic(`${user}:secret`), { ...passes, 'backend.x-user': user }],
    [`${user} with a wrong password`, basic(`${user}:Secret`), refused(401)],
  ]),
  ['no credentials', {}, { ...refused(401), 'www-authenticate': 'Basic realm="Staff", charset="UTF-8"' },
    { 'www-authenticate': 'Basic realm="Staff"', because: 'the charset tells clients how to encode a password (RFC 7617 section 2.1)' }],
  ['UTF-8, and a colon in the password', basic('zoë:pä:ß'), passes],
  ['scheme in lower case', basic('apr1:secret', 'basic'), passes],
  ['two spaces after the scheme', basic('apr1:secret', 'Basic '), passes],
  ['Base64 without padding', { authorization: valid.authorization.replaceAll('=', '') }, passes],
  ["the client's own X-User", { ...valid, 'x-user': 'root' }, { 'backend.x-user': 'apr1' }],
  ['user in upper case', basic('APR1:secret'), refused(401)],
  ['user in a comment', basic('#former:secret'), refused(401)],
  ['empty password', basic('apr1:'), refused(401)],
  ['no colon', basic('apr1'), refused(401)],
  ['the hash as the password', basic(`sha1:${hashes.sha1}`), refused(401)],
  ['not Base64', { authorization: 'Basic ???' }, refused(401)],
  ['another scheme', basic('apr1:secret', 'Bearer'), refused(401)],
  ['OPTIONS', { method: 'OPTIONS' }, refused(401)],
]);

// biome-ignore format: a table
compare('address', [], [
  ['last address of the range', inside, passes],
  ['first address after it', outside, refused(403)],
  ['denied address in the range', denied, refused(403)],
  ['allowed address only in headers', { ...outside, 'x-forwarded-for': inside.from, 'x-real-ip': inside.from }, refused(403)],
]);

// biome-ignore format: a table
compare('all', [], [
  ['both', { ...inside, ...valid }, passes],
  ['only the address', inside, refused(401)],
  ['only the password', { ...outside, ...valid }, refused(403)],
  ['neither', outside, refused(403)],
]);

// biome-ignore format: a table
compare('any', [], [
  ['only the address', inside, passes],
  ['the address and a wrong password', { ...inside, ...wrong }, passes],
  ['only the password', { ...outside, ...valid }, passes],
  ['neither', outside, refused(401)],
  ['a wrong password', { ...outside, ...wrong }, refused(401)],
  ['a denied address with the password', { ...denied, ...valid }, refused(403), { ...passes, because: 'clientIPs.deny always applies' }],
]);

const call = ['method', 'url', 'body', 'cookie', 'x-original-url', 'x-original-method'].map((name) => `authorizer.${name}`);
const passedOn = "the client gets the authorizer's response; nginx keeps only the statuses 401 and 403";
// biome-ignore format: a table
compare('external', [...call, 'backend.x-user', 'backend.x-internal', 'backend.bodyBytes', 'set-cookie', 'www-authenticate'], [
  ['allowed', { authorization: 'ann', cookie: 'session=old' }, { ...passes, 'backend.x-user': 'ann', 'set-cookie': ['session=new'] }],
  ['204', { authorization: 'no-content' }, passes],
  ['POST', { authorization: 'ann', method: 'POST', body: 'text' }, { 'authorizer.method': 'GET', 'backend.bodyBytes': 4 }],
  ['path and query', { authorization: 'ann', path: '/a%20b?c=%26' }, { 'authorizer.x-original-url': 'http://external.demo.test/a%20b?c=%26' }],
  ['cookie of the backend', { authorization: 'ann', path: '/?set-cookie=a%3Db' }, { 'set-cookie': ['a=b', 'session=new'] }],
  ["the client's own X-User", { authorization: 'anonymous', 'x-user': 'root' }, { ...passes, 'backend.x-user': null }],
  ["the client's own X-Original-URL", { 'x-original-url': '/public' }, { 'authorizer.x-original-url': 'http://external.demo.test/' }],
  ['401', {}, { ...refused(401), 'www-authenticate': 'Bearer realm="demo"' }],
  ['403', { authorization: 'forbidden' }, { ...refused(403), 'x-reason': 'blocked' }, { 'x-reason': null, because: passedOn }],
  ['302', { authorization: 'redirect' }, refused(302), { status: 500, because: passedOn }],
  ['500', { authorization: 'error' }, refused(500)],
  ['no response', { authorization: 'crash' }, refused(503), { status: 500, because: 'an unavailable service gives 503, as a backend does' }],
]);

// biome-ignore format: a table
compare('any-external', ['authorizer.url', 'backend.x-user'], [
  ['only the address', { ...inside, 'x-user': 'root' }, { ...passes, 'authorizer.url': null, 'backend.x-user': null }],
  ['only the authorizer', { ...outside, authorization: 'ann' }, passes],
  ['neither', outside, refused(401)],
]);

const post = (bytes) => ({ method: 'POST', body: 'x'.repeat(bytes) });
// biome-ignore format: a table
compare('body', ['backend.bodyBytes'], [
  ['empty', post(0), passes],
  ['at the limit', post(1024), { ...passes, 'backend.bodyBytes': 1024 }],
  ['one more byte', post(1025), refused(413)],
  ['chunked, at the limit', { ...post(1024), 'transfer-encoding': 'chunked' }, passes],
  ['chunked, one more byte', { ...post(1025), 'transfer-encoding': 'chunked' }, refused(413)],
  ['announced, but not sent', { method: 'POST', 'content-length': 5000, expect: '100-continue' }, refused(413)],
]);

// The other shard learns of a request only some milliseconds later.
const oneShard = { shards: [0] };
const burst = (name, request) => [1, 2].map((number) => [`request ${number} ${name}`, request, passes]);
// biome-ignore format: a table
compare('limit-address', [], [
  ...burst('of a client', inside),
  ['after the burst', inside, refused(429)],
  ['another address only in a header', { ...inside, 'x-forwarded-for': outside.from }, refused(429)],
  ['another client', outside, passes],
], oneShard);

// biome-ignore format: a table
compare('limit-header', [], [
  ...burst('of a team', { team: 'a' }),
  ['the team from another address', { ...outside, team: 'a' }, refused(429)],
  ['another team', { team: 'b' }, passes],
  ...burst('without the header', {}),
  ['request 3 without the header', {}, refused(429), { ...passes, because: 'a client must not escape the limit by omitting the header' }],
], oneShard);

compare('limit-observe', [], [...burst('of a client', {}), ['after the burst', {}, passes]], oneShard);

const page = (query, accepted = 'gzip') => ({ path: `/?bytes=5000&${query}`, 'accept-encoding': accepted });
const [gzip, plain] = ['gzip', null].map((encoding) => ({ 'content-encoding': encoding }));
// biome-ignore format: a table
compare('gzip', ['vary', 'etag', 'accept-ranges'], [
  ['text', page('etag="1"&accept-ranges=bytes'), { ...gzip, vary: 'accept-encoding', etag: 'W/"1-compressed"' },
    { etag: 'W/"1"', because: 'with the suffix, the shard can restore the tag in If-Match' }],
  ['JSON with a charset', page('content-type=application/json;charset=utf-8'), gzip],
  ['chunked', page('chunked=1'), gzip],
  ['Vary of the backend', page('vary=Cookie'), gzip],
  ['at the smallest size', { ...page(''), path: '/?bytes=1024' }, gzip],
  ['one byte less', { ...page(''), path: '/?bytes=1023' }, plain],
  ['no Accept-Encoding', { path: '/?bytes=5000&etag="1"' }, { ...plain, vary: 'accept-encoding', etag: '"1"' }],
  ['q=0', page('', 'gzip;q=0'), plain],
  ['upper case in a list', page('', 'br, GZIP;q=0.5'), gzip],
  ['any encoding', page('', '*'), gzip, { ...plain, because: 'nginx ignores the * of RFC 9110 section 12.5.3' }],
  ['image', page('content-type=image/png'), plain],
  ['event stream', page('content-type=text/event-stream'), plain],
  ['already encoded', page('content-encoding=br'), { 'content-encoding': 'br' }],
  ['range', page('status=206&content-range=bytes+0-4999/9000'), plain],
  ['HEAD', { ...page(''), method: 'HEAD' }, plain, { ...gzip, because: 'as in Envoy, HEAD describes the uncompressed body and keeps its length' }],
  ['304', page('status=304&etag="1"'), plain],
  ['404', page('status=404'), gzip],
  ['500', page('status=500'), gzip, { ...plain, vary: null, because: 'nginx compresses only the statuses 200, 403 and 404' }],
  ['no-transform', page('cache-control=no-transform'), plain, { ...gzip, vary: 'accept-encoding', because: 'RFC 9110 section 7.7 forbids the change' }],
]);
