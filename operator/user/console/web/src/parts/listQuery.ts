// The query of a list is the query of the page's address.
import type { ListQuery } from '../api/types';
import { router } from '../app/router.svelte';

export const PAGE_SIZE = 25;

/** The parameters that select items, and that "Clear the filters" removes. */
export const FILTERS = ['q', 'namespace', 'gateway', 'object', 'tenant', 'failing'] as const;

export function listQuery(limit = PAGE_SIZE): ListQuery {
  const offset = Number(router.param('offset'));
  return {
    q: router.param('q'),
    namespace: router.param('namespace'),
    gateway: router.param('gateway'),
    object: router.param('object'),
    tenant: router.param('tenant'),
    failing: router.param('failing') === 'true',
    offset: Number.isSafeInteger(offset) && offset > 0 ? offset : 0,
    limit,
  };
}

export const isFiltered = () => FILTERS.some((name) => router.param(name));
