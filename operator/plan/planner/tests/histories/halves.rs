//! Histories in which a closure, a mistake, or one half of a change meets a hold.

use std::collections::BTreeSet;

use api::GatewayKey;
use api::condition::Reason;

use crate::features::{
    BROKEN_HEADER, BROKEN_REFUSAL, CLOSING_FILTERS, HEADER, REDIRECT, SNIPPET_WITH_TYPO,
};
use crate::history::{History, Step};
use crate::known::{STAGED, UNDO, check, ingress, on, plain, policy, route};
use crate::manifests::{
    Extra, Field, FilterAction, INGRESS_HOST, INGRESS_WILDCARD, Ingress, Manifest, Policy,
};

fn filter(spec: &'static str) -> Manifest {
    Manifest::Filter(FilterAction::Feature(spec))
}

fn filtered(backend: &'static str) -> Manifest {
    route("a", &[("/", backend, Extra::RouteFilter)])
}

fn manifest(step: Step) -> Manifest {
    let Step::Apply(manifest) = step else {
        unreachable!()
    };
    manifest
}

fn undo(steps: usize) -> Step {
    Step::Rollback {
        steps,
        force: false,
    }
}

/// Panics unless the canary and the other shards send requests to this backend, and to no other.
#[track_caller]
fn expect_backend(history: &History, expected: &str) {
    for shard in &history.shards {
        let backends: BTreeSet<_> = shard
            .values()
            .filter_map(|answer| answer.backend())
            .collect();
        assert_eq!(backends, [expected].into());
    }
}

#[test]
fn no_hold_reopens_a_path_that_the_shard_answers() {
    for (spec, extra) in CLOSING_FILTERS
        .iter()
        .map(|spec| (*spec, Extra::RouteFilter))
        .chain([(HEADER, Extra::Filter(REDIRECT))])
    {
        let before = [Step::Apply(filter(spec)), plain("a", "/")];
        let closed = route("a", &[("/", "v1", Extra::None), ("/admin", "v1", extra)]);
        let closed = Step::Apply(closed);
        check(&[&before[..], &[closed.clone(), UNDO]].concat());
        check(&[&before[..], &[STAGED, closed]].concat());
    }
}

#[test]
fn no_hold_reopens_an_ingress_that_fails_closed() {
    let open = || ingress(("proxy-body-size", "0"));
    for closed in [
        SNIPPET_WITH_TYPO,
        ("server-snippet", "location /admin { return 404; }"),
    ] {
        check(&[open(), ingress(closed), UNDO]);
        check(&[open(), STAGED, ingress(closed)]);
    }
}

#[test]
fn only_the_mistake_in_a_restriction_skips_its_stage() {
    let before = [
        Step::Apply(filter(HEADER)),
        Step::Apply(filtered("v1")),
        STAGED,
    ];
    let after = |spec| check(&[&before[..], &[Step::Apply(filter(spec))]].concat());
    expect_backend(&after(BROKEN_HEADER), "v1");
    assert!(!after(BROKEN_REFUSAL).leader.holds(Reason::Staged));
}

#[test]
fn the_mistyped_name_of_a_harmless_filter_waits_and_is_undone_without_force() {
    let typo = r#"{"type": "ExtensionRef", "extensionRef": {"group": "shardway.dev", "kind": "RouteFilter", "name": "fliter"}}"#;
    let typo = Step::Apply(route("a", &[("/", "v1", Extra::Filter(typo))]));
    let before = [Step::Apply(filter(HEADER)), Step::Apply(filtered("v1"))];
    expect_backend(
        &check(&[&before[..], &[STAGED, typo.clone()]].concat()),
        "v1",
    );
    expect_backend(&check(&[&before[..], &[typo, UNDO]].concat()), "v1");
}

#[test]
fn an_unknown_filter_skips_its_stage() {
    let history = check(&[plain("a", "/"), STAGED, Step::Apply(filtered("v1"))]);
    assert!(!history.leader.holds(Reason::Staged));
}

#[test]
fn a_batch_waits_for_its_route_filter() {
    let mut history = check(&[plain("a", "/"), Step::ApplyInBatch(filtered("v2"))]);
    expect_backend(&history, "v1");
    history.take(&Step::ApplyInBatch(filter(HEADER)));
    expect_backend(&history, "v2");
}

