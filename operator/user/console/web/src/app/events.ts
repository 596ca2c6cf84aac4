// The server's change events. A browser has only 6 connections for each host, so one page holds the stream and tells the others.

const NAME = 'shardway-events';

export class Events {
  readonly #onchange: () => void;
  /** Set while this page listens. Aborting it gives up the stream, or the place in the queue for it. */
  #listening: AbortController | undefined;
  #source: EventSource | undefined;
  #channel: BroadcastChannel | undefined;

  constructor(onchange: () => void) {
    this.#onchange = onchange;
  }

  /** Call it regularly: a browser reconnects after a broken connection, but not after an error status. */
  listen(): void {
    if (this.#source?.readyState === EventSource.CLOSED) this.#connect();
    if (this.#listening) return;
    const { signal } = (this.#listening = new AbortController());
    // Only HTTPS and localhost have locks. Elsewhere, each page has its own stream.
    if (!navigator.locks) return this.#connect();

    this.#channel = new BroadcastChannel(NAME);
    this.#channel.addEventListener('message', this.#onchange);
    const connect = () => {
      if (!signal.aborted) this.#connect();
    };
    const stopped = new Promise((resolve) => signal.addEventListener('abort', resolve));
    const hold = () => {
      connect();
      return stopped;
    };
    // A browser can refuse locks, for example if the site may store no data.
    navigator.locks.request(NAME, { signal }, hold).catch(connect);
  }

  stop(): void {
    this.#source?.close();
    this.#channel?.close();
    this.#listening?.abort();
    this.#source = this.#channel = this.#listening = undefined;
  }

  #connect(): void {
    const changed = () => {
      this.#channel?.postMessage(null);
      this.#onchange();
    };
    this.#source = new EventSource('/api/v1/events');
    this.#source.addEventListener('change', changed);
    // A change before this moment has no event.
    this.#source.addEventListener('open', changed);
  }
}
