// Sends the request of a row, and describes what the client, the backend and the authorizer have seen.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { buffer } from 'node:stream/consumers';
import { certificate, deadlineMs } from '../support/servers.js';
import { received } from './backends.js';

// Each has its own authority. The sites trust that of `ann`.
export const certificates = { ann: certificate('ann'), stranger: certificate('ann') };

// Each key other than these is a header. `tls` is true or a version, `bytes` the size of the body, and `reply` the backend's response.
// `identity` names one of the certificates.
export async function send(address, { path = '/', method, bytes, from = '127.0.0.1', tls, identity, grpc, reply, ...own }) {
  const headers = { ...own, ...(reply && { 'x-reply': JSON.stringify(reply) }) };
  const versions = typeof tls === 'string' ? { minVersion: tls, maxVersion: tls } : {};
  const options = { host: address.host, port: address.ports[tls ? 'https' : 'http'], localAddress: from, rejectUnauthorized: false, ...versions };
  if (identity) Object.assign(options, { key: certificates[identity].key, cert: certificates[identity].cert });
  const signal = AbortSignal.timeout(deadlineMs);
  if (grpc) return call(options, path, headers, signal);
  const request = (tls ? https : http).request({ ...options, method: method ?? (bytes ? 'POST' : 'GET'), path, headers, agent: false, signal });
  // A proxy can answer and close before it has read the body.
  request.on('error', () => {}).end(bytes && Buffer.alloc(bytes));
  const [response] = await once(request, 'response').catch(() => []);
  if (!response) return { status: 'no response' };
  return { ...response.headers, status: response.statusCode, body: await buffer(response).then(String, () => 'incomplete') };
}

async function call(options, path, { host, ...headers }, signal) {
  const session = http2.connect(`https://${host}`, { ...options, servername: host });
  const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers', ...headers }, { signal });
  const values = {};
  for (const event of ['response', 'trailers']) stream.on(event, (fields) => Object.assign(values, fields));
  await buffer(stream.end(Buffer.alloc(5))).finally(() => session.destroy());
  return { ...values, status: values[':status'] };
}

// What a browser does with a cookie. Max-Age wins over Expires.
function describeCookie(text) {
  const [[name], ...attributes] = text.split(/; */).map((part) => part.split('='));
  const { expires, 'max-age': maxAge, ...rest } = Object.fromEntries(attributes.map(([key, value]) => [key.toLowerCase(), value ?? true]));
  const seconds = maxAge ?? (expires && (Date.parse(expires) - Date.now()) / 1000);
  return { ...rest, name, minutes: seconds && Math.round(seconds / 60) };
}

async function observeOne(address, request) {
  const [exchange, start] = [randomUUID(), Date.now()];
  const response = await send(address, { ...request, 'x-exchange': exchange });
  const query = Object.fromEntries(new URLSearchParams(response.location?.split(/\?(.*)/)[1]));
  const parts = { ...received.get(exchange), query, cookie: response['set-cookie'] && describeCookie(response['set-cookie'][0]) };
  const values = { ...response, backend: parts.backend?.name, within5s: Date.now() - start < 5000 };
  for (const [part, fields] of Object.entries(parts)) {
    for (const [name, value] of Object.entries(fields ?? {})) values[`${part}.${name}`] = value;
  }
  return values;
}

// `times` repeats the request, with its number in place of {n}. With `session`, the client returns the cookie that it gets.
export async function observe(address, { times = 1, session, ...request }) {
  const all = [];
  for (let number = 0; number < times; number++) {
    const cookie = session && all[0]?.['set-cookie']?.[0].split(';')[0];
    all.push(await observeOne(address, { ...request, path: request.path?.replace('{n}', number), ...(cookie && { cookie }) }));
  }
  const canaries = all.filter(({ backend }) => backend === 'canary').length;
  return {
    ...all.at(-1),
    passed: all.filter(({ backend }) => backend).length,
    backends: new Set(all.map(({ backend }) => backend)).size,
    canary: { 0: 'none', [times]: 'all' }[canaries] ?? (canaries < times / 2 ? 'minority' : 'majority'),
  };
}
