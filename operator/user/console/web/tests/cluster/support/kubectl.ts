// The cluster, as its administrator uses it.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Runs a command line whose words have no spaces, and returns its output. */
export async function run(line: string, input = ''): Promise<string> {
  const [program = '', ...words] = line.split(' ');
  const running = promisify(execFile)(program, words, { cwd: join(import.meta.dirname, '..') });
  running.child.stdin?.end(input);
  return (await running).stdout.trim();
}

export const kubectl = (line: string, input?: string) => run(`kubectl ${line}`, input);

export const patch = (object: string, change: object) => kubectl(`patch ${object} --type=merge -p ${JSON.stringify(change)}`);

/** Creates a ServiceAccount with a role of the chart, in one namespace or in all, and returns a token of it. */
export async function createUser(name: string, role: string, namespace?: string): Promise<string> {
  const binding = namespace ? `rolebinding -n ${namespace}` : 'clusterrolebinding';
  await kubectl(`create serviceaccount ${name}`);
  await kubectl(`create ${binding} ${name} --clusterrole=shardway-${role} --serviceaccount=default:${name}`);
  return kubectl(`create token ${name}`);
}
