import { expect, test } from 'vitest';
import type { GatewayDetail, RouteNode } from '../../api/types';
import { BACKENDS_MAX, BOX_HEIGHT, layOut, LISTENERS_MAX } from './layout';

const object = (kind: string, name: string) => ({ kind, namespace: 'a', name });
const names = (prefix: string, length: number) => Array.from({ length }, (_, index) => `${prefix}${index}`);

function route(name: string, listeners: string[], backends: string[], requests = 0): RouteNode {
  const percent = backends.length > 1 ? 100 / backends.length : null;
  return {
    listeners,
    route: {
      object: object('HTTPRoute', name),
      hostnames: [],
      parents: [],
      policies: [],
      backends: backends.map((backend) => ({ object: object('Service', backend), port: 80, percent })),
      health: { state: 'live', messages: [], findings: [], isFailing: false, rollout: null, hold: null },
      paths: [],
      trafficProblems: [],
      rates: { requests, failed: 0, slow: 0 },
    },
  };
}

function gateway(listeners: string[], routes: RouteNode[]): GatewayDetail {
  return {
    gateway: {
      object: object('Gateway', 'web'),
      listeners: listeners.map((name) => ({
        name,
        protocol: 'HTTP',
        port: 80,
        publicPort: 80,
        http3Port: null,
        hostname: null,
        served: true,
        certificates: [],
      })),
      ...{ foreign: false, derived: false },
      ...{ tenant: null, addresses: [], routes: routes.length, failingRoutes: 0, health: null, budget: null, rates: null },
    },
    routes: { items: routes, offset: 0, total: routes.length },
    backends: routes
      .flatMap((node) => node.route.backends)
      .map(({ object, port }) => ({
        object,
        port,
        resolved: object.name !== 'missing',
        readyEndpoints: 1,
        endpoints: 1,
        isFailing: false,
      })),
    ...{ class: null, shards: [], policies: [], history: [], responses: [] },
  };
}

test('one route makes one straight line', () => {
  const { height, incoming, outgoing } = layOut(gateway(['http'], [route('shop', ['http'], ['v1'])]));
  expect(height).toBe(BOX_HEIGHT);
  expect([...incoming, ...outgoing].flatMap(({ fromY, toY }) => [fromY, toY])).toEqual(Array(4).fill(BOX_HEIGHT / 2));
});

test('boxes stay inside the picture and never overlap', () => {
  for (let size = 0; size < 156; size++) {
    const listeners = names('l', 1 + (size % 11));
    const routes = names('r', size % 13).map((name, at) =>
      route(name, [`l${(at * size) % 11}`], names(`s${(at * size) % 5}-`, (at + size) % 7)),
    );
    const layout = layOut(gateway(listeners, routes));
    for (const column of [layout.listeners, layout.routes, layout.backends]) {
      let free = 0;
      for (const { y } of column) {
        expect(y - BOX_HEIGHT / 2).toBeGreaterThan(free - 0.001);
        free = y + BOX_HEIGHT / 2;
      }
      expect(free).toBeLessThan(layout.height + 0.001);
    }
  }
});

test('rates change the widths of lines, but not the order of routes', () => {
  const layout = layOut(
    gateway(['http'], [route('r10', ['http'], ['a'], 90), route('r9', ['http'], ['b'], 1), route('idle', ['http'], [])]),
  );
  expect(layout.routes.map(({ item }) => item.object.name)).toEqual(['idle', 'r9', 'r10']);
  expect(layout.backends.map(({ item }) => item.object.name)).toEqual(['b', 'a']);
  expect(layout.incoming.map(({ weight }) => Math.round(weight))).toEqual([0, 2, 4]);
});

test('a full column keeps what is used or broken, and counts the rest', () => {
  const layout = layOut(gateway(names('l', 64), [route('a', ['l63'], names('s', 16)), route('b', ['l63'], ['s0', 'missing'])]));
  expect([layout.moreListeners, layout.moreBackends]).toEqual([64 - LISTENERS_MAX, 17 - BACKENDS_MAX]);
  expect(layout.incoming).toHaveLength(2);
  expect(layout.outgoing.filter(({ broken }) => broken)).toHaveLength(1);
  expect(layout.outgoing.flatMap(({ percent }) => percent ?? [])).toEqual([50, 50]);
});
