//! The facts of policies, and their entries while objects cannot be read.

use std::sync::Arc;

use api::Kind;
use api_snapshot::policy_facts::{GatewaySecret, Peers};
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey, GatewayEntry, view};

use super::specs::read;
use super::*;
use crate::kept::committed_fact;

const LIMIT: &str = "
apiVersion: shardway.dev/v1alpha1
kind: TrafficPolicy
metadata: {name: limit, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  rateLimits: [{name: all, rate: {count: 1, interval: 1s}}]
";
const KEYS: &str = "
apiVersion: shardway.dev/v1alpha1
kind: SecurityPolicy
metadata: {name: keys, namespace: team}
spec:
  targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]
  apiKey: {secretRef: {name: keys}}
";
const SECRET: &str = "
apiVersion: v1
kind: Secret
metadata: {name: keys, namespace: team}
stringData: {client: key}
";

/// The route is the last one.
fn manifests() -> Vec<String> {
    let mut manifests = Vec::from([CLASS, LIMIT, KEYS, SECRET].map(str::to_owned));
    manifests.extend([
        gateway("web", "127.1.0.1", &[80]),
        service("shop", "10.0.0.1:80"),
        route("shop", "web", "shop"),
    ]);
    manifests
}

impl World {
    fn with_policies() -> Self {
        let mut world = Self::at_level(3, &manifests()[..1]);
        world.planner.set_secret_seed([1; 32]);
        world.change(read(&manifests(), 1));
        world
    }

    fn secret(&self) -> Option<GatewaySecret> {
        match committed_fact(&self.committed, &FactKey::GatewaySecret(key("web")))? {
            Fact::GatewaySecret(secret) => Some(secret),
            other => panic!("{other:?}"),
        }
    }

    fn has_policy_data(&self) -> bool {
        view::facts(self.committed.facts())
            .iter()
            .any(|(key, _)| matches!(key, FactKey::PolicyData(_)))
    }

    /// The ports in the fact of the peers, after these shards have reported these ports.
    fn peers_after(&mut self, reports: &[(u32, u16)]) -> Option<Vec<u16>> {
        let reports = reports.iter().map(|(shard, port)| {
            let peer_address = Some(([127, 0, 0, 1], *port).into());
            (
                ShardId(*shard),
                Arc::new(ShardUsage {
                    peer_address,
                    ..ShardUsage::default()
                }),
            )
        });
        let plan = self
            .planner
            .plan_pool(&self.committed, Duration::ZERO, &reports.collect());
        self.commit(plan);
        match committed_fact(&self.committed, &FactKey::Peers)? {
            Fact::Peers(Peers(peers)) => {
                Some(peers.iter().map(|(_, address)| address.port()).collect())
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_secret_outlasts_its_leader_and_goes_with_the_last_policy_that_needs_it() {
    let mut world = World::with_policies();
    let secret = world.secret().unwrap();
    world.restart_with(read(&manifests(), 1), &Unread::default());
    world.planner.set_secret_seed([2; 32]);
    world.change(read(&[LIMIT.replace("count: 1", "count: 2")], 1));
    assert_eq!(world.secret().unwrap().0, secret.0);

    world.change(vec![Event::Delete(
        Kind::TrafficPolicy.object("team", "limit"),
    )]);
    assert!(world.secret().is_none() && world.has_policy_data());
    world.change(vec![Event::Delete(Kind::Gateway.object("team", "web"))]);
    assert!(!world.has_policy_data());
}

#[test]
fn a_silent_shard_stays_a_peer() {
    let mut world = World::with_policies();
    assert_eq!(
        world.peers_after(&[(0, 7000), (1, 7001)]),
        Some(vec![7000, 7001])
    );
    assert_eq!(world.peers_after(&[(1, 7011)]), Some(vec![7000, 7011]));
    world.change(vec![Event::Delete(
        Kind::TrafficPolicy.object("team", "limit"),
    )]);
    assert_eq!(world.peers_after(&[(0, 7000)]), None);
}

/// The name of the first field of each policy entry for the route.
fn fields_of_route(world: &World) -> Vec<&'static str> {
    let entries = world.committed.gateway(&key("web")).unwrap().tip_entries();
    let fields = entries
        .iter()
        .filter_map(|(_, value)| match decode("entry", value).unwrap() {
            GatewayEntry::Policy(policy) if policy.target.route().is_some() => {
                Some(policy.fields[0].name())
            }
            _ => None,
        });
    let mut fields = Vec::from_iter(fields);
    fields.sort_unstable();
    fields
}

#[test]
fn an_unread_route_keeps_its_policies_and_a_new_one_closes_it() {
    let mut world = World::with_policies();
    let unread = Unread {
        kinds: [(Kind::HttpRoute, None)].into(),
        ..Unread::default()
    };
    world.restart_with(read(manifests().split_last().unwrap().1, 1), &unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
    assert!(world.secret().is_some() && world.has_policy_data());

    let first = "targetRefs: [{group: gateway.networking.k8s.io, kind: Gateway, name: web}, ";
    world.change(read(&[KEYS.replace("targetRefs: [", first)], 1));
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);

    let new = Kind::SecurityPolicy.object("team", "new");
    assert!(world.planner.keeps_because_of(&new));
    world.change(read(
        &[KEYS.replace("name: keys, namespace", "name: new, namespace")],
        1,
    ));
    world.resync(&unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits", "spec"]);
    world.change(vec![Event::Delete(new)]);
    world.resync(&unread);
    assert_eq!(fields_of_route(&world), ["apiKey", "rateLimits"]);
}

#[test]
fn a_policy_that_is_invalid_or_unread_after_a_restart_keeps_its_last_version() {
    let unread = Unread {
        kinds: [(Kind::SecurityPolicy, None)].into(),
        ..Unread::default()
    };
    for (replacement, unread) in [
        (KEYS.replace("apiKey", "apikey"), Unread::default()),
        ("\n".into(), unread),
    ] {
        let mut world = World::with_policies();
        let entries = |world: &World| {
            world
                .committed
                .gateway(&key("web"))
                .unwrap()
                .tip_hash_after(&[])
        };
        let (before, mut manifests) = (entries(&world), manifests());
        manifests[2] = replacement;
        world.restart_with(read(&manifests, 1), &unread);
        assert_eq!(entries(&world), before);
    }
}
