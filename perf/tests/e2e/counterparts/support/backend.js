// The application behind each proxy. It describes the request, or sends the response that the query asks for.
import { createServer } from 'node:http';
import { listen } from './servers.js';

export const text = (bytes) =>
  Array.from({ length: bytes }, (_, line) => `${line}\n`)
    .join('')
    .slice(0, bytes);

// The requests that have arrived completely.
export const received = [];

function respond(request, response, bodyBytes) {
  const seen = { method: request.method, url: request.url, headers: request.headers, bodyBytes };
  received.push(seen);
  const { bytes, status = 200, chunked, ...headers } = Object.fromEntries(new URLSearchParams(request.url.split('?')[1]));
  const body = Buffer.from(bytes ? text(Number(bytes)) : JSON.stringify(seen));
  response.writeHead(Number(status), { 'content-type': 'text/plain', ...(chunked ? {} : { 'content-length': body.length }), ...headers });
  for (let start = 0; start < body.length; start += 10_000) response.write(body.subarray(start, start + 10_000));
  response.end();
}

export const backendPort = await listen(
  createServer((request, response) => {
    let bytes = 0;
    request.on('data', (chunk) => {
      bytes += chunk.length;
    });
    request.on('end', () => respond(request, response, bytes));
  }),
);
