// A request that shows what an edit of a route does.

import { HOSTS, listenerFor, type Port } from './https';
import { mainRule, RULES } from './rules';
import { at, listAt, same, textAt, textsAt, type Value } from './value';

export interface Sample {
  method: string;
  url: string;
  /** `NAME: VALUE`, one in each line. */
  headers: string;
}

/** A request for the first rule with backends that `before` does not have, or else for the main rule. `listeners` are those of the route. */
export function sampleFor(route: Value | undefined, before: Value | undefined, listeners: readonly Port[]): Sample {
  const rules = listAt(route, RULES);
  const isNew = (rule: Value) => before !== undefined && !listAt(before, RULES).some((old) => same(old, rule));
  const match = at(rules.find(isNew) ?? rules[Math.max(mainRule(route), 0)], ['matches', 0]);
  const exact = (field: string) => listAt(match, [field]).filter((pair) => textAt(pair, ['type']) !== 'RegularExpression');
  const query = new URLSearchParams(exact('queryParams').map((pair) => [textAt(pair, ['name']), textAt(pair, ['value'])])).toString();
  const headers = exact('headers').map((pair) => `${textAt(pair, ['name'])}: ${textAt(pair, ['value'])}`);
  const path = textAt(match, ['path', 'type']) === 'RegularExpression' ? '/' : textAt(match, ['path', 'value']) || '/';
  return {
    method: textAt(match, ['method']) || 'GET',
    url: originOf(route, listeners) + path + (query && `?${query}`),
    headers: [...headers, ...listAt(match, ['headers']).flatMap(cookieOf)].join('\n'),
  };
}

function originOf(route: Value | undefined, listeners: readonly Port[]): string {
  const pattern = textsAt(route, HOSTS)[0] ?? listeners.find(({ hostname }) => hostname)?.hostname ?? 'example.com';
  const host = pattern.replace('*', 'www');
  const listener = listenerFor(listeners, 'HTTPS', host) ?? listenerFor(listeners, 'HTTP', host);
  const [scheme, usual] = listener?.protocol === 'HTTPS' ? ['https', 443] : ['http', 80];
  const port = listener?.port ?? usual;
  return `${scheme}://${host}${port === usual ? '' : `:${port}`}`;
}

/** The header for the expression that an A/B test by cookie writes. */
function cookieOf(header: Value): string[] {
  const cookie = /^\^\(\.\*; \*\)\?(.*)\(;\.\*\)\?\$$/.exec(textAt(header, ['value']))?.[1];
  return cookie === undefined ? [] : [`${textAt(header, ['name'])}: ${cookie.replace(/\\(.)/g, '$1')}`];
}
