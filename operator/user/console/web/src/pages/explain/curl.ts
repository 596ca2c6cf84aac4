// The request that a curl command would send. [pure]
import { words } from './shell';

export interface CurlRequest {
  method: string;
  url: string;
  /** `NAME: VALUE`. */
  headers: string[];
  body: string;
  /** Options whose data is not in the request: files and multipart forms. */
  skipped: string[];
}

export type CurlError = 'openQuote' | 'noUrl';

const PROMPT = /^\s*(?:[$%>#]\s+)?(?=curl(?:\.exe)?\s)/i;

export const isCurl = (text: string) => PROMPT.test(text);

const SHORT: Record<string, string> = {
  A: 'user-agent',
  b: 'cookie',
  d: 'data',
  e: 'referer',
  F: 'form',
  G: 'get',
  H: 'header',
  I: 'head',
  r: 'range',
  T: 'upload-file',
  u: 'user',
  X: 'request',
};
const SHORT_WITH_VALUE = 'AbcCdDeEFHKmoPQrtTuUwxXyYz';

/** Long options with a value. The value of one that is missing here counts as a URL, but loses against a word with a scheme. */
const LONG_WITH_VALUE = new RegExp(
  `^(${[
    'data(-.+)?|json|form(-string)?|header|request(-target)?|url(-query)?|user(-agent)?|cookie(-jar)?|referer|range|upload-file|oauth2-bearer',
    'resolve|connect-to|interface|(abstract-)?unix-socket|local-port|dns-.+|doh-url|(no|pre)?proxy|proxy-(user|header|cacert|cert|key)|socks[45].*',
    'cacert|capath|cert(-type)?|key(-type)?|pass|(tls13-)?ciphers|curves|tls-max|pinnedpubkey|crlfile|aws-sigv4|netrc-file|config|variable',
    'output(-dir)?|dump-header|write-out|stderr|trace(-ascii)?|continue-at|time-cond|etag-.+|alt-svc|hsts|proto(-default|-redir)?',
    'max-.+|.+-timeout(-ms)?|keepalive-time|retry(-delay|-max-time)?|limit-rate|rate|speed-.+',
  ].join('|')})$`,
);

export function parseCurl(command: string): CurlRequest | CurlError {
  const all = words(command.replace(PROMPT, ''));
  if (!all) return 'openQuote';
  const options = readOptions(all.slice(1));
  const values = (name: string) => options.filter(([option]) => option === name).map(([, value]) => value);
  const has = (name: string) => values(name).length > 0;

  const urls = values('url');
  const given = urls.find((url) => url.includes('://')) ?? urls[0];
  if (!given) return 'noUrl';
  const [, scheme = 'http', userinfo, authority = '', target = ''] =
    /^(?:([a-z]+):\/\/)?(?:([^/?#]*)@)?([^/?#]*)([^#]*)/i.exec(given) ?? [];

  const isFile = ([name, value]: Option) =>
    /^(form|form-string|upload-file)$/.test(name) ||
    (/^(data|data-binary|data-ascii|json|header)$/.test(name) && value.startsWith('@')) ||
    (name === 'data-urlencode' && /^[^=]*@/.test(value)) ||
    (name === 'cookie' && !value.includes('='));
  const isData = ([name]: Option) => name === 'json' || name.startsWith('data');
  const inline = options.filter((option) => !isFile(option));
  const parts = inline.filter(isData).map(([name, value]) => (name === 'data-urlencode' ? urlencoded(value) : value));
  const data = parts.join(has('json') ? '' : '&');
  const posts = options.some(isData) && !has('get');
  const isForm = has('form') || has('form-string');

  const query = [has('get') ? data : '', ...values('url-query').map(urlencoded)].filter(Boolean).join('&');
  const path = query ? `${target}${target.includes('?') ? '&' : '?'}${query}` : target;
  const connectsTo = redirected(scheme, authority, values('connect-to'));

  const own = values('header').filter((header) => !header.startsWith('@'));
  const credentials = values('user').at(-1) ?? (userinfo && decoded(userinfo));
  const bearer = values('oauth2-bearer').at(-1);
  const implied = {
    Host: connectsTo !== authority && authority,
    Authorization: bearer
      ? `Bearer ${bearer}`
      : credentials && `Basic ${base64(credentials.includes(':') ? credentials : `${credentials}:`)}`,
    Cookie: values('cookie')
      .filter((cookie) => cookie.includes('='))
      .join('; '),
    'User-Agent': values('user-agent').at(-1),
    Referer: values('referer').at(-1),
    Range: has('range') && `bytes=${values('range').at(-1)}`,
    'Content-Type': has('json') ? 'application/json' : isForm ? 'multipart/form-data' : posts && 'application/x-www-form-urlencoded',
    Accept: has('json') && 'application/json',
    'Accept-Encoding': has('compressed') && 'deflate, gzip, br, zstd',
  };
  const named = new Set(own.map((header) => header.split(/[:;]/)[0]?.trim().toLowerCase()));
  const headers = [
    // `NAME:` removes a header, and `NAME;` sends an empty one.
    ...own.filter((header) => !/^[^:]*:\s*$/.test(header)).map((header) => header.replace(/^([^:]*);$/, '$1:')),
    ...Object.entries(implied).flatMap(([name, value]) => (value && !named.has(name.toLowerCase()) ? [`${name}: ${value}`] : [])),
  ];

  return {
    method:
      values('request').at(-1)?.toUpperCase() ?? (has('head') ? 'HEAD' : has('upload-file') ? 'PUT' : posts || isForm ? 'POST' : 'GET'),
    url: `${scheme}://${connectsTo}${path}`,
    headers,
    body: posts ? data : '',
    skipped: options.filter(isFile).map(([name, value]) => `--${name} ${value}`),
  };
}

type Option = [name: string, value: string];

/** Each option by its long name. A word that is not an option has the name `url`. */
function readOptions(args: string[]): Option[] {
  const options: Option[] = [];
  const rest = args.toReversed();
  for (let word = rest.pop(); word !== undefined; word = rest.pop()) {
    if (word.startsWith('--')) {
      const [, name = '', attached] = /^--([^=]*)(?:=([^]*))?/.exec(word) ?? [];
      options.push([name, attached ?? (LONG_WITH_VALUE.test(name) ? rest.pop() : '') ?? '']);
    } else if (word.startsWith('-')) {
      // In `-sXPOST`, the first letter that takes a value takes the rest of the word.
      for (let at = 1; at < word.length; at++) {
        const letter = word.charAt(at);
        const takesValue = SHORT_WITH_VALUE.includes(letter);
        options.push([SHORT[letter] ?? letter, takesValue ? word.slice(at + 1) || (rest.pop() ?? '') : '']);
        if (takesValue) break;
      }
    } else options.push(['url', word]);
  }
  return options;
}

/**
 * Applies the port of `--connect-to`. Its address, like that of `--resolve`, is often a load balancer that no Gateway lists, and the name selects
 * the Gateway just as well.
 */
function redirected(scheme: string, authority: string, rules: string[]): string {
  const [, host = '', port = scheme.toLowerCase() === 'https' ? '443' : '80'] = /^(.*?)(?::(\d+))?$/.exec(authority) ?? [];
  for (const rule of rules) {
    const match = /^(\[.*?\]|[^:]*):(\d*):(?:\[.*?\]|[^:]*):(\d*)$/.exec(rule);
    if (!match || (match[1] && match[1].toLowerCase() !== host.toLowerCase()) || (match[2] && match[2] !== port)) continue;
    return match[3] && match[3] !== port ? `${host}:${match[3]}` : authority;
  }
  return authority;
}

/** `NAME=CONTENT`, `=CONTENT` or `CONTENT`, as `--data-urlencode` sends it. */
function urlencoded(value: string): string {
  const at = value.indexOf('=');
  return (at > 0 ? value.slice(0, at + 1) : '') + new URLSearchParams({ '': value.slice(at + 1) }).toString().slice(1);
}

const base64 = (text: string) => btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
