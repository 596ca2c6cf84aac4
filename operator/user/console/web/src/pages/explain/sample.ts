// A URL with which the page Explain can begin. [pure]
import type { Listener } from '../../api/types';

const DEFAULT_PORTS: Record<string, number> = { http: 80, https: 443 };

/** A request to one of the listeners for one of the hostnames. It prefers HTTPS, because HTTP often only redirects. */
export function sampleUrl(listeners: Listener[], hostnames: string[] = [], addresses: string[] = []): string | undefined {
  const listener = listeners.find(({ protocol, served }) => served && protocol === 'HTTPS') ?? listeners[0];
  const suffix = listener?.hostname?.replace(/^\*/, '') ?? '';
  const name = hostnames.find((host) => host.endsWith(suffix)) ?? listener?.hostname ?? hostnames[0] ?? addresses[0];
  if (!name) return undefined;
  const host = name.includes(':') ? `[${name}]` : name.replace(/^\*/, 'www');
  const scheme = listener?.protocol.toLowerCase() ?? 'http';
  const port = !listener || listener.publicPort === DEFAULT_PORTS[scheme] ? '' : `:${listener.publicPort}`;
  return `${scheme}://${host}${port}${scheme in DEFAULT_PORTS ? '/' : ''}`;
}
