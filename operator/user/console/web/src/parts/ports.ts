import type { Listener } from '../api/types';

/** Each protocol of a listener, with the port to which clients connect. */
export const portLabels = ({ protocol, publicPort, http3Port }: Listener): string[] => [
  `${protocol} ${publicPort}`,
  ...(http3Port ? [`HTTP/3 ${http3Port}`] : []),
];
