// The same requests to Shardway and to Envoy, with the filters that the policies replace. support/compare.js explains the rows.
import { writeFileSync } from 'node:fs';
import { CompactSign, exportJWK, exportSPKI, generateKeyPair, UnsecuredJWT } from 'jose';
import { grpcPort, httpPort } from './support/authorizer.js';
import { backendPort } from './support/backend.js';
import { compare, peer, startPeer } from './support/compare.js';
import { object, serve, service, site } from './support/gateway.js';

const algorithms = ['RS256', 'RS512', 'PS256', 'ES256', 'ES384', 'EdDSA'];
const pairs = Object.fromEntries(await Promise.all(algorithms.map(async (alg) => [alg, await generateKeyPair(alg)])));
const jwks = JSON.stringify({ keys: await Promise.all(algorithms.map(async (alg) => ({ ...(await exportJWK(pairs[alg].publicKey)), alg, kid: alg }))) });
const provider = { issuer: 'https://login.demo.test', audiences: ['shop'] };
const claimHeaders = Object.entries({ sub: 'x-user', 'org.level': 'x-level' });

// Each of these functions returns the policies of a site, its filters in Envoy, and their settings for the host.
const typed = (type, fields) => ({ '@type': `type.googleapis.com/envoy.extensions.${type}`, ...fields });

function jwt(optional) {
  const ours = { ...provider, jwks: { configMapRef: { name: 'keys', key: 'jwks' } }, claimHeaders: claimHeaders.map(([claim, header]) => ({ claim, header })) };
  const claim_to_headers = claimHeaders.map(([claim_name, header_name]) => ({ claim_name, header_name }));
  const providers = { login: { ...provider, local_jwks: { inline_string: jwks }, forward: true, claim_to_headers } };
  const required = { provider_name: 'login' };
  const requires = optional ? { requires_any: { requirements: [required, { allow_missing: {} }] } } : required;
  const filter = typed('filters.http.jwt_authn.v3.JwtAuthentication', { providers, rules: [{ match: { prefix: '/' }, requires }] });
  return [{ SecurityPolicy: { jwt: { providers: [ours], optional } } }, [filter]];
}

function extAuth(name, ours, theirs) {
  const names = (exact) => ({ patterns: [{ exact }] });
  const server_uri = { uri: 'http://authorizer', cluster: name, timeout: '60s' };
  const http_service = { server_uri, path_prefix: '/check', authorization_response: { allowed_upstream_headers: names('x-user') } };
  const [fields, filter] = {
    http: [
      { pathPrefix: '/check', allowedHeaders: ['Team'], allowedResponseHeaders: ['X-User'] },
      { http_service, allowed_headers: names('team') },
    ],
    grpc: [{ protocol: 'GRPC' }, { grpc_service: { envoy_grpc: { cluster_name: name }, timeout: '60s' } }],
  }[name];
  const policy = { extAuth: { backendRef: { name, port: 80 }, timeout: '60s', ...fields, ...ours } };
  return [{ SecurityPolicy: policy }, [typed('filters.http.ext_authz.v3.ExtAuthz', { ...filter, ...theirs })]];
}

function compression() {
  const filter = (name) => {
    const compressor_library = { name, typed_config: typed(`compression.${name.toLowerCase()}.compressor.v3.${name}`) };
    const response_direction_config = { common_config: { min_content_length: 1024 } };
    return typed('filters.http.compressor.v3.Compressor', { compressor_library, response_direction_config, choose_first: name === 'Zstd' });
  };
  return [{ TrafficPolicy: { compression: {} } }, ['Zstd', 'Gzip'].map(filter)];
}

function cors() {
  const allowOrigins = ['https://app.test', 'https://*.shop.test'];
  const ours = { allowOrigins, allowMethods: ['GET', 'PUT'], allowHeaders: ['Team'], exposeHeaders: ['X-Total'], allowCredentials: true, maxAge: 60 };
  const theirs = typed('filters.http.cors.v3.CorsPolicy', {
    allow_origin_string_match: [{ exact: 'https://app.test' }, { safe_regex: { regex: 'https://.+[.]shop[.]test' } }],
    allow_methods: 'GET,PUT',
    allow_headers: 'Team',
    expose_headers: 'X-Total',
    allow_credentials: true,
    max_age: '60',
    forward_not_matching_preflights: false,
  });
  return [{ SecurityPolicy: { cors: ours } }, [typed('filters.http.cors.v3.Cors')], theirs];
}

const sites = { jwt: jwt(false), 'jwt-optional': jwt(true), compression: compression(), cors: cors() };
for (const name of ['http', 'grpc']) {
  sites[name] = extAuth(name);
  sites[`${name}-open`] = extAuth(name, { onFailure: 'Allow' }, { failure_mode_allow: true });
  sites[`${name}-body`] = extAuth(name, { forwardBody: { maxSize: '16' } }, { with_request_body: { max_request_bytes: 16 } });
}

