import { afterEach, expect, test, vi } from 'vitest';
import { Events } from './events';

let sources: Source[] = [];
let pages: Events[] = [];

class Source extends EventTarget {
  static CLOSED = 2;
  readyState = 1;

  constructor() {
    super();
    sources.push(this);
  }

  close() {
    this.readyState = Source.CLOSED;
  }
}

const streams = () => sources.filter(({ readyState }) => readyState !== Source.CLOSED);

function queue() {
  let last: Promise<unknown> = Promise.resolve();
  return { request: (_name: string, _options: unknown, hold: () => Promise<unknown>) => (last = last.then(hold)) };
}

/** Returns the listener of each page. */
function openPages(count: number, locks: unknown) {
  vi.stubGlobal('EventSource', Source);
  vi.stubGlobal('navigator', { locks });
  const listeners = Array.from({ length: count }, () => vi.fn());
  pages = listeners.map((listener) => new Events(listener));
  for (const page of pages) page.listen();
  return listeners;
}

afterEach(() => {
  for (const page of pages) page.stop();
  sources = [];
  vi.unstubAllGlobals();
});

test('pages share one stream, and the next one that listens takes it over', async () => {
  const listeners = openPages(3, queue());
  const calls = () => listeners.map(({ mock }) => mock.calls.length);
  await vi.waitFor(() => expect(streams()).toHaveLength(1));
  streams()[0]?.dispatchEvent(new Event('change'));
  await vi.waitFor(() => expect(calls()).toEqual([1, 1, 1]));

  pages[1]?.stop();
  pages[0]?.stop();
  await vi.waitFor(() => expect([sources.length, streams().length]).toEqual([2, 1]));
  streams()[0]?.dispatchEvent(new Event('open'));
  expect(calls()).toEqual([1, 1, 2]);
});

test.each([undefined, { request: () => Promise.reject(new Error('refused')) }])('without locks, each page has a stream', async (locks) => {
  openPages(2, locks);
  await vi.waitFor(() => expect(streams()).toHaveLength(2));
  sources[0]?.close();
  for (const page of pages) page.listen();
  expect([sources.length, streams().length]).toEqual([3, 2]);
});
