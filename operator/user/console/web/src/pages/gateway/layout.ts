// Where the picture of a Gateway has its boxes and lines. All lengths are CSS pixels from the top. [pure]
import type { BackendNode, GatewayDetail, Listener, ObjectRef, RouteRow } from '../../api/types';
import { objectKey } from '../../app/links';

export const ROUTES_MAX = 12;
export const LISTENERS_MAX = 8;
export const BACKENDS_MAX = 16;

export const BOX_HEIGHT = 56;
const PITCH = BOX_HEIGHT + 12;
/** The distance between lines that leave one route. Their labels fit if there are at most `LABELS_MAX`. */
const PORT_PITCH = 20;
const LABELS_MAX = 3;

export interface Box<T> {
  key: string;
  /** Its center. */
  y: number;
  item: T;
}

export interface Line {
  from: string;
  to: string;
  fromY: number;
  toY: number;
  /** The width of the stroke; 0 for a line without requests. */
  weight: number;
  broken: boolean;
  /** The share to print on it. */
  percent?: number;
}

export interface Layout {
  height: number;
  listeners: Box<Listener>[];
  routes: Box<RouteRow & { listeners: string[] }>[];
  backends: Box<BackendNode>[];
  /** From listeners to routes. */
  incoming: Line[];
  /** From routes to backends. */
  outgoing: Line[];
  moreListeners: number;
  moreBackends: number;
}

export const backendKey = ({ object, port }: { object: ObjectRef; port: number | null }) => `${objectKey(object)}:${port}`;
const listenerKey = (name: string) => `Listener/${name}`;
const isBroken = (backend: BackendNode) => !backend.resolved || backend.readyEndpoints === 0;
const hasProblem = ({ health }: RouteRow) => health.state === 'failed' || health.state === 'degraded';

export function layOut(detail: GatewayDetail): Layout {
  // The server chooses the busiest routes. In that order, they would swap places with each report.
  const rows = detail.routes.items
    .map(({ route, listeners }) => ({ ...route, listeners }))
    .sort((a, b) => Number(hasProblem(b)) - Number(hasProblem(a)) || a.object.name.localeCompare(b.object.name, 'en', { numeric: true }));
  const used = new Set(rows.flatMap((row) => row.listeners));
  const allListeners = unique(detail.gateway.listeners, ({ name }) => name);
  const allBackends = unique(detail.backends, backendKey);
  const shownListeners = keep(allListeners, LISTENERS_MAX, ({ name, served }) => used.has(name) || !served);
  const shownBackends = keep(allBackends, BACKENDS_MAX, isBroken);

  const slots = Math.max(1, rows.length, shownListeners.length, shownBackends.length);
  const height = slots * PITCH - (PITCH - BOX_HEIGHT);
  const routes = rows.map((item, index) => ({
    key: objectKey(item.object),
    y: ((index + 0.5) * slots * PITCH) / rows.length - (PITCH - BOX_HEIGHT) / 2,
    item,
  }));

  /** The mean height of the routes to which a box has lines. */
  const beside = (isLinked: (route: (typeof rows)[number]) => boolean) => {
    const linked = routes.filter(({ item }) => isLinked(item));
    return linked.length ? linked.reduce((sum, { y }) => sum + y, 0) / linked.length : height;
  };
  const listeners = spread(
    shownListeners.map((item) => ({ key: listenerKey(item.name), y: beside((route) => route.listeners.includes(item.name)), item })),
    height,
  );
  const backends = spread(
    shownBackends.map((item) => {
      const key = backendKey(item);
      return { key, y: beside((route) => route.backends.some((backend) => backendKey(backend) === key)), item };
    }),
    height,
  );

  const busiest = Math.max(0, ...rows.map(({ rates }) => rates.requests));
  const weight = (requests: number) => (requests > 0 ? 1.25 + 2.75 * Math.sqrt(requests / busiest) : 0);

  const incoming = routes.flatMap(({ key, y, item }) =>
    listeners
      .filter((listener) => item.listeners.includes(listener.item.name))
      .map((listener) => ({
        from: listener.key,
        to: key,
        fromY: listener.y,
        toY: y,
        weight: weight(item.rates.requests),
        broken: !listener.item.served,
      })),
  );
  const outgoing = routes.flatMap(({ key, y, item }) => {
    const shares = new Map(item.backends.map((backend) => [backendKey(backend), backend.percent]));
    const targets = backends.filter((backend) => shares.has(backend.key));
    const pitch = Math.min(PORT_PITCH, ((LABELS_MAX - 1) * PORT_PITCH) / Math.max(1, targets.length - 1));
    return targets.map((backend, index) => {
      const share = shares.get(backend.key) ?? undefined;
      return {
        from: key,
        to: backend.key,
        fromY: y + (index - (targets.length - 1) / 2) * pitch,
        toY: backend.y,
        weight: weight((item.rates.requests * (share ?? 100)) / 100),
        broken: isBroken(backend.item),
        percent: targets.length <= LABELS_MAX ? share : undefined,
      };
    });
  });

  const [moreListeners, moreBackends] = [allListeners.length - listeners.length, allBackends.length - backends.length];
  return { height, listeners, routes, backends, incoming, outgoing, moreListeners, moreBackends };
}

/** Moves boxes apart until none overlap, each as little as possible: boxes that collide become a group around the mean of their wishes. */
export function spread<T>(boxes: Box<T>[], height: number): Box<T>[] {
  const sorted = boxes.toSorted((a, b) => a.y - b.y);
  const groups: { sum: number; size: number }[] = [];
  const firstY = ({ sum, size }: { sum: number; size: number }) => {
    const extent = (size - 1) * PITCH;
    return Math.max(BOX_HEIGHT / 2, Math.min(sum / size - extent / 2, height - BOX_HEIGHT / 2 - extent));
  };
  for (const box of sorted) {
    let group = { sum: box.y, size: 1 };
    for (let above = groups.at(-1); above && firstY(above) + above.size * PITCH > firstY(group); above = groups.at(-1)) {
      group = { sum: group.sum + above.sum, size: group.size + above.size };
      groups.pop();
    }
    groups.push(group);
  }
  const places = groups.flatMap((group) => Array.from({ length: group.size }, (_, index) => firstY(group) + index * PITCH));
  return sorted.map((box, index) => ({ ...box, y: places[index] ?? box.y }));
}

/** At most `limit` items in their order, the important ones before all others. */
function keep<T>(items: T[], limit: number, isImportant: (item: T) => boolean): T[] {
  const kept = new Set([...items.filter(isImportant), ...items.filter((item) => !isImportant(item))].slice(0, limit));
  return items.filter((item) => kept.has(item));
}

const unique = <T>(items: T[], key: (item: T) => string) => [...new Map(items.map((item) => [key(item), item])).values()];
