//! The planner against a committed snapshot in memory.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeMap;
use std::time::Duration;

use api::{
    GATEWAY_GROUP, GatewayKey, ListenerKey, ObjectKey, PortKey, Revision, RouteKey, ShardId,
    Timestamp,
};
use api_snapshot::{Command, GatewayEntryKey, RoutingSnapshot, decode};
use operator_objects::manifest::{Provenance, parse};
use operator_objects::spec::{Event, Rejected};
use operator_objects::{Decoded, Unread, decode as decode_object};
use operator_placement::{AddressMode, PortRules};
use operator_versions::Input;
use proptest::prelude::*;

use super::*;

mod adoption;
mod deleted_tenants;
mod fallbacks;
mod first_use;
mod former_addresses;
mod guests;
mod host_owners;
mod http3;
mod ingresses;
mod large_changes;
mod owned_names;
mod parts;
mod policies;
mod pools;
mod shard_zones;
mod sharded_fronts;
mod shared_ports;
mod sizes;
mod specs;
mod telemetry;
mod tenants;
mod unread;
mod unused_facts;
mod versions;

const CLASS: &str = "
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata: {name: shardway}
spec: {controllerName: shardway.dev/gateway-controller}
";

fn gateway(name: &str, address: &str, ports: &[u16]) -> String {
    let listeners: Vec<String> = ports
        .iter()
        .map(|port| format!("{{name: p{port}, port: {port}, protocol: HTTP}}"))
        .collect();
    format!(
        "
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: {{name: {name}, namespace: team}}
spec:
  gatewayClassName: shardway
  addresses: [{{value: {address}}}]
  listeners: [{}]
",
        listeners.join(", ")
    )
}

fn route(name: &str, gateway: &str, service: &str) -> String {
    format!(
        "
apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {{name: {name}, namespace: team}}
spec:
  parentRefs: [{{name: {gateway}}}]
  rules: [{{backendRefs: [{{name: {service}, port: 80}}]}}]
"
    )
}