// All filters are disabled, and each host enables its own.
function bootstrap() {
  const [http_filters, virtual_hosts] = [[], []];
  for (const [name, [, filters, settings]] of Object.entries(sites)) {
    const own = filters.map((typed_config, number) => ({ name: `${name}-${number}`, typed_config, disabled: true }));
    const enabled = settings ?? { '@type': 'type.googleapis.com/envoy.config.route.v3.FilterConfig', config: {} };
    const routes = [{ match: { prefix: '/' }, route: { cluster: 'app', timeout: '0s' } }];
    http_filters.push(...own);
    virtual_hosts.push({ name, domains: [`${name}.demo.test`], routes, typed_per_filter_config: Object.fromEntries(own.map(({ name }) => [name, enabled])) });
  }
  http_filters.push({ name: 'router', typed_config: typed('filters.http.router.v3.Router') });
  const typed_config = typed('filters.network.http_connection_manager.v3.HttpConnectionManager', {
    stat_prefix: 'http',
    http_filters,
    route_config: { virtual_hosts },
  });
  const address = (port_value) => ({ socket_address: { address: '127.0.0.1', port_value } });
  const options = 'upstreams.http.v3.HttpProtocolOptions';
  const http2 = { [`envoy.extensions.${options}`]: typed(options, { explicit_http_config: { http2_protocol_options: {} } }) };
  const clusters = Object.entries({ app: backendPort, http: httpPort, grpc: grpcPort }).map(([name, port]) => ({
    name,
    load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints: [{ endpoint: { address: address(port) } }] }] },
    typed_extension_protocol_options: name === 'grpc' ? http2 : {},
  }));
  return { static_resources: { clusters, listeners: [{ address: address(peer.port), filter_chains: [{ filters: [{ name: 'http', typed_config }] }] }] } };
}

writeFileSync('envoy.json', JSON.stringify(bootstrap()));
await serve(
  object('v1', 'ConfigMap', 'keys', { data: { jwks } }),
  service('http', httpPort),
  service('grpc', grpcPort, 'kubernetes.io/h2c'),
  ...Object.entries(sites).map(([name, [policies]]) => site(name, policies)),
);
await startPeer(process.env.SHARDWAY_ENVOY, ['-c', 'envoy.json', '--concurrency', '1', '--disable-hot-restart', '--log-level', 'error']);

const now = Math.floor(Date.now() / 1000);
const claims = { iss: provider.issuer, aud: 'shop', sub: 'ann', exp: now + 3600 };
async function token(changes, { alg = 'RS256', key = pairs[alg].privateKey, ...header } = {}) {
  const unsigned = new CompactSign(Buffer.from(JSON.stringify({ ...claims, ...changes }))).setProtectedHeader({ alg, kid: alg, ...header });
  return { authorization: `Bearer ${await unsigned.sign(key, { crit: { extension: true } })}` };
}
const passes = { status: 200, forwarded: true };
const refused = (status) => ({ status, forwarded: false });
const asAnn = { ...passes, 'backend.x-user': 'ann' };
const [valid, expired] = [await token(), await token({ exp: now - 61 })];

