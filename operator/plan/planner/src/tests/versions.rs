//! What is never held back, and what a Rollback or a refusal undoes. `perf/tests/sim` covers the faults.

use api_snapshot::Epoch;
use api_snapshot::stage::{Observation, Outcomes, Stage, Traffic};
use operator_versions::Clock;

use super::*;

mod answers;
mod guest_policies;
mod records;
mod rehearsals;
mod weights;

const STAGED: &str = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: default}, spec: {rollout: Staged}}";
const POLICY: &str = "{apiVersion: shardway.dev/v1alpha1, kind: SecurityPolicy, metadata: {name: vpn, namespace: team},
  spec: {targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}], clientIPs: {allow: [10.0.0.0/8]}}}";
const EPOCH: Epoch = Epoch(0xa);

/// With the time in seconds, the reports of the shards, and the shards that stop.
struct Leader(World, u64, operator_scaling::ShardReports, Vec<ShardId>);

impl Leader {
    /// It serves the route `shop` with the Service `v1`.
    fn new(more: &[&str]) -> Self {
        Self::at_level(3, more)
    }

    fn at_level(level: u32, more: &[&str]) -> Self {
        let mut leader = Self(World::at_level(level, &[]), 0, BTreeMap::new(), Vec::new());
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
        self.receive(events_of_generation(
            manifest,
            Some(self.1.cast_signed() + 1),
        ));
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
        let Self(world, seconds, reports, stopping) = self;

        let plan = world.plan(events).plan;
        world.commit(plan);
        for _ in 0..2 {
            *seconds += 1;
            world.planner.versions_mut().set_clock(Clock {
                now: Duration::from_secs(*seconds),
                ..Clock::default()
            });
            let stopping = stopping.iter().copied().collect();
            world
                .planner
                .apply(&world.committed, Input::Reports { reports, stopping });
            while let Some(step) = world.next_step() {
                world.commit(step.plan);
            }
            if Stage::of(world.committed.facts(), &key("web"))
                .is_none_or(|stage| stage.resume_at.is_some())
            {
                world.activate();
            }
        }
    }

    /// The shards report that the stage has run for four seconds, in which the canary has failed these of 10 requests.
    fn observe(&mut self, failed: u64) {
        self.observe_after(4, 10, failed);
    }

    fn observe_after(&mut self, seconds: u64, total: u64, failed: u64) {
        let of_canary = Outcomes {
            total,
            failed,
            ..Outcomes::default()
        };
        self.observe_outcomes(seconds, of_canary);
    }

