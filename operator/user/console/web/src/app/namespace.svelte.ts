// The namespace that the user has selected last. The links of the menu carry it to the next list.
import { withQuery } from '../api/client';
import type { Section } from './pages';

const FILTERED: Section[] = ['overview', 'gateways', 'routes', 'policies', 'services', 'certificates', 'problems', 'changes', 'migration'];

/** Only a page that shows the filter sets it, so it outlasts the pages of objects. Empty for all namespaces. */
export const selected = $state({ namespace: '' });

export const sectionLink = (section: Section) => withQuery(`/${section}`, { namespace: FILTERED.includes(section) && selected.namespace });
