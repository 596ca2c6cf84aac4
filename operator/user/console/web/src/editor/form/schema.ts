// What a form derives from the schema of a CRD: the control of a field, the order of fields, first values and mistakes.

import type { Schema } from '@sjsf/form';
import { Checker, type Finding, is, type Test } from '../model/checks';
import { at, isEmpty, keysAt, numberOrText, type Path, type Value } from '../model/value';

/** `texts` is a list of scalars, and `map` has keys that the user chooses. */
export type Shape = 'scalar' | 'texts' | 'list' | 'map' | 'object';

/** These fields say what an object is, so they come first. */
const LEADING = ['targetRefs', 'type', 'kind', 'name', 'key', 'protocol', 'port', 'hostname', 'secretRef', 'tier', 'contact', 'hostnames'];

const inner = (definition: unknown): Schema => (typeof definition === 'object' && definition !== null ? definition : {});

export const propertyOf = (schema: Schema, name: string) => inner(schema.properties?.[name]);
export const itemOf = (schema: Schema) => inner(schema.items);

export function shapeOf(schema: Schema): Shape {
  if (schema.type === 'array') return shapeOf(itemOf(schema)) === 'scalar' ? 'texts' : 'list';
  if (schema.type === 'object') return schema.additionalProperties ? 'map' : 'object';
  return 'scalar';
}

/** Whether a field has fields of its own, and so needs a heading. */
export const isSection = (schema: Schema) => !['scalar', 'texts'].includes(shapeOf(schema));

/** The names of the fields: scalars before sections, and required ones before the others. */
export function orderOf(schema: Schema): string[] {
  const rank = (name: string) => {
    if (LEADING.includes(name)) return LEADING.indexOf(name);
    const shape = shapeOf(propertyOf(schema, name));
    return 100 * (shape === 'scalar' ? 1 : shape === 'texts' ? 2 : 3) + (schema.required?.includes(name) ? 0 : 1);
  };
  return Object.keys(schema.properties ?? {}).toSorted((a, b) => rank(a) - rank(b));
}

/** The first value of a field that the user adds: its required fields, empty. Defaults stay with the API server. */
export function blank(schema: Schema): Value {
  switch (shapeOf(schema)) {
    case 'scalar':
      return schema.enum?.length === 1 ? (schema.enum[0] as Value) : '';
    case 'texts':
    case 'list':
      return [blank(itemOf(schema))];
    case 'map':
      return { '': '' };
    case 'object': {
      const required = orderOf(schema).filter((name) => schema.required?.includes(name));
      return Object.fromEntries(required.map((name) => [name, blank(propertyOf(schema, name))]));
    }
  }
}

/** The value for what the user has typed or selected. Text of the wrong type stays text, so that a check can report it. */
export function valueOf(schema: Schema, text: string): Value {
  if (schema.type === 'boolean') return text === 'true';
  if (schema.type === 'number') return /^-?\d{1,15}(\.\d*)?$/.test(text) ? Number(text) : text;
  return schema.type === 'integer' || schema.format === 'int-or-string' ? numberOrText(text) : text;
}

/** The empty required fields and the values of a wrong type. The server checks the rest. */
export function checkSpec(schema: Schema, root: Value | undefined): Finding[] {
  const check = new Checker(root);
  const visit = (field: Schema, path: Path, isRequired: boolean) => {
    const value = at(root, path);
    if (!isRequired && !check.has(path)) return;
    switch (shapeOf(field)) {
      case 'scalar':
        if (value !== '' || !acceptsEmpty(field, path)) check.required(path, testOf(field));
        break;
      case 'texts':
      case 'list':
        if (isRequired && isEmpty(value)) check.report(path, 'required');
        for (const item of check.items(path)) visit(itemOf(field), item, true);
        break;
      case 'map':
        if (keysAt(root, path).includes('')) check.report([...path, ''], 'required');
        break;
      case 'object':
        for (const name of orderOf(field)) visit(propertyOf(field, name), [...path, name], field.required?.includes(name) ?? false);
    }
  };
  visit(schema, ['spec'], true);
  return check.findings;
}

/** The core API has the empty group, for example. An item of a list is empty only because the user has just added it. */
function acceptsEmpty(schema: Schema, path: Path): boolean {
  return schema.type === 'string' && !schema.enum && !schema.format && !schema.minLength && typeof path.at(-1) === 'string';
}

function testOf(schema: Schema): Test {
  if (schema.format === 'duration') return is.duration;
  if (schema.type === 'integer') return (value) => (Number.isInteger(value) ? null : 'count');
  if (schema.type === 'number') return (value) => (typeof value === 'number' ? null : 'number');
  return is.anything;
}
