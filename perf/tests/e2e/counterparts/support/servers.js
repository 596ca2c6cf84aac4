// Starts servers that end with the script.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';

export const deadlineMs = 120_000;

export async function waitFor(condition, check) {
  const deadline = Date.now() + deadlineMs;
  while (!(await check())) {
    assert.ok(Date.now() < deadline, `timeout, waiting for ${condition}`);
    await setTimeout(100);
  }
}

export async function listen(server, port = 0) {
  // A server that closes an idle connection races with the next request on it.
  server.keepAliveTimeout = 0;
  server.on('connection', (socket) => socket.unref());
  await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  return server.address().port;
}

export function startProgram(program, args) {
  const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'] });
  child.on('exit', (code) => assert.fail(`${program} has ended with code ${code}`)).unref();
  process.on('exit', () => child.kill('SIGKILL'));
}

// Returns a certificate for a host, with its key and its own new authority.
export function certificate(host) {
  const create = (flags) => execFileSync('openssl', `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes ${flags}`.split(' '), { stdio: 'pipe' });
  create('-subj /CN=authority -keyout ca-key.pem -out ca.pem');
  const extensions = `-addext subjectAltName=DNS:${host},IP:127.0.0.1 -addext basicConstraints=CA:FALSE`;
  create(`-subj /CN=${host} -CA ca.pem -CAkey ca-key.pem -keyout key.pem -out cert.pem ${extensions}`);
  return Object.fromEntries(['ca', 'key', 'cert'].map((name) => [name, readFileSync(`${name}.pem`, 'utf8')]));
}
