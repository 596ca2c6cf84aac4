import { expect, test } from 'vitest';
import { words } from '../explain/shell';
import { accessCommands } from './access';

test('each namespace gets a command', () => {
  expect(accessCommands({ kind: 'group', name: 'shop', role: 'dev' }, ['a', 'b']).split('\n')).toEqual([
    'kubectl create rolebinding dev:shop -n a --clusterrole=dev --group=shop',
    'kubectl create rolebinding dev:shop -n b --clusterrole=dev --group=shop',
  ]);
});

test('a name stays one word', () => {
  const name = "O'Neil; $(id) a/b";
  const found = words(accessCommands({ kind: 'user', name, role: 'dev' }, ['a']));
  expect([found?.length, found?.[3], found?.[7]]).toEqual([8, "dev:O'Neil; $(id) a-b", `--user=${name}`]);
});