#[test]
fn a_rollback_restores_a_deleted_route_filter_without_force() {
    for action in [FilterAction::Feature(HEADER), FilterAction::LimitBody] {
        let mut history = check(&[
            Step::Apply(Manifest::Filter(action)),
            Step::Apply(filtered("v1")),
        ]);
        history.take(&history.deletion_of(api::Kind::RouteFilter));
        history.take(&UNDO);
        expect_backend(&history, "v1");
    }
}

#[test]
fn a_route_follows_its_host_to_a_listener_set() {
    let set = || Manifest::OwnListener("shop.test");
    let moved = || manifest(on("own", "a"));
    let edit = || Step::Apply(route("a", &[("/", "v2", Extra::None)]));
    for steps in [
        vec![STAGED, Step::Save(vec![set(), moved()])],
        vec![STAGED, Step::Apply(set()), Step::Apply(moved())],
        vec![Step::ApplyInBatch(moved()), Step::Apply(set())],
        vec![edit(), UNDO, Step::Apply(moved()), Step::Apply(set())],
        // The Rollback is refused.
        vec![Step::Save(vec![set(), moved()]), UNDO],
    ] {
        let history = check(&[&[plain("a", "/")], &steps[..]].concat());
        let mut answers = history.shards[1].iter();
        assert!(
            answers
                .any(|(request, answer)| request.host == "shop.test" && answer.backend().is_some()),
            "{steps:?}"
        );
    }
}

#[test]
fn a_rollback_keeps_the_route_filter_of_a_listener() {
    let limit = Step::Apply(Manifest::Filter(FilterAction::LimitBody));
    let office = Step::Apply(Manifest::Office {
        host: None,
        has_filter: true,
    });
    expect_backend(&check(&[on("office", "a"), limit, office, undo(2)]), "v1");
}

#[test]
fn a_route_that_leaves_its_batch_takes_its_route_filter_along() {
    let steps = [
        plain("a", "/"),
        Step::ApplyInBatch(filter(HEADER)),
        Step::Apply(filtered("v2")),
    ];
    expect_backend(&check(&steps), "v2");
}

#[test]
fn a_stage_does_not_delay_a_renamed_traffic_policy() {
    let mut history = check(&[
        plain("a", "/"),
        policy("HTTPRoute/a", Field::Timeout),
        STAGED,
    ]);
    let deletion = history.deletion_of(api::Kind::TrafficPolicy);
    history.take(&Step::Apply(Manifest::Policy(Policy {
        name: "q",
        target: "HTTPRoute/a",
        field: Field::Timeout,
    })));
    assert!(history.leader.holds(Reason::Staged));
    history.take(&deletion);
    assert!(!history.leader.holds(Reason::Staged));
}

#[test]
fn a_mistyped_target_of_a_traffic_policy_keeps_the_limit() {
    let before = [plain("a", "/"), policy("HTTPRoute/a", Field::BodyLimit)];
    let typo = || policy("HTTPRoute/z", Field::BodyLimit);
    let passes = Step::FinishStages {
        does_canary_fail: false,
    };
    let expected = check(&before).shards;
    for steps in [vec![typo(), Step::Restart], vec![STAGED, typo(), passes]] {
        let history = check(&[&before[..], &steps].concat());
        assert_eq!(history.shards, expected);
        assert_eq!(history.leader.holds(Reason::Staged), steps.len() == 3);
    }
}

#[test]
fn gateways_change_their_shards_within_a_history() {
    let mut history = check(&[on("office", "a"), ingress(("proxy-body-size", "0"))]);
    let shards = |history: &History, name| history.leader.shards_of(&GatewayKey::new("team", name));
    assert_eq!(shards(&history, INGRESS_HOST).len(), 3);
    history.take(&Step::Apply(Manifest::Pool { is_sharded: true }));
    history.take(&Step::Apply(Manifest::OfficeClass { pool: "internal" }));
    for _ in 0..6 {
        history.take(&Step::Save(Vec::new()));
    }
    assert_eq!(shards(&history, INGRESS_HOST).len(), 2);
    let pools: Vec<_> = shards(&history, "office")
        .iter()
        .map(|shard| shard.pool().0)
        .collect();
    assert_eq!(pools, [1, 1]);
}

