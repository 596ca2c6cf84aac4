// Proves the verdict `equal` of annotations and of keys in the ConfigMap of ingress-nginx. ingress/compare.js explains the tables.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { access } from './ingress/access.js';
import { canaries } from './ingress/canaries.js';
import { compare } from './ingress/compare.js';
import { configMaps } from './ingress/config-maps.js';
import { configMap, controllerName, ingresses, manifests } from './ingress/objects.js';
import { routing } from './ingress/routing.js';
import { snippets, withMaps } from './ingress/snippets.js';

const { repository } = JSON.parse(process.env.GATEWAY);
const groups = [{ name: 'annotations', sites: [...routing, ...access, ...canaries] }, { name: 'snippets', sites: snippets }, withMaps, ...configMaps];
// tests/migrate/client_certificates.rs compares this with nginx.
const provedInRust = ['auth-tls-pass-certificate-to-upstream'];

function assertCovered(equal, covered) {
  assert.ok(equal.length > 20, `only these have the verdict equal: ${equal}`);
  const missing = equal.filter((name) => !covered.includes(name));
  assert.deepEqual(missing, [], `these have the verdict equal, but no case: ${missing}`);
}

test('each equal annotation has a case', () => {
  const rows = readFileSync(`${repository}/docs/reference/ingress.md`, 'utf8').matchAll(/^\| (`[^|]+`) \| equal \|/gm);
  const equal = [...rows].flatMap(([, names]) => names.replaceAll('`', '').split(', '));
  const all = groups.flatMap(({ sites }) => sites).flatMap((site) => [site, ...(site.others ?? [])]);
  assertCovered(equal, [...provedInRust, ...all.flatMap(({ annotations = {} }) => Object.keys(annotations))]);
});

// No command lists the keys. So `migrate` gets each word of the converter's source as a key, with a value of each type.
test('each equal key of the ConfigMap has a case', () => {
  const folder = `${repository}/operator/model/ingress/src`;
  const files = readdirSync(folder, { recursive: true }).filter((name) => name.endsWith('.rs'));
  const words = files.flatMap((name) => readFileSync(`${folder}/${name}`, 'utf8').match(/[a-z][a-z\d]*(-[a-z\d]+)*/g));
  const values = [
    'true',
    '301',
    '/a',
    '127.0.0.0/8',
    'demo/headers',
    'etag on;',
    'map $host $a { default 1; }',
    'GET',
    'TLSv1.3',
    '$host',
    'http://a.demo.svc',
  ];
  const equal = values.flatMap((value) => {
    const data = Object.fromEntries(words.map((word) => [word, value]));
    const input = manifests([configMap(controllerName, data), configMap('headers', {}), ...ingresses({ name: 'any' })]);
    const { stdout } = spawnSync(`${process.env.SHARDWAY_BIN_DIR}/shardway`, ['migrate', '-o', 'json', '-'], { input, maxBuffer: 2 ** 26 });
    return JSON.parse(stdout).findings.filter(({ field, verdict }) => verdict === 'equal' && Object.hasOwn(data, field));
  });
  const covered = groups.flatMap(({ data = {} }) => Object.keys(data));
  assertCovered([...new Set(equal.map(({ field }) => field))], covered);
});

// Each group starts an nginx, which a listener for `exit` stops.
process.setMaxListeners(groups.length + 10);
groups.forEach(compare);
