// An nginx that serves the sites of a group as the template of ingress-nginx would, without its Lua.
import { writeFileSync } from 'node:fs';
import { edgeCertificate } from '../support/gateway.js';
import { startProgram, waitFor } from '../support/servers.js';
import { endpoints } from './backends.js';
import { certificates, send } from './client.js';
import { hostOf, htpasswd, pathsOf } from './objects.js';

const requestHeaders = {
  Host: '$http_host',
  Connection: '""',
  Proxy: '""',
  'X-Real-IP': '$remote_addr',
  'X-Forwarded-For': '$remote_addr',
  'X-Forwarded-Host': '$http_host',
  'X-Forwarded-Port': '$server_port',
  'X-Forwarded-Proto': '$scheme',
  'X-Forwarded-Scheme': '$scheme',
  'X-Scheme': '$scheme',
  'X-Original-Forwarded-For': '$http_x_forwarded_for',
  'X-Original-Forwarded-Host': '$http_x_forwarded_host',
};

export const authBasic = (realm = '') => `auth_basic "${realm}"; auth_basic_user_file htpasswd; proxy_set_header Authorization "";`;

// Copies the response headers in `names` from the authorizer to the request.
export const authRequest = (...names) =>
  `auth_request /_check; auth_request_set $renewed $upstream_http_set_cookie; add_header Set-Cookie $renewed; ${names
    .map((name, number) => `auth_request_set $copy${number} $upstream_http_${name.replaceAll('-', '_')}; proxy_set_header ${name} $copy${number};`)
    .join(' ')}`;

export const authUrl = 'http://authorizer.demo.svc/check';

// The location that `authRequest` calls. A method adds two headers.
export const authLocation = (method) => `location = /_check {
  internal; proxy_pass http://authorizer/check; proxy_pass_request_body off; proxy_set_header Content-Length "";
  proxy_set_header Host authorizer.demo.svc; proxy_set_header X-Real-IP $remote_addr; proxy_set_header X-Forwarded-For $remote_addr;
  proxy_set_header X-Original-URL $scheme://$http_host$request_uri; proxy_set_header X-Original-Method $request_method;
  proxy_set_header X-Auth-Request-Redirect $request_uri;
  ${method ? `proxy_method ${method}; proxy_set_header X-Original-URI $request_uri; proxy_set_header X-Scheme $scheme;` : ''}
}`;

// Stands for more_set_headers, which this nginx lacks.
export const setHeader = (name, value) => `proxy_hide_header ${name}; add_header ${name} "${value}" always;`;

export const withoutHeadersMore = (text) =>
  text
    .replace(/more_set_headers "(.+?): (.*?)";/g, (_, name, value) => setHeader(name, value))
    .replace(/more_set_input_headers "(.+?): (.*?)";/g, 'proxy_set_header $1 "$2";')
    .replace(/more_clear_input_headers (.+?);/g, 'proxy_set_header $1 "";')
    .replaceAll('more_clear_headers', 'proxy_hide_header');

function locationBody(group, { nginx = '', scheme = 'http' }, { path, backend }) {
  const own = `${typeof nginx === 'function' ? nginx(path) : nginx} ${group.location ?? ''}`;
  const module = scheme.startsWith('grpc') ? 'grpc' : 'proxy';
  const headers = Object.entries(requestHeaders).filter(([name]) => !own.includes(`_set_header ${name} `));
  // balancer.lua answers 503 at the end of the rewrite phase: after `return`, and before the checks of access.
  const pass = backend === 'empty' ? 'return 503;' : `${module}_pass ${scheme}://${backend};`;
  const redirect = own.includes('proxy_redirect') ? '' : 'proxy_redirect off;';
  return `{ ${headers.map(([name, value]) => `${module}_set_header ${name} ${value};`).join(' ')} ${own} ${redirect} ${pass} }`;
}

function locations(group, site) {
  const parts = [site, ...(site.others ?? [])].filter(({ annotations }) => !annotations?.canary);
  const isRegex = ({ annotations = {} }) => annotations['use-regex'] || annotations['rewrite-target'];
  const paths = parts.flatMap((part) => pathsOf(part).map((path) => ({ ...path, part })));
  // The default backend gets the other paths, with the annotations of the oldest Ingress.
  if (!paths.some(({ path }) => path === '/')) paths.push({ pathType: 'Prefix', path: '/', backend: 'not-found', part: site });
  const split = paths.flatMap((each) => {
    if (each.pathType !== 'Prefix' || each.path === '/' || isRegex(each.part)) return [each];
    return [
      { ...each, path: `${each.path}/` },
      { ...each, pathType: 'Exact' },
    ];
  });
  const match = ({ pathType, path }) => (parts.some(isRegex) ? `~* "^${path}"` : `${pathType === 'Exact' ? '=' : ''} "${path}"`);
  return split.sort((a, b) => b.path.length - a.path.length).map((each) => `location ${match(each)} ${locationBody(group, each.part, each)}`);
}

// Each group has its own address, so that nginx can have the ports that it tells to backends.
export async function startNginx(group, number) {
  const address = { host: `127.0.9.${number + 1}`, ports: { http: 80, https: 443 } };
  const servers = group.sites.map(
    (site) => `server {
      listen ${address.host}:80; listen ${address.host}:443 ssl http2; server_name ${hostOf(site)} ${site.aliases ?? ''};
      ${group.server ?? ''} ${site.server ?? ''} ${group.afterServer ?? ''}
      ${locations(group, site).join('\n')}
    } ${site.http ?? ''}`,
  );
  const upstreams = Object.entries(endpoints)
    .filter(([, ports]) => ports.length)
    .map(([name, ports]) => `upstream ${name} { ${ports.map((port) => `server 127.0.0.1:${port} max_fails=0;`).join(' ')} }`);
  const config = `daemon off; master_process off; user root; pid nginx-${number}.pid; error_log stderr crit; events {}
    http {
      access_log off; proxy_http_version 1.1; proxy_buffering off; server_names_hash_bucket_size 128; root none;
      ssl_certificate edge.pem; ssl_certificate_key edge.pem;
      ${group.http?.includes('ssl_protocols') ? '' : 'ssl_protocols TLSv1.2 TLSv1.3;'}
      ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) => `${name}_temp_path ${name};`).join(' ')}
      ${group.http ?? ''} ${upstreams.join('\n')}
      server { listen ${address.host}:80 default_server; return 404; }
      ${servers.join('\n')}
    }`;
  writeFileSync('htpasswd', htpasswd);
  writeFileSync('clients.pem', certificates.ann.ca);
  writeFileSync('edge.pem', edgeCertificate.cert + edgeCertificate.key);
  writeFileSync(`nginx-${number}.conf`, config);
  startProgram(process.env.SHARDWAY_NGINX, ['-p', process.cwd(), '-c', `nginx-${number}.conf`, '-e', 'stderr']);
  await waitFor('nginx', async () => (await send(address, { host: 'none.demo.test' })).status === 404);
  return address;
}