// biome-ignore format: a table
compare('jwt', ['backend.x-user', 'backend.x-level'], [
  ['expired within the tolerance', await token({ exp: now - 1 }), asAnn],
  ['valid soon, within the tolerance', await token({ nbf: now + 59 }), asAnn],
  ...(await Promise.all(algorithms.map(async (alg) => [alg, await token({}, { alg }), asAnn]))),
  ['the backend gets the token', valid, { 'backend.authorization': valid.authorization }],
  ['no kid', await token({}, { kid: undefined }), asAnn],
  ['a list of audiences', await token({ aud: ['other', 'shop'] }), asAnn],
  ['exp with a fraction', await token({ exp: now + 3600.5 }), asAnn],
  ['a nested number', await token({ org: { level: 3 } }), { 'backend.x-level': '3' }],
  ['a nested boolean', await token({ org: { level: true } }), { 'backend.x-level': 'true' }],
  ['a list in a header', await token({ org: { level: ['a', 'b'] } }), { 'backend.x-level': 'a,b' },
    { 'backend.x-level': btoa('["a","b"]'), because: 'a list of groups is a usual HTTP list; Envoy sends JSON in Base64' }],
  ["the client's own headers", { ...valid, 'x-user': 'root', 'x-level': '9' }, { ...asAnn, 'backend.x-level': null }],
  ['no token', {}, refused(401)],
  ['not a token', { authorization: 'Bearer a.b.c' }, refused(401)],
  ['expired', expired, refused(401)],
  ['not yet valid', await token({ nbf: now + 1800 }), refused(401)],
  ['exp as text', await token({ exp: `${now + 3600}` }), refused(401)],
  ['another issuer', await token({ iss: `${provider.issuer}/` }), refused(401)],
  ['signed with another key', await token({}, { key: pairs.RS512.privateKey }), refused(401)],
  ['unknown kid', await token({}, { kid: 'other' }), refused(401)],
  ['not the algorithm of the key', await token({}, { kid: 'RS512', key: pairs.RS512.privateKey }), refused(401)],
  ['no signature', { authorization: `Bearer ${new UnsecuredJWT(claims).encode()}` }, refused(401)],
  ['HS256 with the public key', await token({}, { alg: 'HS256', kid: 'RS256', key: Buffer.from(await exportSPKI(pairs.RS256.publicKey)) }), refused(401)],
  ['another audience', await token({ aud: 'other' }), refused(401), { status: 403, because: 'RFC 6750 section 3.1 has 401 for an invalid token' }],
  ['no exp', await token({ exp: undefined }), refused(401), { ...asAnn, because: 'such a token would be valid forever' }],
  ['unknown crit', await token({}, { crit: ['extension'], extension: 1 }), refused(401), { ...asAnn, because: 'RFC 7515 section 4.1.11 makes it invalid' }],
  ['in the query', { path: `/?access_token=${valid.authorization.slice(7)}` }, refused(401), { ...asAnn, because: 'logs keep URLs, so jwt.from must allow it' }],
  ['scheme in lower case', { authorization: valid.authorization.replace('B', 'b') }, asAnn,
    { ...refused(401), 'backend.x-user': null, because: 'schemes ignore case (RFC 9110 section 11.1)' }],
]);

// biome-ignore format: a table
compare('jwt-optional', ['backend.x-user'], [
  ['valid', valid, asAnn],
  ['expired', expired, refused(401)],
  ["no token, and the client's own X-User", { 'x-user': 'root' }, { ...passes, 'backend.x-user': null }],
  ['another scheme', { authorization: 'Basic YTpi' }, passes],
]);

const call = ['method', 'url', 'host', 'scheme', 'protocol', 'body', 'team', 'cookie'].map((name) => `authorizer.${name}`);
const effects = ['backend.x-user', 'backend.x-internal', 'backend.authorization', 'backend.bodyBytes', 'set-cookie'];
const post = (bytes) => ({ authorization: 'ann', method: 'POST', body: 'x'.repeat(bytes) });
// biome-ignore format: a table
for (const [name, prefix] of Object.entries({ http: '/check', grpc: '' })) {
  compare(name, [...call, ...effects], [
    ['allowed', { authorization: 'ann', team: 'a', cookie: 'a=b' }, { ...asAnn, 'authorizer.team': 'a' }],
    ['path and query', { authorization: 'ann', path: '/a%20b//c?d=%26' }, { ...asAnn, 'authorizer.url': `${prefix}/a%20b//c?d=%26` }],
    ['POST', post(4), { 'authorizer.method': 'POST', 'authorizer.body': '', 'backend.bodyBytes': 4 }],
    ["the client's own X-User", { authorization: 'ann', 'x-user': 'root' }, asAnn],
    ['401', {}, { ...refused(401), 'www-authenticate': 'Bearer realm="demo"', body: 'from the authorizer' }],
    ['403', { authorization: 'forbidden' }, { ...refused(403), 'x-reason': 'blocked' }],
    ['302', { authorization: 'redirect' }, { ...refused(302), location: 'https://login.demo.test/' }],
    ['failure', { authorization: 'crash' }, refused(503), { status: 403, because: 'the fault is not that of the client, which can try again' }],
  ]);
  compare(`${name}-open`, effects, [
    ['failure', { authorization: 'crash' }, passes],
    ['500', { authorization: 'error' }, name === 'http' ? passes : refused(500)],
    ['403', { authorization: 'forbidden' }, refused(403)],
  ]);
  compare(`${name}-body`, ['authorizer.body', 'backend.bodyBytes'], [
    ['at the limit', post(16), { ...passes, 'authorizer.body': post(16).body }],
    ['chunked', { ...post(10), 'transfer-encoding': 'chunked' }, { ...passes, 'authorizer.body': post(10).body }],
    ['one more byte', post(17), refused(413)],
  ]);
}

// biome-ignore format: a table
compare('http', [], [
  ['204', { authorization: 'no-content' }, refused(403), { status: 204, because: 'a refusal must not look like a success' }],
  ['500', { authorization: 'error' }, refused(500), { status: 403, because: "the client gets the authorizer's response" }],
  ['X-User only from the client', { authorization: 'anonymous', 'x-user': 'root' }, { ...passes, 'backend.x-user': null },
    { 'backend.x-user': 'root', because: 'backends must be able to trust allowedResponseHeaders' }],
]);