fn service(name: &str, endpoint: &str) -> String {
    format!(
        "
apiVersion: v1
kind: Service
metadata:
  name: {name}
  namespace: team
  annotations: {{shardway.dev/endpoints: \"{endpoint}\"}}
spec: {{ports: [{{port: 80}}]}}
"
    )
}

fn events(manifests: &str) -> Vec<Event> {
    events_of_generation(manifests, None)
}

fn events_of_generation(manifests: &str, given: Option<i64>) -> Vec<Event> {
    let documents = parse(manifests).into_iter().map(Result::unwrap);
    let objects = documents.map(|document| {
        // As the API server does, give each version of an object another generation.
        let text = document.object.to_string();
        let generation = text.bytes().fold(1_u32, |sum, byte| {
            sum.wrapping_mul(31).wrapping_add(u32::from(byte))
        });
        let provenance = Provenance {
            uid: format!("uid-{}", document.name),
            generation: given.unwrap_or(generation.into()),
            created_at: Timestamp(1),
        };
        match decode_object(&document, &provenance) {
            Decoded::Object(object) => Event::Apply(object),
            other => panic!("{other:?}"),
        }
    });
    objects.collect()
}

fn key(name: &str) -> GatewayKey {
    GatewayKey::new("team", name)
}

/// A planner whose plans are committed and activated at once.
struct World {
    planner: Planner,
    committed: RoutingSnapshot,
    index: u64,
}

fn new_planner() -> Planner {
    Planner::new(Settings {
        shards: 2,
        shards_per_gateway: 2,
        address_mode: AddressMode::Direct {
            range: "127.1.0.0/24".parse().unwrap(),
            ports: PortRules {
                privileged_below: 0,
            },
        },
        translate: operator_translate::Settings::default(),
    })
}

impl World {
    fn new(manifests: &str) -> Self {
        let mut world = Self {
            planner: new_planner(),
            committed: RoutingSnapshot::default(),
            index: 0,
        };
        world.change(events(&format!("{CLASS}---{manifests}")));
        world
    }

    fn change(&mut self, events: Vec<Event>) {
        self.change_fairly(events);
        while self.take_turn() {}
    }

    /// Leaves a large change to its turns.
    fn change_fairly(&mut self, events: Vec<Event>) {
        let change = self.plan(events);
        self.commit(change.plan);
        self.activate();
    }

    /// Returns false without a large change.
    fn take_turn(&mut self) -> bool {
        if self.planner.translation().large_changes().len() == 0 {
            return false;
        }
        let change = self
            .planner
            .apply(&self.committed, Input::ContinueLargeChanges)
            .unwrap();
        self.commit(change.plan);
        self.activate();
        true
    }

    fn plan(&mut self, events: Vec<Event>) -> Change {
        let input = Input::events(events);
        self.planner.apply(&self.committed, input).unwrap()
    }

    fn next_step(&mut self) -> Option<Change> {
        self.planner.apply(&self.committed, Input::Step)
    }

    fn commit(&mut self, plan: Plan) {
        if !plan.delta.is_empty() {
            self.index += 1;
            let command = Command::Commit(plan.delta);
            self.committed.apply(Revision(self.index), command);
        }
        self.planner
            .schedule_removal(&self.committed, plan.unreferenced);
    }

    /// Every shard serves the newest revisions; then unused facts go, and others get their addresses and ports.
    fn activate(&mut self) {
        let newest: Vec<(GatewayKey, Revision)> = self
            .committed
            .gateways()
            .map(|(gateway, chain)| (gateway.clone(), chain.tip()))
            .collect();
        self.index += 1;
        let command = Command::Activate(newest.clone());
        self.committed.apply(Revision(self.index), command);
        for (gateway, revision) in newest {
            self.planner.served(&gateway, revision, true);
        }
        while let Some(mut plan) = self.planner.remove_unused_facts(&self.committed) {
            let facts = std::mem::take(&mut plan.unreferenced);
            self.commit(plan);
            self.planner.free_before_removal(facts);
        }
        let placeable = self.planner.take_placeable();
        if !placeable.is_empty() {
            let plan = self.planner.replan(&self.committed, &placeable);
            self.commit(plan);
            self.activate();
        }
    }

    /// Names of the committed entries of a Gateway.
    fn entries(&self, name: &str) -> Vec<GatewayEntryKey> {
        let chain = self.committed.gateway(&key(name));
        let entries = chain.map(|chain| chain.tip_entries()).unwrap_or_default();
        let keys = entries.iter().map(|(key, _)| decode("key", key).unwrap());
        keys.collect()
    }
}

fn listener(name: &str) -> GatewayEntryKey {
    GatewayEntryKey::Listener(name.into())
}

fn rule(route: &str) -> GatewayEntryKey {
    GatewayEntryKey::Rule(RouteKey::http("team", route), 0)
}

#[test]
fn a_change_is_planned_once() {
    let manifests = [
        gateway("web", "127.9.0.1", &[80]),
        route("shop", "web", "app"),
        service("app", "127.0.3.1:9001"),
    ];
    let mut world = World::new(&manifests.join("---"));
    assert_eq!(
        world.entries("web"),
        [GatewayEntryKey::Gateway, listener("p80"), rule("shop")]
    );
    let again = world.plan(events(&manifests.join("---")));
    assert!(again.plan.delta.is_empty(), "{:?}", again.plan);
}

#[test]
fn a_backend_goes_after_the_entries_that_use_it() {
    let manifests = [
        gateway("web", "127.9.0.1", &[80]),
        route("shop", "web", "app"),
        service("app", "127.0.3.1:9001"),
    ];
    let mut world = World::new(&manifests.join("---"));
    let facts = world.committed.facts().len();
    let deleted = Event::Delete(RouteKey::http("team", "shop").object());
    let change = world.plan(vec![deleted]);
    assert_eq!(change.plan.unreferenced.len(), 1);
    world.commit(change.plan);
    // Shards still serve the last revision.
    assert!(
        world
            .planner
            .remove_unused_facts(&world.committed)
            .is_none()
    );
    assert_eq!(world.committed.facts().len(), facts);
    world.activate();
    assert_eq!(world.committed.facts().len(), facts - 1);
}

#[test]
fn a_port_that_a_shard_cannot_bind_is_excluded_and_tried_again() {
    let mut world = World::new(&gateway("web", "127.9.0.1", &[80, 81]));
    let all = [GatewayEntryKey::Gateway, listener("p80"), listener("p81")];
    assert_eq!(world.entries("web"), all);
    let (port, _) = world
        .planner
        .binding_of(&key("web"), &ListenerKey::from("p80"), false)
        .unwrap();
    assert_eq!(port, PortKey::tcp(80));
    let now = Duration::from_secs(100);
    world
        .planner
        .exclude_port(&key("web"), port, "in use".into(), false, now);
    let plan = world.planner.replan(&world.committed, [&key("web")]);
    world.commit(plan);
    assert_eq!(
        world.entries("web"),
        [GatewayEntryKey::Gateway, listener("p81")]
    );
    // A second shard's report about the same port changes nothing.
    let second = world
        .planner
        .binding_of(&key("web"), &ListenerKey::from("p80"), false);
    assert_eq!(second, None);
    assert!(world.planner.ports_to_retry(now).is_empty());
    let due = world.planner.ports_to_retry(now + Duration::from_secs(5));
    assert_eq!(due.len(), 1);
    world.planner.retry_port(&key("web"), port);
    let plan = world.planner.replan(&world.committed, [&key("web")]);
    world.commit(plan);
    assert_eq!(world.entries("web"), all);
}

#[test]
fn an_address_is_given_to_the_gateway_that_waits_for_it() {
    let manifests = [
        gateway("first", "127.9.0.1", &[80]),
        gateway("second", "127.9.0.1", &[80]),
    ];
    let mut world = World::new(&manifests.join("---"));
    assert_eq!(world.entries("second"), [GatewayEntryKey::Gateway]);
    let excluded = world.planner.excluded_ports();
    let (port, error) = excluded.not_placed(&key("second")).next().unwrap();
    assert_eq!(*port, PortKey::tcp(80));
    assert!(error.to_string().contains("team/first"), "{error}");
    let first = ObjectKey::new(GATEWAY_GROUP, "Gateway", "team", "first");
    world.change(vec![Event::Delete(first)]);
    assert_eq!(
        world.entries("second"),
        [GatewayEntryKey::Gateway, listener("p80")]
    );
}

/// A new leader that reads `manifests` and cannot read one object. Checks that it changes nothing.
fn leader_with_unreadable(world: &World, manifests: &str, object: ObjectKey) -> Planner {
    let mut leader = new_planner();
    leader
        .versions_mut()
        .load(events(&format!("{CLASS}---{manifests}")));
    leader.versions_mut().load(vec![Event::Reject(Rejected {
        ingress: None,
        key: object,
        uid: None,
        generation: 2,
        problems: vec![api::Problem::invalid("spec: unknown field")],
        parents: Vec::new(),
        policy: Default::default(),
    })]);
    leader.restore(&world.committed);
    let change = leader.reconcile(&world.committed, &Unread::default());
    assert!(change.plan.delta.is_empty(), "{:?}", change.plan);
    leader
}

#[test]
fn a_new_leader_keeps_the_committed_rules_of_a_route_that_it_cannot_read() {
    let web = gateway("web", "127.9.0.1", &[80]);
    let world = World::new(&[web.clone(), route("shop", "web", "app")].join("---"));
    let before = world.entries("web");
    let shop = RouteKey::http("team", "shop").object();
    let mut leader = leader_with_unreadable(&world, &web, shop.clone());
    assert_eq!(leader.versions().kept().unreadable_objects(), (0, 1));
    let attached = leader
        .versions()
        .kept()
        .unreadable_routes_of(&key("web"))
        .unwrap();
    assert_eq!(Vec::from_iter(attached.values()), [&1]);
    assert_eq!(world.entries("web"), before);

    // Translate does not know the old rule, so its removal needs another comparison with the committed state.
    assert!(leader.versions().kept().keeps_because_of(&shop));
    assert!(
        !leader
            .versions()
            .kept()
            .keeps_because_of(&RouteKey::http("team", "other").object())
    );
    let deletion = Input::events(vec![Event::Delete(shop.clone())]);
    let change = leader.apply(&world.committed, deletion).unwrap();
    assert_eq!(
        change.outcome.follow_up,
        operator_versions::FollowUp::Reconcile
    );
    assert!(change.plan.delta.is_empty(), "{:?}", change.plan);
    let change = leader.reconcile(&world.committed, &Unread::default());
    assert_eq!(change.plan.delta.gateways.len(), 1);
    assert!(!leader.versions().kept().keeps_because_of(&shop));
}

#[test]
fn a_new_leader_keeps_a_gateway_that_it_cannot_read() {
    let world = World::new(&gateway("web", "127.9.0.1", &[80]));
    let mut leader = new_planner();
    leader.versions_mut().load(events(CLASS));
    leader.restore(&world.committed);
    // The API server does not serve the kind Gateway yet.
    let change = leader.reconcile(&world.committed, &Unread::any());
    assert!(change.plan.delta.is_empty(), "{:?}", change.plan);
    assert!(leader.versions().kept().keeps_gateway(&key("web")));
    let class = ObjectKey::new(GATEWAY_GROUP, "GatewayClass", "", "shardway");
    assert!(leader.versions().kept().keeps_because_of(&class));
}

#[test]
fn a_new_leader_keeps_the_listeners_and_routes_of_a_listener_set_that_it_cannot_read() {
    let set = "
apiVersion: gateway.networking.k8s.io/v1
kind: ListenerSet
metadata: {name: more, namespace: team}
spec:
  parentRef: {name: web}
  listeners: [{name: extra, port: 81, protocol: HTTP}]
";
    let others = format!(
        "{}---{}---{}",
        gateway("web", "127.9.0.1", &[80]).replace(
            "  addresses:",
            "  allowedListeners: {namespaces: {from: Same}}\n  addresses:"
        ),
        route("shop", "more", "app").replace("{name: more}", "{name: more, kind: ListenerSet}"),
        service("app", "127.0.3.1:9001"),
    );
    let mut world = World::new(&format!("{others}---{set}"));
    let entries = world.entries("web");
    assert_eq!(entries.len(), 4, "{entries:?}");
    let object = api::Kind::ListenerSet.object("team", "more");
    world.planner = leader_with_unreadable(&world, &others, object.clone());
    // A change of the Gateway does not remove them either.
    let changed = gateway("web", "127.9.0.1", &[80, 82]).replace(
        "  addresses:",
        "  allowedListeners: {namespaces: {from: Same}}\n  addresses:",
    );
    world.change(events(&changed));
    assert_eq!(world.entries("web").len(), 5);
    assert!(world.planner.versions().kept().keeps_because_of(&object));
}

#[test]
fn gateways_of_a_growing_pool_move_step_by_step() {
    let mut world = World::new(&gateway("web", "127.9.0.1", &[80]));
    world.planner.set_main_sizing(api_pool::Sizing::fixed(3, 3));
    let now = Duration::ZERO;
    let (plan, steps) = world.planner.next_moves(&world.committed, now).unwrap();
    assert_eq!(steps[0].placement.joining, [ShardId(2)]);
    world.commit(plan);
    let at = world.committed.revision();
    world.planner.moved(&steps, at);
    assert!(world.planner.next_moves(&world.committed, now).is_none());
    let all = vec![ShardId(0), ShardId(1), ShardId(2)];
    world.planner.serving(&key("web"), at, all.clone());
    let (_, steps) = world.planner.next_moves(&world.committed, now).unwrap();
    assert_eq!(steps[0].placement.shards, all);
}

/// The manifests of the property below: four Gateways that compete for two addresses, routes and Services.
fn manifest(object: usize, variant: usize) -> (ObjectKey, String) {
    let name = format!("o{}", object % 4);
    let other = format!("o{}", variant % 4);
    match object / 4 {
        0 => {
            let ports: &[u16] = [&[80][..], &[80, 81], &[443, 80]][variant % 3];
            let text = gateway(&name, &format!("127.9.0.{}", 1 + variant % 2), ports);
            (
                ObjectKey::new(GATEWAY_GROUP, "Gateway", "team", &name),
                text,
            )
        }
        1 => {
            let text = route(&name, &other, &format!("o{}", variant % 3));
            (RouteKey::http("team", &name).object(), text)
        }
        _ => {
            let text = service(&name, &format!("127.0.3.1:{}", 9000 + variant));
            (ObjectKey::new("", "Service", "team", &name), text)
        }
    }
}

proptest! {
    /// Changes one by one lead to the state that a new leader finds correct.
    #[test]
    fn a_new_leader_has_nothing_to_change(
        steps in proptest::collection::vec((0..12_usize, 0..8_usize, any::<bool>()), 1..40),
    ) {
        let mut world = World::new(&gateway("o0", "127.9.0.1", &[80]));
        let mut objects: BTreeMap<ObjectKey, String> = BTreeMap::new();
        objects.insert(ObjectKey::new(GATEWAY_GROUP, "Gateway", "team", "o0"), gateway("o0", "127.9.0.1", &[80]));
        for (object, variant, is_deleted) in steps {
            let (key, text) = manifest(object, variant);
            if is_deleted {
                objects.remove(&key);
                world.change(vec![Event::Delete(key)]);
            } else {
                world.change(events(&text));
                objects.insert(key, text);
            }
        }
        let mut leader = new_planner();
        leader.versions_mut().load(events(CLASS));
        for text in objects.values() {
            leader.versions_mut().load(events(text));
        }
        leader.restore(&world.committed);
                let plan = leader.reconcile(&world.committed, &Unread::default()).plan;
        prop_assert!(plan.delta.is_empty(), "{:?}", plan.delta);
        prop_assert!(plan.unreferenced.is_empty(), "{:?}", plan.unreferenced);
    }
}