#[test]
fn a_held_route_filter_is_reviewed_when_its_route_gets_a_listener() {
    let Manifest::Route(mut route) = filtered("v1") else {
        unreachable!()
    };
    route.parent = "own";
    check(&[
        Step::Apply(Manifest::Route(route)),
        Step::Apply(filter(HEADER)),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::Refuse)),
        Step::Apply(Manifest::OwnListener("shop.test")),
    ]);
}

#[test]
fn a_guest_that_leaves_a_path_ends_a_stage_but_no_batch() {
    let guest = |path| Step::Apply(Manifest::Guest { host: None, path });
    let new = || route("z", &[("/", "v2", Extra::None)]);
    let batch = check(&[guest("/"), Step::ApplyInBatch(new()), guest("/admin")]);
    assert!(batch.leader.holds(Reason::BatchIncomplete));
    let mut stage = check(&[guest("/"), STAGED, Step::Apply(new())]);
    assert!(stage.leader.holds(Reason::Staged));
    stage.take(&stage.deletion_of_object(&api::Kind::HttpRoute.object("visitor", "guest")));
    assert!(!stage.leader.holds(Reason::Staged));
}

#[test]
fn a_route_follows_its_own_listener_also_if_that_takes_the_requests_of_a_guest() {
    let guest = Step::Apply(Manifest::Guest {
        host: None,
        path: "/",
    });
    let listener = Step::Apply(Manifest::OwnListener("shop.test"));
    let history = check(&[
        guest,
        Step::ApplyInBatch(manifest(on("own", "a"))),
        listener,
    ]);
    assert!(!history.leader.holds(Reason::BatchIncomplete));
}

#[test]
fn a_guest_does_not_end_a_stage_with_a_mistake() {
    let guest = Step::Apply(Manifest::Guest {
        host: None,
        path: "/",
    });
    let mut history = check(&[guest, STAGED, plain("a", "/billing")]);
    let rules = [("/", "v2", Extra::None), ("/admin", "missing", Extra::None)];
    history.take(&Step::Apply(route("z", &rules)));
    history.take(&history.deletion_of_object(&api::Kind::HttpRoute.object("visitor", "guest")));
    let holds = history.leader.planner.versions().holds();
    assert!(holds.is_held(&api::Kind::HttpRoute.object("team", "z")));
}

#[test]
fn a_pin_ends_if_a_listener_of_its_namespace_takes_the_requests_of_a_guest() {
    let guest = Step::Apply(Manifest::Guest {
        host: None,
        path: "/",
    });
    let listener = Step::Apply(Manifest::OwnListener("wiki.test"));
    let history = check(&[plain("a", "/"), undo(1), on("own", "a"), guest, listener]);
    assert!(!history.leader.holds(Reason::Pinned));
}

#[test]
fn a_queued_ingress_follows_its_host_from_a_wildcard_to_a_new_gateway() {
    let apply = |name, host, path, annotation| {
        Step::Apply(Manifest::Ingress(Ingress {
            name,
            host,
            path,
            backend: "v1",
            annotation,
        }))
    };
    let root = ("app-root", "/billing");
    check(&[
        apply("i", INGRESS_WILDCARD, "/", root),
        STAGED,
        plain("a", "/"),
        apply("i", INGRESS_HOST, "/", root),
        apply("j", INGRESS_HOST, "/admin", ("proxy-body-size", "1k")),
    ]);
}

#[test]
fn a_harmless_mistake_does_not_hide_the_restriction_of_an_equal_match() {
    let rules = [
        ("/", "v1", Extra::Authorizer),
        ("/", "v1", Extra::RouteFilter),
    ];
    let edit = route("a", &rules);
    check(&[plain("a", "/"), Step::ApplyInBatch(edit.clone())]);
    check(&[
        plain("a", "/"),
        Step::Apply(filter(BROKEN_HEADER)),
        STAGED,
        Step::Apply(edit),
    ]);
}