compare('grpc', [], [['denied without a response', { authorization: 'bare' }, refused(403)]]);

const page = (query, accepted = 'gzip') => ({ path: `/?bytes=5000&${query}`, 'accept-encoding': accepted });
const [zstd, gzip, plain] = ['zstd', 'gzip', null].map((encoding) => ({ 'content-encoding': encoding }));
// biome-ignore format: a table
compare('compression', ['vary', 'etag'], [
  ['gzip', page(''), { ...gzip, vary: 'accept-encoding' }],
  ['the list of a browser', page('', 'gzip, deflate, br, zstd'), zstd],
  ['chunked', page('chunked=1', 'zstd'), zstd],
  ['weights', page('', 'zstd;q=0.5, gzip;q=0.8'), gzip],
  ['q=0', page('', 'zstd;q=0, gzip;q=0'), plain],
  ['any encoding', page('', '*'), zstd],
  ['any but zstd', page('', 'zstd;q=0, *'), gzip],
  ['identity preferred', page('', 'identity, gzip;q=0.5'), plain],
  ['unknown encoding', page('', 'br'), plain],
  ['no Accept-Encoding', { path: '/?bytes=5000' }, plain],
  ['at the smallest size', { ...page(''), path: '/?bytes=1024' }, gzip],
  ['one byte less', { ...page(''), path: '/?bytes=1023' }, plain],
  ['SVG', page('content-type=image/svg%2Bxml'), gzip],
  ['image', page('content-type=image/png'), plain],
  ['event stream', page('content-type=text/event-stream'), plain],
  ['no-transform', page('cache-control=no-transform'), plain],
  ['already encoded', page('content-encoding=br'), { 'content-encoding': 'br' }],
  ['Vary of the backend', page('vary=Cookie'), { ...gzip, vary: 'accept-encoding,cookie' }],
  ['500', page('status=500'), gzip],
  ['HEAD', { ...page(''), method: 'HEAD' }, plain],
  ['weak ETag', page('etag=W/"1"'), { ...gzip, etag: 'W/"1"' }],
  ['strong ETag', page('etag="1"'), { ...gzip, etag: 'W/"1-compressed"' }, { etag: null, because: 'with a weak ETag, a cache can still revalidate' }],
  ['range', page('status=206&content-range=bytes+0-4999/9000'), plain,
    { ...gzip, vary: 'accept-encoding', because: 'Content-Range counts the bytes before the compression' }],
]);

const preflight = (origin, method = 'PUT') => ({
  method: 'OPTIONS',
  origin,
  'access-control-request-method': method,
  'access-control-request-headers': 'team',
});
const allows = (origin) => ({ 'access-control-allow-origin': origin });
const app = 'https://app.test';
// biome-ignore format: a table
compare('cors', ['allow-credentials', 'allow-methods', 'allow-headers', 'expose-headers', 'max-age'].map((name) => `access-control-${name}`), [
  ...[app, 'https://a.shop.test', 'https://a.b.shop.test'].map((origin) => [origin, { origin }, { ...passes, ...allows(origin) }]),
  ...['http://app.test', `${app}:8443`, `${app}.other.test`, 'https://shop.test', 'null'].map((origin) => [origin, { origin }, { ...passes, ...allows(null) }]),
  ['no origin', {}, { ...passes, ...allows(null) }],
  ['error of the backend', { origin: app, path: '/?status=500' }, { status: 500, ...allows(app) }],
  ['header of the backend', { origin: app, path: '/?access-control-allow-origin=*' }, allows(app)],
  ['header of the backend for another origin', { origin: 'https://other.test', path: '/?access-control-allow-origin=*' }, allows(null),
    { ...allows('*'), because: 'the policy alone decides which origins can read a response' }],
  ['Vary', { origin: app }, { vary: 'origin' }, { vary: null, because: 'a cache must not give this response to another origin' }],
  ['OPTIONS that is not a preflight', { method: 'OPTIONS', origin: app }, { ...passes, ...allows(app) }],
  ['preflight', preflight(app), { ...refused(200), ...allows(app), 'access-control-allow-methods': 'get,put' }],
  ['preflight for another method', preflight(app, 'DELETE'), { forwarded: false, 'access-control-allow-methods': 'get,put' }],
]);

// Without an allowed origin, the other headers have no effect.
// biome-ignore format: a table
compare('cors', [], [
  ['preflight of another origin', preflight('https://other.test'), { ...refused(403), ...allows(null) },
    { status: 200, because: 'browsers treat both as a refusal, and 403 shows it in the log' }],
]);
