// The servers behind both proxies. The header X-Exchange tells to which request of a test a call belongs.
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { edgeCertificate } from '../support/gateway.js';
import { listen } from '../support/servers.js';

// For each exchange, what `backend` and `authorizer` have received completely.
export const received = new Map();

async function record(role, name, request) {
  const body = await buffer(request);
  const { method, url, headers } = request;
  const seen = { ...headers, name, method, url, host: headers[':authority'] ?? headers.host, bodyBytes: body.length };
  received.set(headers['x-exchange'], { ...received.get(headers['x-exchange']), [role]: seen });
}

// The request header X-Reply describes the response, so that the path and the query are free for the cases.
const application = (name) => async (request, response) => {
  try {
    await record('backend', name, request);
  } catch {
    return response.destroy();
  }
  const { status = 200, headers, bytes, waitMs = 0, pausesMs = [] } = JSON.parse(request.headers['x-reply'] ?? '{}');
  const body = bytes ? 'x'.repeat(bytes) : name;
  await setTimeout(waitMs, null, { ref: false });
  response.writeHead(status, { 'content-type': 'text/plain', ...(pausesMs.length ? {} : { 'content-length': body.length }), ...headers });
  for (const pause of pausesMs) {
    response.write('.');
    await setTimeout(pause, null, { ref: false });
  }
  response.end(body);
};

const grpc = (name) => async (request, response) => {
  await record('backend', name, request);
  response.writeHead(200, { 'content-type': 'application/grpc' });
  response.addTrailers({ 'grpc-status': JSON.parse(request.headers['x-reply'] ?? '{}').status ?? 0 });
  response.end(Buffer.alloc(5));
};

// The request header X-Token names the answer.
const answers = {
  ann: [200, { 'x-user': 'ann', 'x-groups': 'a, b', 'x-internal': '1' }],
  anonymous: [200, {}],
  renewed: [200, { 'set-cookie': 'session=new' }],
  unknown: [401, { 'www-authenticate': 'Bearer' }],
  forbidden: [403, {}],
  redirect: [302, { location: 'https://login.demo.test/' }],
  missing: [404, {}],
};

async function authorize(request, response) {
  await record('authorizer', 'authorizer', request);
  response.writeHead(...answers[request.headers['x-token'] ?? 'unknown']).end();
}

// Linux drops new connections while the queue of a listener is full. The thread blocks, so that it accepts none.
async function unreachable() {
  const source = `const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  });`;
  const worker = new Worker(source, { eval: true });
  const [port] = await once(worker, 'message');
  worker.unref();
  for (const socket of [connect(port, '127.0.0.1'), connect(port, '127.0.0.1')]) {
    await once(socket, 'connect');
    socket.on('error', () => {}).unref();
  }
  return port;
}

const tls = { key: edgeCertificate.key, cert: edgeCertificate.cert };
const plain = (name) => listen(http.createServer(application(name)));
const [app, second] = [await plain('app'), await plain('second')];

// The ports of the endpoints of each kind of Service.
export const endpoints = {
  app: [app],
  second: [second],
  both: [app, second],
  canary: [await plain('canary')],
  empty: [],
  unreachable: [await unreachable()],
  secure: [await listen(https.createServer(tls, application('secure')))],
  grpc: [await listen(http2.createServer(grpc('grpc')))],
  grpcs: [await listen(http2.createSecureServer(tls, grpc('grpcs')))],
  pages: [await listen(http.createServer(({ headers }, response) => response.writeHead(Number(headers['x-code'] ?? 200)).end('page')))],
  'not-found': [await listen(http.createServer((_, response) => response.writeHead(404).end()))],
  authorizer: [await listen(http.createServer(authorize))],
};