#[test]
fn the_route_of_a_guest_follows_its_listener_that_takes_one_path_from_another_route() {
    let Manifest::Route(mut exact) = route("a", &[("=/admin/x", "v1", Extra::None)]) else {
        unreachable!()
    };
    exact.host = Some("*.test");
    check(&[
        Step::Apply(Manifest::Route(exact)),
        Step::ApplyInBatch(Manifest::Guest {
            host: Some("*.test"),
            path: "/",
        }),
        Step::Apply(Manifest::GuestListener("*.test")),
    ]);
}

#[test]
fn a_plan_reports_the_loss_of_a_redirect_that_an_invalid_match_has_hidden() {
    let rules = [
        ("/", "v1", Extra::BadExpression),
        ("/admin", "v1", Extra::Filter(REDIRECT)),
    ];
    check(&[
        Step::Apply(route("a", &rules)),
        policy("HTTPRoute/a", Field::BodyLimit),
        plain("a", "/"),
    ]);
}

/// A route for a host, with one rule.
fn for_host(
    name: &'static str,
    host: &'static str,
    rule: (&'static str, &'static str, Extra),
) -> Step {
    let Manifest::Route(mut route) = route(name, &[rule]) else {
        unreachable!()
    };
    route.host = Some(host);
    Step::Apply(Manifest::Route(route))
}

#[test]
fn a_held_policy_is_reviewed_when_its_route_gets_the_requests_of_another_one() {
    check(&[
        for_host("b", "shop.test", ("/", "v1", Extra::Authorizer)),
        for_host("a", "shop.test", ("/", "v1", Extra::None)),
        policy("HTTPRoute/a", Field::BodyLimit),
        undo(1),
        on("office", "b"),
    ]);
}

#[test]
fn a_held_route_filter_is_reviewed_when_its_route_gets_the_requests_of_another_one() {
    check(&[
        for_host("b", "*.test", ("/", "v1", Extra::None)),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::LimitBody)),
        Step::Apply(filtered("v1")),
        plain("b", "/"),
    ]);
}

#[test]
fn no_rollback_gives_a_guest_the_requests_of_a_dropped_rule_that_a_tenant_restricts() {
    let limit = r#"{"requestBody": {"maxSize": "1Ki"}, "strategy": "Additive"}"#;
    check(&[
        Step::Apply(Manifest::Guest {
            host: Some("*.test"),
            path: "/admin",
        }),
        policy(
            "Tenant/team",
            Field::Feature(api::Kind::TrafficPolicy, limit),
        ),
        for_host("a", "*.test", ("/", "v1", Extra::BadExpression)),
        undo(1),
    ]);
}

#[test]
fn a_rule_behind_a_dropped_one_gets_its_route_filter_from_a_batch() {
    let rules = [
        ("/admin", "v1", Extra::BadExpression),
        ("/admin", "v1", Extra::RouteFilter),
    ];
    check(&[
        policy("HTTPRoute/a", Field::Allowlist),
        Step::Apply(route("a", &rules)),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::LimitBody)),
        for_host("b", "shop.test", ("/", "v1", Extra::None)),
        Step::Rename(0, "b"),
    ]);
}

#[test]
fn a_route_filter_that_its_listener_cannot_run_reaches_no_canary() {
    let office = Step::Apply(Manifest::Office {
        host: None,
        has_filter: true,
    });
    let limit = Step::Apply(Manifest::Filter(FilterAction::LimitBody));
    let before = [office, limit, on("office", "a"), STAGED];
    let history = check(&[&before[..], &[Step::Apply(filter(HEADER))]].concat());
    assert!(history.leader.holds(Reason::Staged));
    assert_eq!(history.shards, check(&before).shards);
}

#[test]
fn no_stage_gives_a_guest_the_requests_that_a_failing_rule_restricts() {
    let history = check(&[
        policy("HTTPRoute/a", Field::Allowlist),
        Step::Apply(filter(HEADER)),
        Step::Apply(Manifest::Guest {
            host: Some("*.test"),
            path: "/",
        }),
        for_host("a", "*.test", ("/", "v1", Extra::RouteFilter)),
        STAGED,
        Step::Apply(filter(BROKEN_HEADER)),
    ]);
    assert!(!history.leader.holds(Reason::Staged));
}