    /// The other shards have as many requests, which all succeed.
    fn observe_outcomes(&mut self, seconds: u64, of_canary: Outcomes) {
        let Some(stage) = Stage::of(self.0.committed.facts(), &key("web")) else {
            return;
        };
        for shard in self.0.planner.allocator().shards(&key("web")).unwrap() {
            let during = if *shard == stage.canary {
                of_canary
            } else {
                Outcomes {
                    total: of_canary.total,
                    ..Outcomes::default()
                }
            };
            let all = Traffic {
                during,
                ..Traffic::default()
            };
            let route = api::RouteKey::of(&api::Kind::HttpRoute.object("team", "shop")).unwrap();
            let observation = Observation {
                gateway: key("web"),
                after: stage.after,
                serving: Revision(self.0.index),
                seconds,
                all,
                routes: vec![(route, all)],
            };
            std::sync::Arc::make_mut(self.2.entry(*shard).or_default()).stages = vec![observation];
        }
        self.receive(Vec::new());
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
        Vec::from_iter(
            backends.chain(
                self.0
                    .planner
                    .versions()
                    .holds()
                    .held_objects()
                    .map(|(_, reason)| reason.as_str()),
            ),
        )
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
fn the_end_of_a_pin_is_recorded_for_the_next_leader() {
    let mut leader = Leader::at_level(5, &[]);
    let rollback = leader.rollback();
    leader.apply(&shop("v2"));
    leader.apply(&rollback);
    let undo = api::Kind::Rollback.object("team", "undo");
    assert_eq!(leader.0.planner.versions().holds().ended_pin(&undo), None);
    leader.apply(&with_authorizer(&shop("v2")));
    let cause =
        "with the earlier version, requests would lose a restriction (the filter ExternalAuth)";
    assert_eq!(
        leader
            .0
            .planner
            .versions()
            .holds()
            .end_of_hold(&api::Kind::HttpRoute.object("team", "shop")),
        Some(&*format!("Rollback undo no longer pins it: {cause}"))
    );
    leader.0.resync(&Unread::default());
    let ended = leader
        .0
        .planner
        .versions()
        .holds()
        .ended_pin(&undo)
        .unwrap();
    assert!(
        ended.starts_with(&format!(
            "the pin of HTTPRoute team/shop has ended: {cause}"
        )),
        "{ended}"
    );
    leader.delete(&rollback);
    assert_eq!(leader.0.planner.versions().holds().ended_pin(&undo), None);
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
        .versions()
        .holds()
        .rollback_notice(&api::Kind::Rollback.object("team", "undo"))
        .unwrap();
    assert!(
        notice
            .message
            .contains("SecurityPolicy team/vpn: clientIPs for /"),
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
        let step = leader.0.planner.apply(
            &leader.0.committed,
            Input::Refused {
                gateway: &key("web"),
                entry: &rule("shop"),
                cause: "no",
            },
        );
        let state = step.map(|step| {
            leader.0.commit(step.plan);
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
fn only_a_route_that_gets_requests_of_a_deleted_one_skips_the_stage() {
    let with_path = |route: String, path| {
        route.replace(
            "backendRefs",
            &format!("matches: [{{path: {{value: {path}}}}}], backendRefs"),
        )
    };
    for (path, expected) in [
        ("/shop", "v2"),
        ("/", "v2"),
        ("/shop/cart", "v2"),
        ("/wiki", "Staged"),
    ] {
        for is_deleted_first in [false, true] {
            let mut leader = Leader::new(&[&with_path(shop("v1"), "/shop"), STAGED]);
            let successor = with_path(route("wiki", "web", "v2"), path);
            if is_deleted_first {
                leader.delete(&shop("v1"));
            }
            leader.apply(&successor);
            leader.delete(&shop("v1"));
            assert_eq!(leader.state(), expected, "{path} {is_deleted_first}");
        }
    }
}

#[test]
fn a_reconciliation_does_not_hide_the_first_half_of_a_move() {
    let mut leader = Leader::new(&[&at("shop", "/shop", "v1"), STAGED]);
    leader.delete(&shop("v1"));
    leader.0.reconcile(&Unread::default());
    leader.apply(&at("cart", "/shop", "v2"));
    assert_eq!(leader.state(), "v2");
}

#[test]
fn a_request_that_a_pin_diverts_releases_no_other_route() {
    let redirect = |seconds| {
        let filter = format!(
            "filters: [{{type: RequestRedirect, requestRedirect: {{hostname: a.test}}}}], timeouts: {{request: {seconds}s}}"
        );
        route("all", "web", "v1").replace("backendRefs: [{name: v1, port: 80}]", &filter)
    };
    let mut leader = Leader::new(&[
        &at("shop", "/shop", "v1"),
        &at("wiki", "/wiki", "v1"),
        &redirect(1),
    ]);
    let targets = "targets: [{kind: HTTPRoute, name: shop}], force:";
    let rollback = leader.rollback().replace("force:", targets);
    leader.apply(&at("shop", "/wiki", "v1"));
    leader.apply(STAGED);
    leader.delete(&at("wiki", "/wiki", "v1"));
    leader.apply(&rollback.replace("false", "true"));
    leader.apply(&redirect(2));
    assert_eq!(leader.state(), "v1 Staged Pinned");
}

fn at(name: &str, path: &str, backend: &str) -> String {
    let matches = format!("matches: [{{path: {{value: {path}}}}}], backendRefs");
    route(name, "web", backend).replace("backendRefs", &matches)
}

#[test]
fn the_rollback_of_another_route_does_not_hide_the_first_half_of_a_move() {
    let mut leader = Leader::new(&[&at("shop", "/shop", "v1"), &at("wiki", "/wiki", "v1")]);
    let targets = "targets: [{kind: HTTPRoute, name: wiki}], force:";
    let rollback = leader.rollback().replace("force:", targets);
    leader.apply(&at("wiki", "/wiki", "v2"));
    leader.apply(STAGED);
    leader.delete(&shop("v1"));
    leader.apply(&rollback);
    leader.apply(&at("cart", "/shop", "v2"));
    assert_eq!(leader.state(), "v2 v1 Pinned");
}

#[test]
fn a_new_leader_tries_a_running_stage_again_on_its_canary_and_keeps_a_reverted_one() {
    let mut leader = Leader::new(&[STAGED]);
    let stage = |leader: &Leader| Stage::of(leader.0.committed.facts(), &key("web")).unwrap();
    leader.apply(&shop("v2"));
    let first = stage(&leader);
    leader.0.resync(&Unread::default());
    leader.receive(Vec::new());
    leader.receive(Vec::new());
    let second = stage(&leader);
    assert_eq!((second.canary, second.resume_at), (first.canary, None));
    assert!(second.after > first.after);
    assert_eq!(leader.state(), "v1 Staged");
    leader.observe(10);
    leader.0.resync(&Unread::default());
    leader.receive(Vec::new());
    assert_eq!(leader.state(), "v1 Reverted");
}

#[test]
fn events_before_the_first_reconciliation_do_not_pass_a_pin() {
    let mut leader = Leader::new(&[]);
    let rollback = leader.rollback();
    leader.apply(&shop("v2"));
    leader.apply(&rollback);
    leader.0.planner.stop_leading();
    let change = leader.0.plan(events(&shop("v2, weight: 2")));
    assert_eq!(change.plan.delta.gateways, []);
    assert_eq!(
        change.outcome.follow_up,
        operator_versions::FollowUp::Reconcile
    );
    leader.0.resync(&Unread::default());
    assert_eq!(leader.state(), "v1 Pinned");
}

#[test]
fn the_failures_of_interrupted_stages_add_up() {
    let mut leader = Leader::new(&[&at("wiki", "/wiki", "v1"), STAGED]);
    leader.apply(&shop("v2"));
    for weight in 2..5 {
        assert_eq!(leader.state(), "v1 v1 Staged");
        leader.observe_after(2, 4, 4);
        leader.apply(&at("wiki", "/wiki", &format!("v1, weight: {weight}")));
        leader.receive(Vec::new());
    }
    assert_eq!(leader.state(), "v1 v1 Reverted");
}

fn in_batch(manifest: &str) -> String {
    manifest.replace(
        "team}",
        "team, annotations: {shardway.dev/batch: a, shardway.dev/batch-size: '2'}}",
    )
}

fn with_bad_expression(route: &str) -> String {
    route.replace(
        "backendRefs",
        "matches: [{path: {type: RegularExpression, value: '('}}], backendRefs",
    )
}

#[test]
fn a_batch_waits_until_the_mistake_of_a_member_is_corrected_or_accepted() {
    let wiki = |backend| in_batch(&route("wiki", "web", backend));
    for (member, correction, expected) in [
        (wiki("v3"), service("v3", "10.0.0.3:80"), "v2 v3"),
        (with_bad_expression(&wiki("v2")), wiki("v2"), "v2 v2"),
        (
            wiki("v3"),
            wiki("v3").replace(
                "annotations: {",
                "annotations: {shardway.dev/rollout: direct, ",
            ),
            "v2",
        ),
    ] {
        let mut leader = Leader::new(&[]);
        let before = leader.0.committed.root_hash();
        leader.apply(&in_batch(&shop("v2")));
        leader.apply(&member);
        assert_eq!(leader.state(), "v1 BatchIncomplete BatchIncomplete");
        assert_eq!(leader.0.committed.root_hash(), before);
        let (_, notice) = leader
            .0
            .planner
            .versions()
            .holds()
            .notice(&api::Kind::HttpRoute.object("team", "shop"))
            .unwrap();
        assert!(notice.message.contains("team/wiki: "), "{notice:?}");
        leader.apply(&correction);
        assert_eq!(leader.state(), expected);
    }
}

#[test]
fn an_old_mistake_neither_holds_a_batch_nor_hides_a_new_one() {
    let wiki = |sections: &[&str], rules: &[&str]| {
        let parents = Vec::from_iter(
            sections
                .iter()
                .map(|name| format!("{{name: web, sectionName: {name}}}")),
        );
        route("wiki", "web", "v1")
            .replace("{name: web}", &parents.join(", "))
            .replace("rules: [", &format!("rules: [{}, ", rules.join(", ")))
    };
    let good = "{matches: [{path: {value: /new}}]}";
    let expression = "{matches: [{path: {type: RegularExpression, value: '/a('}}]}";
    let port = "{backendRefs: [{name: v1, port: 81}]}";
    let (other_expression, other_port) = (expression.replace("/a", "/b"), port.replace("81", "82"));
    let sections = ["p80", "typo"];
    for (member, is_held) in [
        (wiki(&sections, &[good, port, expression]), false),
        (wiki(&["p80"], &[port]), false),
        (
            wiki(&sections, &[expression, port, &other_expression]),
            true,
        ),
        (wiki(&sections, &[expression, &other_port]), true),
        (wiki(&sections, &[expression, port, port]), true),
        (wiki(&["p81", "typo"], &[expression, port]), true),
    ] {
        let mut leader = Leader::new(&[&wiki(&sections, &[expression, port])]);
        leader.apply(&in_batch(&shop("v2")));
        leader.apply(&in_batch(&member));
        assert_eq!(
            leader.state().contains("BatchIncomplete"),
            is_held,
            "{member}"
        );
    }
}

#[test]
fn the_last_valid_version_survives_a_repair_that_is_reverted() {
    let root = "matches: [{path: {type: PathPrefix, value: /}}, ";
    let mut leader =
        Leader::new(&[&shop("v1").replace("backendRefs", &format!("{root}], backendRefs"))]);
    leader.apply(&with_bad_expression(&shop("v2")).replace("matches: [", root));
    assert_eq!(leader.state(), "v1");
    leader.apply(STAGED);
    leader.apply(&shop("v2"));
    leader.observe(10);
    assert_eq!(leader.state(), "v1 Reverted");
}

#[test]
fn a_route_of_flagger_has_no_stage_and_is_rolled_back_only_by_name() {
    let mut leader = Leader::new(&[STAGED]);
    let rollback = leader.rollback();
    leader.apply(&shop("v2").replace("team}", "team, ownerReferences: [{apiVersion: flagger.app/v1beta1, kind: Canary, name: shop, uid: a}]}"));
    leader.apply(&rollback);
    assert_eq!(leader.state(), "v2");
    leader.apply(&rollback.replace("force:", "targets: [{kind: HTTPRoute, name: shop}], force:"));
    assert_eq!(leader.state(), "v1 Pinned");
}

#[test]
fn the_rollback_of_a_gateway_has_the_routes_of_its_listener_sets() {
    let web = gateway("web", "127.9.0.1", &[80]).replace(
        "spec:",
        "spec:\n  allowedListeners: {namespaces: {from: Same}}",
    );
    let set = "{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: more, namespace: team},
      spec: {parentRef: {name: web}, listeners: [{name: p81, port: 81, protocol: HTTP}]}}";
    let wiki = |backend| route("wiki", "more, kind: ListenerSet", backend);
    for (target, expected) in [("web", "v1 v1 Pinned"), ("more", "v1 v2")] {
        let mut leader = Leader::new(&[&web, set, &wiki("v1")]);
        let targets = format!("targets: [{{kind: Gateway, name: {target}}}], force:");
        let rollback = leader.rollback().replace("force:", &targets);
        leader.apply(&wiki("v2"));
        leader.apply(&rollback);
        assert_eq!(leader.state(), expected);
    }
}

#[test]
fn the_preview_of_a_rollback_has_a_staged_object() {
    let mut leader = Leader::new(&[STAGED]);
    leader.apply(&service("v3", "10.0.0.3:80"));
    leader.apply(&shop("v2"));
    let World {
        planner, committed, ..
    } = &leader.0;
    let preview = planner
        .versions()
        .select_rollback(committed, committed.revision(), |_| true, &[])
        .unwrap();
    assert_eq!(
        preview.notes,
        ["HTTPRoute team/shop leaves its stage or its batch"]
    );
    assert_eq!(preview.earlier.len(), 1);
}

#[test]
fn interrupted_stages_add_up_unless_they_have_errors() {
    for (failed, expected) in [(0, "v2 v1"), (2, "v1 v1 Staged")] {
        let mut leader = Leader::new(&[STAGED, &route("wiki", "web", "v1")]);
        leader.apply(&shop("v2"));
        for weight in 2..6 {
            assert_eq!(leader.state(), "v1 v1 Staged");
            leader.observe(failed);
            leader.apply(&route("wiki", "web", &format!("v1, weight: {weight}")));
        }
        assert_eq!(leader.state(), expected);
    }
}

#[test]
fn a_stage_holds_a_route_until_its_missing_service_exists() {
    let mut leader = Leader::new(&[STAGED]);
    leader.apply(&shop("v3"));
    assert_eq!(Stage::of(leader.0.committed.facts(), &key("web")), None);
    assert!(leader.state().starts_with("v1 "), "{}", leader.state());
    leader.apply(&service("v3", "10.0.0.3:80"));
    leader.receive(Vec::new());
    assert!(Stage::of(leader.0.committed.facts(), &key("web")).is_some());
}

#[test]
fn a_stage_does_not_hold_a_route_that_has_no_backend_anyway() {
    let mut leader = Leader::new(&[&shop("v3"), STAGED]);
    leader.apply(&shop("v4"));
    assert!(
        !leader
            .0
            .planner
            .versions()
            .holds()
            .notice(&api::Kind::HttpRoute.object("team", "shop"))
            .is_some_and(|(_, notice)| notice.is_problem)
    );
}

#[test]
fn a_stage_begins_again_on_another_shard_if_its_canary_stops_as_planned() {
    let mut leader = Leader::new(&[STAGED]);
    let canary = |leader: &Leader| {
        Stage::of(leader.0.committed.facts(), &key("web"))
            .unwrap()
            .canary
    };
    leader.apply(&shop("v2"));
    leader.observe(0);
    let first = canary(&leader);
    leader.3.push(first);
    leader.2.remove(&first);
    leader.receive(Vec::new());
    leader.receive(Vec::new());
    assert_eq!(leader.state(), "v1 Staged");
    assert_ne!(canary(&leader), first);
    leader.observe_after(15, 100, 0);
    leader.receive(Vec::new());
    assert_eq!(leader.state(), "v2");
}

#[test]
fn a_stage_takes_longer_if_most_of_its_few_requests_fail() {
    for (failed, after_15_seconds) in [(0, "v2"), (3, "v1 Staged")] {
        let mut leader = Leader::new(&[STAGED]);
        leader.apply(&shop("v2"));
        leader.observe_after(15, 3, failed);
        leader.receive(Vec::new());
        assert_eq!(leader.state(), after_15_seconds);
        leader.observe_after(59, 59, 59 * failed / 3);
        assert_eq!(
            leader.state(),
            if failed == 0 { "v2" } else { "v1 Reverted" }
        );
    }
}

#[test]
fn a_stage_waits_for_a_backend_that_starts_and_reverts_one_that_never_does() {
    let waiting = |total, deferred| Outcomes {
        total,
        deferred,
        ..Outcomes::default()
    };
    for (seconds, deferred, expected) in [(30, 200, "v2"), (60, 300, "v1 Reverted")] {
        let mut leader = Leader::new(&[STAGED]);
        leader.apply(&shop("v2"));
        leader.observe_outcomes(20, waiting(200, 200));
        leader.receive(Vec::new());
        assert_eq!(leader.state(), "v1 Staged");
        leader.observe_outcomes(seconds, waiting(300, deferred));
        leader.receive(Vec::new());
        assert_eq!(leader.state(), expected);
    }
}

#[test]
fn a_forced_pin_of_0_2_stays_until_it_would_lose_a_further_restriction() {
    use api_snapshot::hold::{Pin, digest};
    use api_snapshot::{Fact, FactKey, Op};

    let mut leader = Leader::new(&[]);
    let rollback = leader.rollback().replace("false", "true");
    leader.apply(&with_authorizer(&shop("v2")));
    leader.apply(&rollback);
    let (fact, sentence) = (
        FactKey::Pin(api::Kind::HttpRoute.object("team", "shop")),
        digest("the filter ExternalAuth"),
    );
    let mut plan = Plan::default();
    plan.delta.facts.ops.push(Op::put(
        &fact,
        &Fact::Pin(
            Pin::Rollback {
                name: "undo".into(),
                accepted: vec![sentence],
                is_revived: false,
            },
            None,
        ),
    ));
    leader.0.commit(plan);
    for _ in 0..2 {
        leader.0.resync(&Unread::default());
        assert_eq!(leader.state(), "v1 Pinned");
    }
    let stored = committed_fact(&leader.0.committed, &fact);
    assert!(
        matches!(&stored, Some(Fact::Pin(Pin::Rollback { accepted, .. }, _)) if accepted.contains(&sentence)),
        "{stored:?}"
    );
    leader.apply(&with_authorizer(&shop("v2")).replace(
        "filters: [",
        "filters: [{type: CORS, cors: {allowOrigins: ['https://a.test']}}, ",
    ));
    assert_eq!(leader.state(), "v2 v2");
}

#[test]
fn a_batch_is_judged_by_all_its_mistakes() {
    let with_backends = |backends: &[&str]| {
        let rules = Vec::from_iter(backends.iter().enumerate().map(|(at, backend)| {
            format!("{{matches: [{{path: {{value: /{at}}}}}], backendRefs: [{{name: {backend}}}]}}")
        }));
        shop("v1").replace("{backendRefs: [{name: v1, port: 80}]}", &rules.join(", "))
    };
    let (gone, good) = ("gone, port: 80", "v1, port: 80");
    for (old, new, is_held) in [
        (
            vec![gone, gone, gone, gone, gone, gone, good],
            vec![gone, gone, gone, gone, gone, good, "v1, port: 81"],
            true,
        ),
        (
            vec![gone; 7],
            vec![gone, gone, gone, gone, gone, gone, good],
            false,
        ),
    ] {
        let mut leader = Leader::new(&[&with_backends(&old)]);
        leader.apply(&with_backends(&new).replace(
            "metadata: {",
            "metadata: {annotations: {shardway.dev/batch: b, shardway.dev/batch-size: '1'}, ",
        ));
        assert_eq!(
            leader.state().ends_with("BatchIncomplete"),
            is_held,
            "{new:?}"
        );
    }
}

#[test]
fn a_revived_route_that_is_replaced_keeps_its_pin_and_its_live_version() {
    let mut leader = Leader::new(&[]);
    let rollback = leader.rollback();
    leader.delete(&shop("v1"));
    leader.apply(&rollback);
    leader.apply(&shop("v2"));
    let deletion = Event::Delete(api::Kind::HttpRoute.object("team", "shop"));
    leader.receive([vec![deletion], events(&shop("v2"))].concat());
    assert_eq!(leader.state(), "v1 Pinned");
    leader.delete(&rollback);
    assert_eq!(leader.state(), "v2");
}

#[test]
fn a_route_of_a_listener_set_waits_for_the_stage_of_another_tenant() {
    let web = gateway("web", "127.9.0.1", &[80]).replace(
        "spec:",
        "spec:\n  allowedListeners: {namespaces: {from: All}}",
    );
    let set = "{apiVersion: gateway.networking.k8s.io/v1, kind: ListenerSet, metadata: {name: more, namespace: other},
      spec: {parentRef: {name: web, namespace: team}, listeners: [{name: p81, port: 81, protocol: HTTP}]}}";
    let mut leader = Leader::new(&[&web, set, STAGED]);
    let of_other = |manifest: String| manifest.replace("namespace: team", "namespace: other");
    leader.apply(&of_other(service("v1", "10.0.0.3:80")));
    leader.apply(&shop("v2"));
    let stage = |leader: &Leader| Stage::of(leader.0.committed.facts(), &key("web"));
    let first = stage(&leader).unwrap();
    leader.apply(&of_other(route("wiki", "more, kind: ListenerSet", "v1")));
    assert_eq!(stage(&leader), Some(first));
}

fn selecting(policy: &str) -> String {
    let named = "targetRefs: [{group: gateway.networking.k8s.io, kind: HTTPRoute, name: shop}]";
    policy.replace(
        named,
        "targetSelectors: [{kind: HTTPRoute, matchLabels: {tier: private}}]",
    )
}

fn private(route: &str) -> String {
    route.replacen("metadata: {", "metadata: {labels: {tier: private}, ", 1)
}

#[test]
fn a_rollback_restores_a_label_only_if_a_policy_can_select_it() {
    for (more, expected) in [(selecting(POLICY), "v1 Pinned"), (POLICY.to_owned(), "v1")] {
        let mut leader = Leader::at_level(4, &[&private(&shop("v1")), &more]);
        let rollback = leader.rollback();
        leader.apply(&shop("v1"));
        leader.apply(&rollback);
        assert_eq!(leader.state(), expected);
    }
}

#[test]
fn the_rollback_of_a_route_has_the_traffic_policies_that_select_it() {
    let policy = |time: &str| {
        let timeouts = format!("timeouts: {{request: {time}}}");
        selecting(POLICY)
            .replace("SecurityPolicy", "TrafficPolicy")
            .replace("clientIPs: {allow: [10.0.0.0/8]}", &timeouts)
    };
    let mut leader = Leader::at_level(4, &[&private(&shop("v1")), &policy("10s")]);
    let rollback = leader
        .rollback()
        .replace("force:", "targets: [{kind: HTTPRoute, name: shop}], force:");
    leader.apply(&policy("1ms"));
    leader.apply(&rollback);
    assert_eq!(leader.state(), "v1 Pinned");
}

#[test]
fn a_route_has_no_fallback_that_other_policies_select() {
    for (labelled, falls_back) in [
        (private as fn(&str) -> String, true),
        (str::to_owned, false),
    ] {
        let mut leader = Leader::at_level(4, &[&private(&shop("v1")), &selecting(POLICY)]);
        let unsupported = "rules: [{sessionPersistence: {type: Header, header: {name: TE}}, ";
        leader.apply(&labelled(&shop("v2").replace("rules: [{", unsupported)));
        assert_eq!(leader.state() == "v1", falls_back, "{}", leader.state());
    }
}

#[test]
fn a_policy_with_former_targets_is_named_when_the_level_is_lowered() {
    let mut leader = Leader::at_level(4, &[POLICY]);
    let above = |leader: &Leader| {
        leader
            .0
            .planner
            .versions()
            .object_above(api_snapshot::Level::POLICIES)
            .cloned()
    };
    assert_eq!(above(&leader), None);
    leader.apply(&POLICY.replace("name: shop", "name: shpo"));
    assert_eq!(
        above(&leader),
        Some(api::Kind::SecurityPolicy.object("team", "vpn"))
    );
}

#[test]
fn the_preview_of_a_rollback_has_the_objects_of_another_rollback() {
    let mut leader = Leader::new(&[]);
    let rollback = leader.rollback();
    leader.apply(&shop("v2"));
    leader.apply(&rollback);
    let World {
        planner, committed, ..
    } = &leader.0;
    let preview =
        planner
            .versions()
            .select_rollback(committed, committed.revision(), |_| true, &[]);
    assert_eq!(
        Vec::from_iter(preview.unwrap().earlier.into_keys()),
        [api::Kind::HttpRoute.object("team", "shop")]
    );
}

#[test]
fn the_first_object_of_a_namespace_completes_the_batch_of_its_tenant() {
    let tenant = "{apiVersion: shardway.dev/v1alpha1, kind: Tenant, metadata: {name: acme},
      spec: {namespaces: {matchExpressions: [{key: kubernetes.io/metadata.name, operator: In, values: [team, new]}]}}}";
    let mut leader = Leader::new(&[tenant]);
    leader.apply(&in_batch(&shop("v2")));
    assert_eq!(leader.state(), "v1 BatchIncomplete");
    let filter = "{apiVersion: shardway.dev/v1alpha1, kind: RouteFilter, metadata: {name: rewrite, namespace: team},
      spec: {pathRewrite: {pattern: a, substitution: /b}}}";
    leader.apply(&in_batch(filter).replace("namespace: team", "namespace: new"));
    assert_eq!(leader.state(), "v2");
}

#[test]
fn after_a_restore_the_object_of_another_tenant_completes_no_batch() {
    let Leader(mut world, ..) = Leader::new(&[]);
    let delta = api_snapshot::Delta {
        specs: api_snapshot::backup::Backup::for_export(&world.committed).specs,
        ..Default::default()
    };
    world.committed = RoutingSnapshot::default();
    for command in [
        Command::SetLevel(api_snapshot::Level::HISTORY),
        Command::Commit(delta),
    ] {
        world.index += 1;
        world.committed.apply(Revision(world.index), command);
    }
    let manifests = [
        CLASS.into(),
        gateway("web", "127.9.0.1", &[80]),
        service("v1", "10.0.0.1:80"),
        service("v2", "10.0.0.2:80"),
        in_batch(&shop("v2")),
        in_batch(&shop("v2")).replace("namespace: team", "namespace: other"),
    ];
    world.restart_with(super::specs::read(&manifests, 2), &Unread::default());
    assert!(
        world
            .planner
            .versions()
            .holds()
            .is_held(&api::Kind::HttpRoute.object("team", "shop"))
    );
}
