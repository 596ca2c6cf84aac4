// An authorizer for HTTP and gRPC. The header Authorization of the request names its answer.
import { createServer } from 'node:http';
import { createServer as createTcpServer } from 'node:net';
import { text } from 'node:stream/consumers';
import grpc from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { listen } from './servers.js';

export const calls = [];

const answers = {
  ann: [200, { 'x-user': 'ann', 'x-internal': '1', 'set-cookie': 'session=new' }],
  anonymous: [200, {}],
  'no-content': [204, {}],
  redirect: [302, { location: 'https://login.demo.test/' }],
  unknown: [401, { 'www-authenticate': 'Bearer realm="demo"' }],
  forbidden: [403, { 'x-reason': 'blocked' }],
  error: [500, {}],
};

export const httpPort = await listen(
  createServer(async (request, response) => {
    const { method, url, headers } = request;
    calls.push({ method, url, headers, body: await text(request) });
    if (headers.authorization === 'crash') return response.destroy();
    response.writeHead(...answers[headers.authorization ?? 'unknown']).end('from the authorizer');
  }),
);

function check({ request }, respond) {
  const { http } = request.attributes.request;
  calls.push({ body: '', ...http });
  if (http.headers.authorization === 'crash') return respond({ code: grpc.status.INTERNAL });
  const status = { code: grpc.status.PERMISSION_DENIED };
  if (http.headers.authorization === 'bare') return respond(null, { status });
  const [code, fields] = answers[http.headers.authorization ?? 'unknown'];
  const headers = Object.entries(fields).map(([key, value]) => ({ header: { key, value } }));
  if (code !== 200) return respond(null, { status, denied: { status: { code }, headers, body: 'from the authorizer' } });
  const only = (name) => headers.filter(({ header }) => header.key === name);
  respond(null, { status: {}, allowed: { headers: only('x-user'), removed: ['authorization'], clientHeaders: only('set-cookie') } });
}

const server = new grpc.Server();
server.addService(loadSync('support/authorizer.proto')['envoy.service.auth.v3.Authorization'], { check });
const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
export const grpcPort = await listen(createTcpServer((socket) => injector.injectConnection(socket)));
