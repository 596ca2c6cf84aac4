// Usage: node serve.js PORT PROMETHEUS_PORT DASHBOARDS_FILE. Serves the page on loopback, and passes its queries to Prometheus.
import { readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';

const [port, prometheusPort, dashboards] = process.argv.slice(2);
const bundled = (name) => readFileSync(new URL(`bundle/${name}`, import.meta.url));
const files = new Map([
  ['/page.js', ['text/javascript', bundled('page.js')]],
  ['/page.css', ['text/css', bundled('page.css')]],
  ['/dashboards.json', ['application/json', readFileSync(dashboards)]],
]);
const html = `<!doctype html><meta charset="utf-8"><title>Shardway</title>
<link rel="stylesheet" href="/page.css"><main></main><script type="module" src="/page.js"></script>`;

createServer((incoming, response) => {
  const { url, method, headers } = incoming;
  if (url.startsWith('/api/v1/')) {
    const query = request({ host: '127.0.0.1', port: prometheusPort, path: url, method, headers });
    query.on('response', (result) => result.pipe(response.writeHead(result.statusCode, result.headers)));
    query.on('error', () => response.destroy());
    incoming.pipe(query);
    return;
  }
  const [type, body] = files.get(url) ?? ['text/html', html];
  response.writeHead(200, { 'content-type': type }).end(body);
}).listen(Number(port), '127.0.0.1');
