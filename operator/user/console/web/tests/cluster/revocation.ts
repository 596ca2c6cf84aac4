// The views of the user whose RoleBinding `rights.ts` has deleted.
import { test } from 'node:test';
import type { Page, RouteRow } from '../../src/api/types';
import { until } from '../support/wait';
import { leaver, sessionOf } from './support/users';

test('a user whose RoleBinding is deleted loses the views of the namespace', async () => {
  await until('an empty list', async () => (await leaver.json<Page<RouteRow>>('/routes')).total === 0);
  await until('a session without namespaces', async () => (await sessionOf(leaver)).namespaces.length === 0);
  await until('404', async () => (await leaver.call('/gateways/shop/web')).status === 404);
});
