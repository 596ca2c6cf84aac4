// Which page a path shows. [pure]
import type { ObjectRef } from '../api/types';

export type Section = 'gateways' | 'routes' | 'explain' | 'changes' | 'rollouts' | 'problems' | 'tenants' | 'shards';

export type Place =
  | { page: Section | 'newTenant' | 'notFound' }
  | { page: 'gateway' | 'route'; object: ObjectRef }
  | { page: 'routeEditor'; namespace?: string; name?: string }
  | { page: 'documentEditor'; kind: string; namespace?: string; name?: string };

const SECTIONS: Section[] = ['gateways', 'routes', 'explain', 'changes', 'rollouts', 'problems', 'tenants', 'shards'];

export function placeOf(path: string): Place {
  const parts = segments(path);
  if (!parts) return { page: 'notFound' };
  const [first = 'gateways', a = '', b = '', c = '', d] = parts;
  const namespace = b === '-' ? '' : b;
  const section = SECTIONS.find((name) => name === first);
  if (section && parts.length <= 1) return { page: section };
  switch (`${first}/${parts.length}`) {
    case 'gateways/3':
      return { page: 'gateway', object: { kind: 'Gateway', namespace: a, name: b } };
    case 'routes/2':
      return { page: a === 'new' ? 'routeEditor' : 'notFound' };
    case 'routes/4':
      return { page: 'route', object: { kind: a, namespace, name: c } };
    case 'routes/5':
      return a === 'HTTPRoute' && d === 'edit' ? { page: 'routeEditor', namespace, name: c } : { page: 'notFound' };
    case 'edit/4':
      return { page: 'documentEditor', kind: a, namespace, name: c };
    case 'new/2':
      return { page: 'documentEditor', kind: a };
    case 'tenants/2':
      return { page: a === 'new' ? 'newTenant' : 'notFound' };
    default:
      return { page: 'notFound' };
  }
}

/** The entry of the navigation to which a page belongs. */
export function sectionOf(place: Place): Section | undefined {
  switch (place.page) {
    case 'gateway':
      return 'gateways';
    case 'route':
    case 'routeEditor':
      return 'routes';
    case 'newTenant':
      return 'tenants';
    case 'documentEditor':
      if (place.kind === 'Rollback') return 'rollouts';
      if (place.kind.endsWith('Route')) return 'routes';
      return place.kind === 'Gateway'
        ? 'gateways'
        : place.kind === 'Tenant'
          ? 'tenants'
          : place.kind === 'ShardPool'
            ? 'shards'
            : undefined;
    case 'notFound':
      return undefined;
    default:
      return place.page;
  }
}

function segments(path: string): string[] | undefined {
  try {
    return path.split('/').filter(Boolean).map(decodeURIComponent);
  } catch {
    return undefined;
  }
}
