//! What is never held back, and what a Rollback or a refusal undoes. `operator/sim` covers the faults.

use api_snapshot::Epoch;
use api_snapshot::stage::Stage;

use super::*;

const STAGED: &str = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: default}, spec: {rollout: Staged}}";
const POLICY: &str = "{apiVersion: shardway.dev/v1alpha1, kind: SecurityPolicy, metadata: {name: vpn, namespace: team},
  spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}], clientIPs: {allow: [10.0.0.0/8]}}}";
const EPOCH: Epoch = Epoch(0xa);

struct Leader(World, u64);

impl Leader {
    /// It serves the route `shop` with the Service `v1`.
    fn new(more: &[&str]) -> Self {
        let mut leader = Self(World::at_level(3, &[]), 0);
        let own = [
            CLASS.into(),
            gateway("web", "127.9.0.1", &[80]),
            shop("v1"),
            service("v1", "10.0.0.1:80"),
            service("v2", "10.0.0.2:80"),
        ];
        own.iter()
            .map(String::as_str)
            .chain(more.iter().copied())
            .for_each(|manifest| leader.apply(manifest));
        leader.0.index += 1;
        leader
            .0
            .committed
            .apply(Revision(leader.0.index), Command::Begin(EPOCH));
        leader
    }

    fn apply(&mut self, manifest: &str) {
        self.receive(events(manifest));
    }

    fn delete(&mut self, manifest: &str) {
        self.receive(
            events(manifest)
                .iter()
                .map(|event| Event::Delete(event.key()))
                .collect(),
        );
    }

    /// Two seconds pass, so a trial begins.
    fn receive(&mut self, events: Vec<Event>) {
        let Self(world, seconds) = self;
        let events = world.planner.admit(&world.committed, events);
        let plan = world.plan(events).plan;
        world.commit(plan);
        for _ in 0..2 {
            *seconds += 1;
            world.planner.check_versions(
                std::time::Duration::from_secs(*seconds),
                Timestamp(0),
                &BTreeMap::new(),
            );
            while let Some(step) = world.planner.next_version_step(&world.committed) {
                world.commit(step.change.plan);
            }
            if Stage::of(world.committed.facts(), &key("web"))
                .is_none_or(|stage| stage.resume_at.is_some())
            {
                world.activate();
            }
        }
    }

    /// The backends of the active rules, and the reasons of the held objects.
    fn state(&self) -> String {
        let entries = api_snapshot::view::gateway_entries(
            self.0.committed.gateway(&key("web")).unwrap().entries(),
        )
        .unwrap();
        let backends = entries
            .iter()
            .flat_map(|(_, entry)| entry.backends())
            .map(|backend| backend.name.as_str());
        Vec::from_iter(backends.chain(self.0.planner.held_objects().map(|(_, reason)| reason)))
            .join(" ")
    }

    /// A Rollback to the current revision.
    fn rollback(&self) -> String {
        format!(
            "{{apiVersion: shardway.dev/v1alpha1, kind: Rollback, metadata: {{name: undo, namespace: team}}, spec: {{revision: {}, epoch: '{EPOCH}', force: false}}}}",
            self.0.index
        )
    }
}

fn shop(backend: &str) -> String {
    route("shop", "web", backend)
}

fn with_authorizer(route: &str) -> String {
    route.replace("rules: [{", "rules: [{filters: [{type: ExternalAuth, externalAuth: {protocol: HTTP, http: {}, backendRef: {name: v2, port: 80}}}], ")
}

