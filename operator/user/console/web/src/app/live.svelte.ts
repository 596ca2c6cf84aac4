// Data that follows the server: it loads again after each change, and every 5 s for the rates.
import { untrack } from 'svelte';
import { ApiError } from '../api/client';
import { Events } from './events';
import { session } from './session.svelte';

/** Shards report their counts at this interval. */
const POLL_MS = 5000;
/** In a large cluster, changes never pause. This bounds the requests that they cause. */
const CHANGE_PAUSE_MS = 500;

const subscribers = new Set<() => void>();
const refreshAll = () => subscribers.forEach((refresh) => refresh());

export const connection = $state({
  /** Why the page shows old data. */
  error: undefined as ApiError | undefined,
  /** Advances with each poll, for texts such as "2 minutes ago". */
  nowMs: Date.now(),
});

export class Live<T> {
  data = $state.raw<T>();
  /** Set only if there is no data to show. */
  error = $state.raw<ApiError>();
  /** Whether `data` still belongs to earlier arguments. */
  stale = $state(false);
  #load: () => Promise<T>;
  #newest = 0;
  #running = false;
  #again = false;

  constructor(load: () => Promise<T>) {
    this.#load = load;
    $effect(() => {
      const response = load();
      untrack(() => {
        this.stale = true;
        void this.#receive(response);
      });
    });
    $effect(() => {
      subscribers.add(this.refresh);
      return () => {
        subscribers.delete(this.refresh);
        this.#newest++;
      };
    });
  }

  /** Waits for a running request, so that a slow server does not get more and more of them. */
  refresh = (): void => {
    if (this.#running) this.#again = true;
    else void this.#receive(untrack(this.#load));
  };

  async #receive(response: Promise<T>): Promise<void> {
    const number = ++this.#newest;
    this.#running = true;
    this.#again = false;
    const result = await response.then((data) => ({ data }), ApiError.from);
    if (number !== this.#newest) return;
    if (result instanceof ApiError) this.#fail(result);
    else [this.data, this.error, this.stale, connection.error] = [result.data, undefined, false, undefined];
    this.#running = false;
    if (this.#again) this.refresh();
  }

  #fail(error: ApiError): void {
    if (error.code === 'unauthenticated') return;
    const passes = error.code === 'unreachable' || error.code === 'unavailable';
    if (passes && this.data !== undefined) connection.error = error;
    else [this.data, this.error] = [undefined, error];
  }
}

/** Call it while a component initializes. `load` also runs when the state that it reads before its first `await` changes. */
export const live = <T>(load: () => Promise<T>) => new Live(load);

/** Follows the server until the returned function is called. A hidden tab does not, and leaves the stream to a visible one. */
export function follow(): () => void {
  const events = new Events(changed);
  let pause: ReturnType<typeof setTimeout> | undefined;
  let missed = false;

  function changed() {
    missed = pause !== undefined;
    if (missed) return;
    void session.refresh();
    refreshAll();
    pause = setTimeout(() => {
      pause = undefined;
      if (missed) changed();
    }, CHANGE_PAUSE_MS);
  }

  function poll() {
    if (document.hidden) return events.stop();
    events.listen();
    connection.nowMs = Date.now();
    if (session.current?.discovering) void session.refresh();
    refreshAll();
  }

  function visibilityChanged() {
    // No event tells a tab what it has missed while another one held the stream.
    if (!document.hidden) void session.refresh();
    poll();
  }

  if (!document.hidden) events.listen();
  const timer = setInterval(poll, POLL_MS);
  document.addEventListener('visibilitychange', visibilityChanged);
  return () => {
    events.stop();
    clearInterval(timer);
    clearTimeout(pause);
    document.removeEventListener('visibilitychange', visibilityChanged);
  };
}
