// The form of the page Explain, and its link. A link ends up in histories, logs and chats, so it never has credentials, cookies or a body. [pure]
import type { ExplainRequest } from '../../api/types';

export interface Question {
  method: string;
  url: string;
  /** One `NAME: VALUE` in each line. */
  headers: string;
  body: string;
  gateway: string;
  from: string;
}

/** In the list of omitted parts. No header can have these names. */
export const BODY = '(body)';
export const USERINFO = '(user)';

const SECRET_NAME = /auth|cookie|token|key|secret|pass|pwd|sess|sig|jwt|cred|[cx]srf|cert|ticket|assert|bearer|otp|^(code|sid|state|pin)$/i;
/** Their values are long, but not secret. */
const PLAIN_HEADER =
  /^(host|origin|accept(-.+)?|content-(type|length|encoding)|user-agent|cache-control|access-control-request-.+|sec-(ch|fetch)-.+)$/i;

/** A policy can take an API key from any header or parameter, so a value that looks generated is also omitted. */
const looksSecret = (value: string) =>
  /^(bearer|basic)\s/i.test(value) || /[\w+/=%~-]{20,}|(?=[a-z]*\d)(?=\d*[a-z])[a-z\d]{12,}/i.test(value);

const lines = (text: string) =>
  text
    .split('\n')
    .map((line) => line.trim())
    .filter(Boolean);

/** The first line that is not `NAME: VALUE`. */
export const malformedHeader = (question: Question) => lines(question.headers).find((line) => !/^[\w!#$%&'*+.^`|~-]+\s*:/.test(line));

export function toRequest({ method, url, headers, body, gateway, from }: Question): ExplainRequest {
  return {
    method,
    url: url.trim(),
    headers: lines(headers),
    body: body || undefined,
    gateway: gateway.trim() || undefined,
    from: from.trim() || undefined,
  };
}

export function fromLink(query: URLSearchParams): Question {
  const text = (name: string) => query.get(name) ?? '';
  const method = text('method').toUpperCase() || 'GET';
  return { method, url: text('url'), headers: query.getAll('header').join('\n'), body: '', gateway: text('gateway'), from: text('from') };
}

/** The query of the link. Its parameters `omitted` name what it lacks, so that the reader of a link knows why the answer may differ. */
export function toLink(question: Question): URLSearchParams {
  const omitted = new Set<string>();
  const request = toRequest(question);
  const query = new URLSearchParams({ url: publicUrl(request.url, omitted) });
  if (request.method !== 'GET') query.set('method', request.method);
  for (const header of request.headers) {
    const [, name = '', value = ''] = /^([^:]*?)\s*:\s*(.*)$/.exec(header) ?? [];
    const isUrlWithSecret = /^https?:\/\//i.test(value) && publicUrl(value, new Set()) !== value;
    if (!isUrlWithSecret && (PLAIN_HEADER.test(name) || (name && !SECRET_NAME.test(name) && !looksSecret(value))))
      query.append('header', header);
    else if (name) omitted.add(name);
  }
  if (request.gateway) query.set('gateway', request.gateway);
  if (request.from) query.set('from', request.from);
  if (request.body) omitted.add(BODY);
  for (const name of omitted) query.append('omitted', name);
  return query;
}

function publicUrl(url: string, omitted: Set<string>): string {
  const [, scheme = '', userinfo, rest = '', query] = /^([a-z]+:\/\/)?([^/?#]*@)?([^?#]*)(?:\?([^#]*))?/i.exec(url) ?? [];
  if (userinfo) omitted.add(USERINFO);
  const kept = query?.split('&').filter((pair) => {
    const [name = '', value = ''] = [...new URLSearchParams(pair)][0] ?? [];
    const isSecret = SECRET_NAME.test(name) || looksSecret(value) || looksSecret(name);
    if (isSecret) omitted.add(looksSecret(name) ? '?…' : `?${name}`);
    return !isSecret;
  });
  return `${scheme}${rest}${kept?.length ? `?${kept.join('&')}` : ''}`;
}