#[test]
fn a_dropped_rule_does_not_hide_that_a_pin_leaves_requests_without_a_route() {
    let Step::Apply(Manifest::Route(mut dropped)) =
        for_host("b", "shop.test", ("/", "v1", Extra::BadExpression))
    else {
        unreachable!()
    };
    dropped.parent = "own";
    check(&[
        Step::Apply(Manifest::Guest {
            host: None,
            path: "/",
        }),
        plain("a", "/"),
        Step::Apply(Manifest::Route(dropped)),
        STAGED,
        undo(2),
        on("own", "a"),
        UNDO,
        Step::Apply(Manifest::OwnListener("shop.test")),
    ]);
}

#[test]
fn a_rule_gets_its_route_filter_from_a_batch_when_it_gets_the_requests_of_another_one() {
    check(&[
        Step::Apply(route("b", &[("/", "v1", Extra::RouteFilter)])),
        Step::Apply(route("a", &[("/", "v1", Extra::NeedsHeader)])),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::LimitBody)),
        plain("a", "/"),
    ]);
}

#[test]
fn a_stage_does_not_delay_the_route_filter_that_gives_a_rule_the_requests_of_a_failed_one() {
    let body_match = r#"{"bodyMatch": {"contentTypes": ["text/plain"], "conditions": [{"from": "Text", "value": "a"}]}}"#;
    let rules = [
        ("/", "v1", Extra::RouteFilter),
        ("/", "remote", Extra::None),
    ];
    let history = check(&[
        Step::Apply(filter(body_match)),
        Step::Apply(route("a", &rules)),
        STAGED,
        Step::Apply(filter(HEADER)),
        Step::Apply(Manifest::Grant("stranger")),
    ]);
    expect_backend(&history, "v1");
}

#[test]
fn a_new_rule_gets_the_repair_of_its_route_filter_from_a_batch() {
    let history = check(&[
        Step::Apply(filter(BROKEN_HEADER)),
        plain("b", "/"),
        Step::ApplyInBatch(filter(HEADER)),
        Step::Apply(filtered("v1")),
    ]);
    expect_backend(&history, "v1");
}

#[test]
fn a_canary_gets_the_route_filter_that_its_change_needs_from_a_batch() {
    let with_first = |path| {
        route(
            "a",
            &[(path, "v1", Extra::None), ("/", "v1", Extra::RouteFilter)],
        )
    };
    let history = check(&[
        Step::Apply(with_first("/admin")),
        STAGED,
        Step::ApplyInBatch(filter(HEADER)),
        Step::Apply(with_first("/billing")),
    ]);
    assert!(!history.leader.holds(Reason::BatchIncomplete));
}

#[test]
fn a_stage_keeps_the_host_of_an_ingress_that_moves_to_a_wildcard() {
    let apply = |name, host, path, annotation| {
        Step::Apply(Manifest::Ingress(Ingress {
            name,
            host,
            path,
            backend: "v1",
            annotation,
        }))
    };
    let root = ("app-root", "/billing");
    check(&[
        apply("i", INGRESS_WILDCARD, "/admin", ("proxy-body-size", "0")),
        STAGED,
        apply("j", INGRESS_HOST, "/", root),
        apply("j", INGRESS_WILDCARD, "/", root),
    ]);
}

#[test]
fn a_rule_that_begins_to_fail_takes_no_request_from_a_guest() {
    let guest = |path| Step::Apply(Manifest::Guest { host: None, path });
    let (waiting, user) = (
        Step::ApplyInBatch(filter(HEADER)),
        Step::Apply(filtered("v1")),
    );
    let history = check(&[guest("/"), waiting.clone(), user.clone()]);
    assert!(!history.leader.holds(Reason::BatchIncomplete));

    let mut history = check(&[guest("/"), Step::Apply(filter(HEADER)), user.clone()]);
    history.take(&Step::ApplyInBatch(manifest(plain("a", "/"))));
    history.take(&history.deletion_of(api::Kind::RouteFilter));
    assert!(!history.leader.holds(Reason::BatchIncomplete));

    // The guest must not be able to release the filter.
    let history = check(&[guest("/admin"), user, waiting, guest("/")]);
    assert!(history.leader.holds(Reason::BatchIncomplete));
}