#[test]
fn a_new_restriction_ends_a_stage_a_batch_and_a_pin() {
    let member = shop("v2").replace(
        "team}",
        "team, annotations: {shardway.dev/batch: a, shardway.dev/batch-size: '2'}}",
    );
    for (settings, change, held) in [
        (&[STAGED][..], shop("v2"), "v1 Staged"),
        (&[], member, "v1 BatchIncomplete"),
        (&[], shop("v2"), "v1 Pinned"),
    ] {
        let mut leader = Leader::new(settings);
        let rollback = leader.rollback();
        leader.apply(&change);
        if held.ends_with("Pinned") {
            leader.apply(&rollback);
        }
        assert_eq!(leader.state(), held);
        leader.apply(&with_authorizer(&change));
        assert_eq!(leader.state(), "v2 v2", "{held}");
    }
}

#[test]
fn weights_and_the_successor_of_a_deleted_backend_are_not_staged() {
    let mut leader = Leader::new(&[STAGED]);
    leader.apply(&shop("v1, weight: 5"));
    assert_eq!(leader.state(), "v1");
    leader.apply(&shop("v2"));
    leader.delete(&service("v1", "10.0.0.1:80"));
    assert_eq!(leader.state(), "v2");
}

#[test]
fn a_route_returns_without_its_security_policy_only_by_force() {
    let mut leader = Leader::new(&[POLICY]);
    let rollback = leader.rollback();
    leader.delete(&shop("v1"));
    leader.delete(POLICY);
    leader.apply(&rollback);
    let (notice, _) = leader
        .0
        .planner
        .rollback_notice(&api::Kind::Rollback.object("team", "undo"))
        .unwrap();
    assert!(
        notice.message.contains("SecurityPolicy team/vpn for /"),
        "{notice:?}"
    );
    assert_eq!(leader.state(), "");
    leader.apply(&rollback.replace("false", "true"));
    assert_eq!(leader.state(), "v1 Pinned");
    leader.delete(&rollback);
    assert_eq!(leader.state(), "");
}

#[test]
fn a_rollback_undoes_nothing_in_another_namespace() {
    let mut leader = Leader::new(&[]);
    let rollback = leader.rollback().replace("team", "stranger");
    leader.apply(&shop("v2"));
    leader.apply(&rollback.replace(
        "force:",
        "targets: [{kind: Gateway, namespace: team, name: web}], force:",
    ));
    assert_eq!(leader.state(), "v2");
}

#[test]
fn a_refused_route_is_reverted_alone_unless_it_adds_a_restriction() {
    for (change, expected) in [
        (shop("v2"), Some("v1 v2 Reverted")),
        (with_authorizer(&shop("v2")), None),
    ] {
        let mut leader = Leader::new(&[]);
        let plan = leader
            .0
            .plan(events(&format!(
                "{change}---{}",
                route("wiki", "web", "v2")
            )))
            .plan;
        leader.0.commit(plan);
        let step =
            leader
                .0
                .planner
                .revert_refused(&leader.0.committed, &key("web"), &rule("shop"), "no");
        let state = step.map(|step| {
            leader.0.commit(step.change.plan);
            leader.apply(&change);
            leader.state()
        });
        assert_eq!(state.as_deref(), expected);
    }
}

#[test]
fn an_object_stays_pinned_while_any_of_its_rollbacks_exists() {
    let mut leader = Leader::new(&[]);
    let (first, second) = (
        leader.rollback(),
        leader.rollback().replace("undo", "again"),
    );
    for manifest in [&shop("v2"), &first, &second] {
        leader.apply(manifest);
    }
    leader.delete(&second);
    assert_eq!(leader.state(), "v1 Pinned");
    leader.delete(&first);
    assert_eq!(leader.state(), "v2");
}

#[test]
fn only_the_deletion_of_a_route_with_the_same_requests_skips_the_stage() {
    for (matches, expected) in [
        ("", "v2"),
        ("matches: [{path: {value: /wiki}}], ", "Staged"),
    ] {
        let mut leader = Leader::new(&[STAGED]);
        leader.apply(
            &route("wiki", "web", "v2").replace("backendRefs", &format!("{matches}backendRefs")),
        );
        leader.delete(&shop("v1"));
        assert_eq!(leader.state(), expected);
    }
}
