// The command that gives a user or a group a role in a tenant's namespaces. [pure]

export interface Access {
  kind: 'group' | 'user';
  name: string;
  role: string;
}

/** A name can contain any character, and must stay one word in a shell. */
const quoted = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

/** One line for each namespace. */
export function accessCommands({ kind, name, role }: Access, namespaces: string[]): string {
  // The name of a RoleBinding must be a segment of a path.
  const binding = `${role}:${name}`.replaceAll(/[/%]/g, '-');
  const words = (namespace: string) => [
    'kubectl',
    'create',
    'rolebinding',
    binding,
    '-n',
    namespace,
    `--clusterrole=${role}`,
    `--${kind}=${name}`,
  ];
  return namespaces.map((namespace) => words(namespace).map(quoted).join(' ')).join('\n');
}
