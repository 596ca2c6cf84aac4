// An explanation names objects in texts. [pure]
import type { ObjectRef } from '../../api/types';

/** Splits `KIND NAMESPACE/NAME REST`. A kind alone is an object that the user may not see. */
export function parseObject(text: string): { object: ObjectRef; rest: string } {
  const [, kind = '', namespace = '', name = '', rest = ''] = /^(\S*)\s*(?:([^\s/]*)\/)?(\S*)\s*([^]*)$/.exec(text) ?? [];
  return { object: { kind, namespace, name }, rest };
}
