//! Changes routes of a Gateway with 1,000 routes and a policy, for callgrind. `perf/README.md` has the command.
#![allow(clippy::unwrap_used)] // its input is fixed

use std::time::Duration;

use api::Revision;
use api_snapshot::{Command, Epoch, Level, RoutingSnapshot};
use operator_objects::manifest::{Provenance, parse};
use operator_objects::spec::Event;
use operator_objects::{Decoded, Unread, decode};
use operator_placement::{AddressMode, PortRules};
use operator_planner::{Planner, Settings};
use operator_scaling::ShardReports;
use operator_versions::{Clock, Input};

const ROUTES: usize = 1000;
const CHANGES: usize = 300;

const SURROUNDINGS: &str = "
{apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: {name: shardway}, spec: {controllerName: CONTROLLER}}
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {name: web}
spec: {gatewayClassName: shardway, listeners: [{name: http, protocol: HTTP, port: 80}]}
---
{apiVersion: v1, kind: Service, metadata: {name: app}, spec: {ports: [{port: 80}]}}
---
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {name: limit}
spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}], requestBody: {maxSize: 1Mi}}
";

fn main() {
    let mut planner = Planner::new(Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Direct {
            range: "127.1.0.0/24".parse().unwrap(),
            ports: PortRules {
                privileged_below: 0,
            },
        },
        translate: operator_translate::Settings::default(),
    });
    let mut objects = events(&SURROUNDINGS.replace("CONTROLLER", api::controller_name()));
    objects.extend((0..ROUTES).flat_map(|number| route(number, "old")));
    planner.versions_mut().load(objects);
    let mut committed = RoutingSnapshot::default();
    apply(&mut committed, Command::SetLevel(Level::MAX));
    planner.restore(&committed);
    let first = planner.reconcile(&committed, &Unread::default());
    apply(&mut committed, Command::Commit(first.plan.delta));
    apply(&mut committed, Command::Begin(Epoch(1)));
    for number in 0..CHANGES {
        let all = committed.gateways();
        let tips = Vec::from_iter(all.map(|(gateway, chain)| (gateway.clone(), chain.tip())));
        apply(&mut committed, Command::Activate(tips));
        let now = Duration::from_secs(number as u64);
        planner.versions_mut().set_clock(Clock {
            now,
            ..Clock::default()
        });
        let (reports, stopping) = (&ShardReports::new(), Default::default());
        planner.apply(&committed, Input::Reports { reports, stopping });
        // Every second change creates a route.
        let events = route(number + number % 2 * ROUTES, "new");
        direct_change(&mut planner, &mut committed, events);
    }
}

/// The work of a leader from an event to its commit.
#[inline(never)]
fn direct_change(planner: &mut Planner, committed: &mut RoutingSnapshot, events: Vec<Event>) {
    let delta = planner
        .apply(committed, Input::events(events))
        .unwrap()
        .plan
        .delta;
    assert_eq!(delta.gateways.len(), 1);
    apply(committed, Command::Commit(delta));
    assert!(planner.apply(committed, Input::Step).is_none());
}

fn apply(committed: &mut RoutingSnapshot, command: Command) {
    committed.apply(Revision(committed.revision().0 + 1), command);
}

fn route(number: usize, version: &str) -> Vec<Event> {
    let rules = ["a", "b", version].map(|path| {
        format!(
            "{{matches: [{{path: {{value: /{path}}}}}], backendRefs: [{{name: app, port: 80}}]}}"
        )
    });
    events(&format!(
        "{{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {{name: r{number}, labels: {{app: shop}}}},
          spec: {{parentRefs: [{{name: web}}], hostnames: [r{number}.test], rules: [{}]}}}}",
        rules.join(", ")
    ))
}

fn events(text: &str) -> Vec<Event> {
    let documents = parse(text).into_iter().map(Result::unwrap);
    let decoded = documents.map(|document| match decode(&document, &Provenance::default()) {
        Decoded::Object(object) => Event::Apply(object),
        other => panic!("{other:?}"),
    });
    decoded.collect()
}
