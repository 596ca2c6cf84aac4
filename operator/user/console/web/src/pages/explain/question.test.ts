import { expect, test } from 'vitest';
import type { Listener } from '../../api/types';
import { parseObject } from './names';
import { fromLink, malformedHeader, type Question, toLink } from './question';
import { sampleUrl } from './sample';

const EMPTY: Question = { method: 'GET', url: '', headers: '', body: '', gateway: '', from: '' };

test('a link restores a question without secrets', () => {
  const headers = 'x-canary: true\nHost: a-very-long-name-of-a-host.test';
  const question = { ...EMPTY, method: 'PUT', url: 'https://a.test/b?c=d%20e&f', headers, gateway: 'a/b', from: '::1' };
  expect(fromLink(toLink(question))).toEqual(question);
  expect(toLink(question).has('omitted')).toBe(false);
});

test('a link has no credentials, cookies or body, but names them', () => {
  const headers = [
    'Authorization: s3cret',
    'cookie: a=s3cret',
    'X-Api-Key: s3cret',
    'X-Own: s3cret0123456789',
    'Referer: http://a/?key=s3cret',
  ];
  const url = 'https://ann:s3cret@s3cret@a.test/?page=2&access%5Ftoken=s3cret&k=s3cret0123456789#s3cret';
  const link = toLink({ ...EMPTY, url, headers: headers.join('\n'), body: 's3cret' });
  expect(link.toString()).not.toContain('s3cret');
  expect(link.get('url')).toBe('https://a.test/?page=2');
  expect(link.getAll('omitted').join(' ')).toBe('(user) ?access_token ?k Authorization cookie X-Api-Key X-Own Referer (body)');
});

test('the first malformed header is found', () => {
  expect(malformedHeader({ ...EMPTY, headers: 'a: 1\n\n b:\nno header: x' })).toBe('no header: x');
});

test('objects are read from texts', () => {
  expect(parseObject('HTTPRoute a/b rules[0]')).toEqual({ object: { kind: 'HTTPRoute', namespace: 'a', name: 'b' }, rest: 'rules[0]' });
  expect(parseObject('SecurityPolicy ').object).toEqual({ kind: 'SecurityPolicy', namespace: '', name: '' });
});

test('a sample URL fits its listener', () => {
  const listener = (protocol: string, publicPort: number, hostname: string | null = null): Listener => {
    return { name: protocol, protocol, port: publicPort, publicPort, http3Port: null, hostname, served: true, certificates: [] };
  };
  expect(sampleUrl([listener('HTTP', 80), listener('HTTPS', 10443, '*.b.test')], ['a.test', 'x.b.test'])).toBe('https://x.b.test:10443/');
  expect(sampleUrl([listener('HTTP', 80, '*.b.test')])).toBe('http://www.b.test/');
  expect(sampleUrl([listener('UDP', 53)], [], ['fd00::1'])).toBe('udp://[fd00::1]:53');
  expect(sampleUrl([])).toBeUndefined();
});
