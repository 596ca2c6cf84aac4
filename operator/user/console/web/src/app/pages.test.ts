import { expect, test } from 'vitest';
import { browserLink, editLink, objectLink } from './links';
import { placeOf } from './pages';

test('the link of an object leads to its page', () => {
  const route = { kind: 'HTTPRoute', namespace: 'a', name: 'b?/c' };
  const gateway = { ...route, kind: 'Gateway' };
  const tenant = { kind: 'Tenant', namespace: '', name: 'new' };
  expect(placeOf(objectLink(route) ?? '')).toEqual({ page: 'route', object: route });
  expect(placeOf(objectLink(gateway) ?? '')).toEqual({ page: 'gateway', object: gateway });
  expect(placeOf(editLink(route) ?? '')).toEqual({ page: 'routeEditor', namespace: 'a', name: 'b?/c' });
  expect(placeOf(objectLink(tenant) ?? '')).toEqual({ page: 'documentEditor', ...tenant });
});

test('Secrets and hidden objects have no link', () => {
  expect(objectLink({ kind: 'Secret', namespace: 'a', name: 'b' })).toBeUndefined();
  expect(objectLink({ kind: 'HTTPRoute', namespace: '', name: '' })).toBeUndefined();
});

test.each(['/nothing', '/gateways/a', '/routes/TCPRoute/a/b/edit', '/gateways/%E0/b', '/shards/1'])('%s is not a page', (path) => {
  expect(placeOf(path).page).toBe('notFound');
});

test('a link for a browser stays on this machine', () => {
  const links = ['a.test', '*.a.localhost', 'a.test/#'].map((host) => browserLink(host, 7080));
  expect(links).toEqual(['http://a.test.localhost:7080/', 'http://www.a.localhost:7080/', undefined]);
});
