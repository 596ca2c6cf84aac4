import { expect, test } from 'vitest';
import { browserLink, editLink, objectLink, tenantLink } from './links';
import { movedTo, placeOf } from './pages';

test('the link of an object leads to its page', () => {
  const route = { kind: 'HTTPRoute', namespace: 'a', name: 'b?/c' };
  const gateway = { ...route, kind: 'Gateway' };
  const tenant = { kind: 'Tenant', namespace: '', name: 'new' };
  expect(placeOf(objectLink(route) ?? '')).toEqual({ page: 'route', object: route });
  expect(placeOf(objectLink(gateway) ?? '')).toEqual({ page: 'gateway', object: gateway });
  expect(placeOf(editLink(route) ?? '')).toEqual({ page: 'routeEditor', namespace: 'a', name: 'b?/c' });
  expect(placeOf(objectLink(tenant) ?? '')).toEqual({ page: 'tenant', id: 'tenant/new' });
  expect(placeOf(editLink(tenant) ?? '')).toEqual({ page: 'documentEditor', ...tenant });
  expect(placeOf(objectLink({ ...tenant, name: 'default' }) ?? '').page).toBe('documentEditor');
  expect(placeOf(tenantLink('namespace/b?/c'))).toEqual({ page: 'tenant', id: 'namespace/b?/c' });
});

test('a filter on the start page still selects Gateways', () => {
  const moved = ['/?namespace=a&q=b', '/', '/?loginError=denied', '/routes?q=b'].map((path) => movedTo(new URL(path, 'http://a.test')));
  expect(moved).toEqual(['/gateways?namespace=a&q=b', undefined, undefined, undefined]);
});

test('Secrets and hidden objects have no link', () => {
  expect(objectLink({ kind: 'Secret', namespace: 'a', name: 'b' })).toBeUndefined();
  expect(objectLink({ kind: 'HTTPRoute', namespace: '', name: '' })).toBeUndefined();
});

test.each(['/nothing', '/gateways/a', '/routes/TCPRoute/a/b/edit', '/gateways/%E0/b', '/shards/1', '/tenants/a/b'])(
  '%s is not a page',
  (path) => {
    expect(placeOf(path).page).toBe('notFound');
  },
);

test('a link for a browser stays on this machine', () => {
  const links = ['a.test', '*.a.localhost', 'a.test/#'].map((host) => browserLink(host, 7080));
  expect(links).toEqual(['http://a.test.localhost:7080/', 'http://www.a.localhost:7080/', undefined]);
});
