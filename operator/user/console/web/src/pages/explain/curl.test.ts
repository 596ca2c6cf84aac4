import { describe, expect, test } from 'vitest';
import { isCurl, parseCurl } from './curl';
import { words } from './shell';

describe('words', () => {
  test.each([
    [`a  'b c' "d e" f\\ g`, ['a', 'b c', 'd e', 'f g']],
    [`a'b'"c"d '' ""`, ['abcd', '', '']],
    [`'it'\\''s' "\\"\\$x\\n" '\\n' $TOKEN`, ["it's", '"$x\\n', '\\n', '$TOKEN']],
    [String.raw`$'a\n\'\\\u0021\xe4\xb8\xad\101\q'`, ["a\n'\\!中A\\q"]],
    ['a \\\n b\\\nc \\  \r\n d', ['a', 'bc', 'd']],
    ['a#b "#" 😀 # comment', ['a#b', '#', '😀']],
    ['a "|" 2>&1 | jq', ['a', '|']],
    ['a?b=1&c=2 && rm', ['a?b=1&c=2']],
    [`a ' ^" '`, ['a', ' ^" ']],
    ['a ^\n  "b ^c" "\\"d\\""', ['a', 'b ^c', '"d"']],
  ])('%s', (text, expected) => expect(words(text)).toEqual(expected));

  test.each([`a 'b`, `a "b\\"`, `a $'b\\'`, 'a ^"b'])('a quote does not end in %s', (text) => expect(words(text)).toBeUndefined());
});

describe('parseCurl', () => {
  const FORM = 'Content-Type: application/x-www-form-urlencoded';

  test.each([
    ['$ curl shop.test', { method: 'GET', url: 'http://shop.test', headers: [], body: '' }],
    ['curl -sSLXput -HA:1 --url=https://a.test/x#y', { method: 'PUT', url: 'https://a.test/x', headers: ['A:1'] }],
    ['curl -I a.test', { method: 'HEAD' }],
    ['curl a.test -d a=1 --data-urlencode "b=x y&" --data-raw @c', { method: 'POST', body: 'a=1&b=x+y%26&@c', headers: [FORM] }],
    ['curl -G a.test/?a=1 -d b=2 --url-query c=3', { method: 'GET', url: 'http://a.test/?a=1&b=2&c=3', body: '', headers: [] }],
    [
      `curl a.test --json '{}' -H 'accept: */*'`,
      { method: 'POST', body: '{}', headers: ['accept: */*', 'Content-Type: application/json'] },
    ],
    ['curl -u ann:pä a.test -b a=1 -b b=2', { headers: ['Authorization: Basic YW5uOnDDpA==', 'Cookie: a=1; b=2'] }],
    ['curl https://ann:p%40@a.test/@x', { url: 'https://a.test/@x', headers: ['Authorization: Basic YW5uOnBA'] }],
    [`curl a.test -A me -H 'User-Agent:' -H 'Empty;'`, { headers: ['Empty:'] }],
    ['curl --resolve a.test:443:127.0.0.1 -o out -m 5 --max-time 5 a.test', { url: 'http://a.test', headers: [] }],
    [
      'curl --connect-to b.test:443::1 --connect-to :443:[::1]:10443 https://a.test/',
      { url: 'https://a.test:10443/', headers: ['Host: a.test'] },
    ],
    ['curl --new-flag --new-option value https://a.test', { url: 'https://a.test' }],
    ['curl a.test -d @body.json -b jar', { method: 'POST', body: '', skipped: ['--data @body.json', '--cookie jar'] }],
    ['curl a.test -T file', { method: 'PUT', skipped: ['--upload-file file'] }],
  ])('%s', (command, expected) => expect(parseCurl(command)).toMatchObject(expected));

  const COPIED = {
    method: 'POST',
    url: 'https://a.test/api?a=1&b=%20',
    headers: ['content-type: application/json', 'sec-ch-ua: "Chromium";v="140"', 'Cookie: id=1'],
    body: '{"a":"it\'s\\n!"}\nend',
    skipped: [],
  };

  test('Chrome for bash', () => {
    const command = String.raw`curl 'https://a.test/api?a=1&b=%20' \
      -H 'content-type: application/json' \
      -b 'id=1' \
      -H 'sec-ch-ua: "Chromium";v="140"' \
      --data-raw $'{"a":"it\'s\\n\u0021"}\nend'`;
    expect(parseCurl(command)).toEqual(COPIED);
  });

  test('Chrome for cmd', () => {
    const command = String.raw`curl ^"https://a.test/api?a=1^&b=^%^20^" ^
      -H ^"content-type: application/json^" ^
      -b ^"id=1^" ^
      -H ^"sec-ch-ua: ^\^"Chromium^\^";v=^\^"140^\^"^" ^
      --data-raw ^"^{^\^"a^\^":^\^"it's^\^\n^!^\^"^}^`;
    expect(parseCurl(`${command}\n\nend^"`.replaceAll('\n', '\r\n'))).toEqual(COPIED);
  });

  test('mistakes', () => {
    expect(parseCurl('curl -s -H')).toBe('noUrl');
    expect(parseCurl(`curl 'a.test`)).toBe('openQuote');
    expect(['curl.exe a', ' curl\ta', 'curl.test/a', 'http://curl a'].map(isCurl)).toEqual([true, true, false, false]);
  });
});
