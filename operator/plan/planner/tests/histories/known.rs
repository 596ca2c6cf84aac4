//! Histories that have violated a property.

use crate::history::{History, Step};
use crate::manifests::{
    Extra, Field, FilterAction, INGRESS_HOST, INGRESS_WILDCARD, Ingress, Manifest, Policy, Route,
    Rule,
};

pub(crate) const STAGED: Step = Step::Apply(Manifest::Tenant { is_staged: true });
pub(crate) const UNDO: Step = Step::Rollback {
    steps: 1,
    force: false,
};

pub(crate) fn check(steps: &[Step]) -> History {
    let mut history = History::new();
    history.leader.checks_forecasts = true;
    steps.iter().for_each(|step| history.take(step));
    history
}

pub(crate) fn route(name: &'static str, rules: &[(&'static str, &'static str, Extra)]) -> Manifest {
    let rules = rules.iter().map(|&(path, backend, extra)| Rule {
        path,
        backend,
        extra,
    });
    Manifest::Route(Route {
        name,
        parent: "public",
        host: None,
        has_label: false,
        rules: rules.collect(),
    })
}

pub(crate) fn plain(name: &'static str, path: &'static str) -> Step {
    Step::Apply(route(name, &[(path, "v1", Extra::None)]))
}

fn route_with_one_rule(name: &'static str, path: &'static str, extra: Extra) -> Route {
    Route {
        name,
        parent: "public",
        host: None,
        has_label: false,
        rules: vec![Rule {
            path,
            backend: "v1",
            extra,
        }],
    }
}

pub(crate) fn on(parent: &'static str, name: &'static str) -> Step {
    Step::Apply(Manifest::Route(Route {
        parent,
        ..route_with_one_rule(name, "/", Extra::None)
    }))
}

pub(crate) fn policy(target: &'static str, field: Field) -> Step {
    Step::Apply(Manifest::Policy(Policy {
        name: "p",
        target,
        field,
    }))
}

pub(crate) fn ingress(annotation: (&'static str, &'static str)) -> Step {
    Step::Apply(Manifest::Ingress(Ingress {
        name: "i",
        host: INGRESS_HOST,
        path: "/",
        backend: "v1",
        annotation,
    }))
}

#[test]
fn a_rule_with_a_policy_keeps_its_requests_after_a_mistake() {
    let version = |extra| {
        Step::Apply(route(
            "a",
            &[("/", "v1", Extra::None), ("/billing", "v1", extra)],
        ))
    };
    check(&[
        version(Extra::None),
        policy("HTTPRoute/a/r1", Field::Password),
        version(Extra::BadExpression),
    ]);
}

#[test]
fn a_fallback_does_not_delay_a_restriction() {
    let version = |path, extra| {
        Step::Apply(route(
            "a",
            &[
                (path, "v1", Extra::None),
                ("/", "v1", Extra::None),
                ("=/admin/x", "v1", extra),
            ],
        ))
    };
    check(&[
        version("/admin", Extra::None),
        policy("HTTPRoute/a/r0", Field::Allowlist),
        version("/billing", Extra::UnsupportedField),
    ]);
}

#[test]
fn a_revived_route_does_not_outlive_its_policy() {
    let protect = |target| policy(target, Field::Allowlist);
    check(&[
        plain("a", "/"),
        protect("HTTPRoute/a"),
        Step::Rename(0, "b"),
        UNDO,
        protect("HTTPRoute/b"),
    ]);
}

#[test]
fn a_rollback_keeps_the_restrictions_of_an_ingress() {
    let login = Step::Apply(Manifest::IngressConfig {
        has_global_login: true,
    });
    check(&[
        login,
        ingress(("enable-global-auth", "false")),
        ingress(("enable-global-auth", "true")),
        UNDO,
    ]);
    check(&[
        ingress(("proxy-body-size", "0")),
        ingress(("proxy-body-size", "1k")),
        UNDO,
    ]);
}

#[test]
fn a_stage_does_not_delay_the_restriction_of_another_route() {
    check(&[
        plain("a", "/admin"),
        policy("HTTPRoute/a", Field::Password),
        plain("b", "=/admin/x"),
        STAGED,
        plain("b", "/billing"),
    ]);
}

#[test]
fn a_revoked_grant_takes_effect_while_its_gateway_is_unread() {
    let remote = Step::Apply(route("a", &[("/", "remote", Extra::None)]));
    for unread in 0..6 {
        check(&[
            remote.clone(),
            Step::RestartWithUnread(unread),
            Step::Apply(Manifest::Grant("stranger")),
        ]);
    }
}

#[test]
fn a_stage_does_not_delay_the_successor_of_a_deleted_route() {
    check(&[
        plain("a", "/admin"),
        STAGED,
        plain("b", "/"),
        Step::Delete(0),
    ]);
}

#[test]
fn a_stage_does_not_delay_the_route_that_gets_the_requests_of_another_stage() {
    let finish = Step::FinishStages {
        does_canary_fail: false,
    };
    check(&[
        plain("a", "/admin"),
        STAGED,
        plain("a", "/billing"),
        plain("b", "/admin"),
        finish,
    ]);
}

#[test]
fn a_batch_does_not_delay_the_successor_of_a_deleted_route() {
    check(&[
        plain("a", "/"),
        Step::ApplyInBatch(route("b", &[("/", "v1", Extra::None)])),
        Step::Delete(0),
    ]);
}

#[test]
fn a_policy_ends_the_pin_of_a_route_that_a_rollback_has_just_revived() {
    let undo = Step::Rollback {
        steps: 2,
        force: false,
    };
    check(&[
        plain("a", "/"),
        Step::Rename(0, "b"),
        Step::Spoil(0),
        undo,
        policy("HTTPRoute/b", Field::Allowlist),
    ]);
}

#[test]
fn a_batch_does_not_keep_the_policy_of_a_tenant_from_a_new_route() {
    let Step::Apply(limit) = policy("Tenant/team", Field::BodyLimit) else {
        unreachable!()
    };
    check(&[Step::ApplyInBatch(limit), plain("a", "/")]);
}

#[test]
fn a_batch_does_not_delay_the_policy_of_a_tenant() {
    let Step::Apply(limit) = policy("Tenant/team", Field::BodyLimit) else {
        unreachable!()
    };
    check(&[plain("a", "/"), Step::ApplyInBatch(limit)]);
}

#[test]
fn a_pin_ends_when_its_live_version_inherits_the_requests_of_a_deleted_route() {
    let of_shop = Manifest::Route(Route {
        name: "a",
        parent: "public",
        host: Some("shop.test"),
        has_label: false,
        rules: vec![Rule {
            path: "/",
            backend: "v1",
            extra: Extra::None,
        }],
    });
    let protected = Step::Apply(route("a", &[("/", "v1", Extra::Authorizer)]));
    check(&[
        Step::Apply(of_shop),
        Step::Rename(0, "b"),
        UNDO,
        protected,
        Step::Delete(1),
    ]);
}

#[test]
fn an_interrupted_stage_does_not_remove_a_new_host() {
    check(&[
        plain("a", "/billing"),
        STAGED,
        plain("b", "/"),
        plain("c", "/admin"),
        ingress(("proxy-body-size", "0")),
        Step::Delete(0),
        Step::Delete(0),
        Step::Delete(0),
    ]);
}

#[test]
fn a_batch_does_not_delay_the_successor_of_the_last_ingress_of_a_host() {
    let named = |name| {
        Manifest::Ingress(Ingress {
            name,
            host: INGRESS_HOST,
            path: "/",
            backend: "v1",
            annotation: ("proxy-body-size", "0"),
        })
    };
    check(&[
        Step::Apply(named("i")),
        Step::ApplyInBatch(named("j")),
        Step::Delete(0),
    ]);
}

#[test]
fn a_batch_does_not_keep_the_policy_of_a_gateway_from_its_listener_sets() {
    let Step::Apply(limit) = policy("Gateway/office", Field::BodyLimit) else {
        unreachable!()
    };
    check(&[on("more", "a"), Step::ApplyInBatch(limit)]);
}

#[test]
fn a_stage_does_not_delay_the_successor_of_a_route_that_is_deleted_during_its_stage() {
    check(&[
        plain("a", "/"),
        STAGED,
        on("office", "a"),
        plain("b", "/"),
        Step::Delete(0),
    ]);
}

#[test]
fn a_stage_does_not_delay_a_renamed_route_with_an_old_mistake() {
    let with_mistake = route(
        "a",
        &[("/", "v1", Extra::BadExpression), ("/", "v1", Extra::None)],
    );
    check(&[Step::Apply(with_mistake), STAGED, Step::Rename(0, "b")]);
}

#[test]
fn a_restart_keeps_the_rejected_policy_of_a_staged_route() {
    check(&[
        policy("HTTPRoute/a", Field::BodyLimit),
        STAGED,
        Step::Spoil(1),
        plain("a", "/"),
        Step::Restart,
    ]);
}

#[test]
fn a_stage_does_not_delay_the_successor_of_a_released_route() {
    let undo = Step::Rollback {
        steps: 2,
        force: false,
    };
    check(&[
        plain("a", "/"),
        Step::Rename(0, "b"),
        STAGED,
        undo,
        Step::Release,
    ]);
}

#[test]
fn a_recovery_keeps_pins_batches_and_fallbacks() {
    let version = |backend, extra| route("a", &[("/", backend, extra)]);
    let histories = [
        vec![Step::Apply(version("v2", Extra::None)), UNDO],
        vec![Step::ApplyInBatch(version("v2", Extra::None))],
        vec![Step::Apply(version("v2", Extra::BadExpression))],
    ];
    for (steps, is_exported) in histories
        .iter()
        .flat_map(|steps| [(steps, false), (steps, true)])
    {
        let mut history = check(&[&[plain("a", "/")], &steps[..]].concat());
        let before = history.shards.clone();
        assert!(
            before[1]
                .values()
                .any(|answer| answer.backend() == Some("v1")),
            "{steps:?}"
        );
        history.take(&Step::Recover { is_exported });
        assert!(
            history.shards == before,
            "{steps:?}, exported: {is_exported}"
        );
    }
}

#[test]
fn a_route_that_is_read_again_uncovers_none_of_its_kept_rules() {
    let old = route(
        "a",
        &[
            ("/admin", "v1", Extra::Authorizer),
            ("/admin", "v1", Extra::None),
        ],
    );
    let new = route("a", &[("/", "v1", Extra::Authorizer)]);
    check(&[
        policy("HTTPRoute/a", Field::Denylist),
        Step::Apply(old),
        Step::RestartWithUnread(3),
        Step::Apply(new),
    ]);
}

#[test]
fn a_widened_match_does_not_hide_that_a_fallback_takes_protected_requests() {
    check(&[
        Step::Apply(route(
            "b",
            &[
                ("/billing", "v1", Extra::None),
                ("/admin", "v1", Extra::None),
            ],
        )),
        Step::Apply(route("b", &[("/billing", "v1", Extra::BadExpression)])),
        policy("HTTPRoute/b", Field::Denylist),
        Step::Apply(route("a", &[("/", "v1", Extra::Authorizer)])),
    ]);
}

#[test]
fn a_dropped_rule_does_not_leave_its_requests_to_an_exempt_route() {
    let dropped = Step::Apply(route(
        "b",
        &[
            ("/admin", "v2", Extra::UnsupportedField),
            ("/billing", "v2", Extra::None),
        ],
    ));
    let exempt = Step::Apply(Manifest::Policy(Policy {
        name: "q",
        target: "HTTPRoute/a",
        field: Field::Exemption,
    }));
    let mut steps = [
        plain("a", "/"),
        policy("Gateway/public", Field::Password),
        dropped,
        exempt,
    ];
    for _ in 0..steps.len() {
        check(&steps);
        steps.rotate_left(1);
    }
}

#[test]
fn a_dropped_rule_stays_closed_by_a_policy_for_a_missing_section() {
    check(&[
        policy("HTTPRoute/b/r1", Field::Exemption),
        plain("a", "/"),
        Step::Apply(route("b", &[("/admin", "v2", Extra::BadExpression)])),
    ]);
}

#[test]
fn a_former_target_keeps_its_inherited_allowlist() {
    let office = Step::Apply(Manifest::Policy(Policy {
        name: "q",
        target: "Gateway/public",
        field: Field::Allowlist,
    }));
    check(&[
        plain("a", "/"),
        office,
        policy("HTTPRoute/a", Field::Denylist),
        policy("HTTPRoute/b", Field::Denylist),
    ]);
}

#[test]
fn a_pin_ends_when_a_selector_finds_the_live_version() {
    let Manifest::Route(unlabelled) = route("a", &[("/", "v2", Extra::None)]) else {
        unreachable!()
    };
    let labelled = Step::Apply(Manifest::Route(Route {
        has_label: true,
        ..unlabelled.clone()
    }));
    let (edit, protect) = (
        Step::Apply(Manifest::Route(unlabelled)),
        policy("HTTPRoute/*", Field::Password),
    );
    check(&[
        plain("a", "/"),
        edit.clone(),
        UNDO,
        labelled.clone(),
        protect.clone(),
    ]);
    check(&[
        plain("a", "/"),
        edit,
        UNDO,
        protect,
        labelled,
        Step::Rename(0, "b"),
    ]);
}

#[test]
fn edits_take_effect_while_any_object_is_unread() {
    for number in 0..10 {
        check(&[
            Step::Apply(route(
                "a",
                &[
                    ("/", "remote", Extra::None),
                    ("/admin", "v1", Extra::UnsupportedField),
                ],
            )),
            policy("Gateway/public", Field::Denylist),
            plain("b", "/billing"),
            Step::RestartWithUnread(number),
            Step::Apply(route("b", &[("/billing", "v1", Extra::Authorizer)])),
            policy("HTTPRoute/a/r1", Field::Password),
            policy("Gateway/public", Field::Allowlist),
        ]);
    }
}

#[test]
fn a_fallback_does_not_delay_the_successor_of_a_deleted_route() {
    let old = Step::Apply(route(
        "a",
        &[
            ("/", "v1", Extra::None),
            ("/billing", "v1", Extra::BadExpression),
        ],
    ));
    check(&[plain("b", "/billing"), old, Step::Rename(0, "b")]);
}

#[test]
fn the_route_of_an_ended_stage_does_not_count_as_unread() {
    check(&[
        STAGED,
        plain("a", "/"),
        policy("HTTPRoute/a", Field::Denylist),
        Step::RestartWithUnread(0),
        policy("Gateway/public", Field::Allowlist),
    ]);
}

#[test]
fn a_new_route_does_not_get_the_pinned_version_of_a_stricter_filter() {
    let filter = |action| Step::Apply(Manifest::Filter(action));
    check(&[
        filter(FilterAction::LimitBody),
        filter(FilterAction::Refuse),
        UNDO,
        Step::Apply(route("a", &[("/", "v1", Extra::RouteFilter)])),
    ]);
}

#[test]
fn a_rule_that_has_lost_its_backend_does_not_wait_for_its_removal() {
    let remote = Step::Apply(route("b", &[("/admin", "remote", Extra::None)]));
    check(&[
        plain("a", "/"),
        remote,
        STAGED,
        on("office", "b"),
        Step::Apply(Manifest::Grant("stranger")),
    ]);
}

#[test]
fn a_held_policy_of_a_dropped_rule_ends_the_hold_of_the_route_that_has_its_requests() {
    let with_host = |host, manifest| match manifest {
        Manifest::Route(route) => Step::Apply(Manifest::Route(Route {
            host: Some(host),
            ..route
        })),
        _ => unreachable!(),
    };
    check(&[
        with_host(
            "*.test",
            route("c", &[("/", "v1", Extra::UnsupportedField)]),
        ),
        with_host("shop.test", route("a", &[("/", "v1", Extra::None)])),
        STAGED,
        on("office", "a"),
        policy("HTTPRoute/c", Field::BodyLimit),
    ]);
}

#[test]
fn a_dropped_rule_does_not_hide_the_successor_of_a_removed_one() {
    let dropped = ("/", "v1", Extra::UnsupportedField);
    let Manifest::Route(first) = route(
        "c",
        &[
            dropped,
            ("/", "v1", Extra::RouteFilter),
            ("=/admin/x", "v1", Extra::None),
        ],
    ) else {
        unreachable!()
    };
    check(&[
        Step::Apply(Manifest::Route(Route {
            host: Some("shop.test"),
            ..first
        })),
        STAGED,
        Step::Apply(route(
            "a",
            &[("/", "v1", Extra::None), ("/", "v1", Extra::BadExpression)],
        )),
        policy("HTTPRoute/a", Field::Exemption),
        Step::Apply(Manifest::Filter(FilterAction::Answer)),
        Step::Apply(route("c", &[dropped])),
    ]);
}

#[test]
fn a_rollback_does_not_accept_the_loss_that_a_batch_causes() {
    let limit = Manifest::Policy(Policy {
        name: "p",
        target: "Tenant/team",
        field: Field::BodyLimit,
    });
    check(&[
        plain("c", "/"),
        UNDO,
        Step::ApplyInBatch(limit),
        Step::Rollback {
            steps: 2,
            force: false,
        },
    ]);
}

#[test]
fn a_broken_file_does_not_make_a_revived_ingress_live() {
    let revived = Manifest::Ingress(Ingress {
        name: "j",
        host: INGRESS_HOST,
        path: "/",
        backend: "v1",
        annotation: ("proxy-body-size", "0"),
    });
    check(&[
        Step::Apply(revived),
        plain("a", "/"),
        Step::Delete(2),
        UNDO,
        Step::RestartWithUnread(0),
        ingress(("proxy-body-size", "1k")),
    ]);
}

#[test]
fn a_released_rule_without_a_backend_does_not_take_the_requests_of_a_stage() {
    check(&[
        Step::Apply(Manifest::Grant("stranger")),
        plain("b", "/"),
        STAGED,
        plain("b", "/billing"),
        Step::Apply(route(
            "a",
            &[
                ("/billing", "remote", Extra::None),
                ("/", "v1", Extra::None),
            ],
        )),
    ]);
}

#[test]
fn a_removed_rule_that_has_served_nothing_does_not_hide_a_later_removal() {
    let allowlist = Manifest::Policy(Policy {
        name: "p",
        target: "Gateway/office",
        field: Field::Allowlist,
    });
    check(&[
        Step::Apply(route("a", &[("/admin", "v1", Extra::RouteFilter)])),
        Step::Rename(0, "b"),
        Step::Rollback {
            steps: 2,
            force: false,
        },
        Step::ApplyInBatch(allowlist),
        plain("a", "/"),
        Step::Delete(1),
        STAGED,
        plain("b", "/admin"),
        on("office", "a"),
    ]);
}

fn with_host(host: &'static str, manifest: Manifest) -> Step {
    let Manifest::Route(route) = manifest else {
        unreachable!()
    };
    Step::Apply(Manifest::Route(Route {
        host: Some(host),
        ..route
    }))
}

#[test]
fn a_revived_route_does_not_hide_the_restriction_of_a_pinned_filter() {
    check(&[
        with_host(
            "*.test",
            route(
                "b",
                &[
                    ("/admin", "v1", Extra::Authorizer),
                    ("/", "v1", Extra::None),
                ],
            ),
        ),
        Step::Apply(Manifest::Filter(FilterAction::Answer)),
        with_host("shop.test", route("a", &[("/admin", "v1", Extra::None)])),
        Step::Delete(5),
        Step::Spoil(0),
        Step::Rollback {
            steps: 4,
            force: false,
        },
        Step::Apply(route("c", &[("/", "v1", Extra::RouteFilter)])),
        Step::Apply(Manifest::Filter(FilterAction::Refuse)),
    ]);
}

#[test]
fn the_superseded_version_on_a_canary_gets_no_protected_request() {
    check(&[
        with_host("shop.test", route("a", &[("/", "v1", Extra::RouteFilter)])),
        STAGED,
        plain("b", "/"),
        Step::Rename(2, "b"),
    ]);
}

#[test]
fn an_edit_during_a_stage_does_not_take_back_the_new_host_of_an_ingress() {
    let version = |backend| {
        Step::Apply(Manifest::Ingress(Ingress {
            name: "j",
            host: INGRESS_HOST,
            path: "/",
            backend,
            annotation: ("proxy-body-size", "0"),
        }))
    };
    check(&[
        STAGED,
        plain("b", "/"),
        Step::Apply(route("c", &[("/", "v1", Extra::RouteFilter)])),
        UNDO,
        version("v1"),
        UNDO,
        Step::Restart,
        plain("b", "/admin"),
        Step::Release,
        version("v2"),
    ]);
}

#[test]
fn a_filter_in_the_same_stage_does_not_hide_the_waiting_ingress_of_a_host() {
    let limited = |name, size| {
        Manifest::Ingress(Ingress {
            name,
            host: INGRESS_HOST,
            path: "/",
            backend: "v2",
            annotation: ("proxy-body-size", size),
        })
    };
    check(&[
        Step::Apply(route("a", &[("/", "v1", Extra::RouteFilter)])),
        Step::Apply(Manifest::Filter(FilterAction::Refuse)),
        Step::ApplyInBatch(limited("i", "1k")),
        STAGED,
        Step::Apply(Manifest::Filter(FilterAction::LimitBody)),
        on("office", "a"),
        Step::Apply(limited("j", "0")),
        plain("a", "/"),
        plain("a", "/"),
        Step::Release,
    ]);
}

fn ingress_of(
    name: &'static str,
    host: &'static str,
    annotation: (&'static str, &'static str),
) -> Manifest {
    Manifest::Ingress(Ingress {
        name,
        host,
        path: "/",
        backend: "v1",
        annotation,
    })
}

const OPEN: (&str, &str) = ("proxy-body-size", "0");
const ALLOWLIST: (&str, &str) = ("whitelist-source-range", "10.0.0.0/8");

#[test]
fn a_wildcard_gets_no_request_of_a_protected_host_that_is_held() {
    let wildcard = || Step::Apply(ingress_of("j", INGRESS_WILDCARD, OPEN));
    let protected = || ingress_of("i", INGRESS_HOST, ALLOWLIST);
    check(&[wildcard(), Step::Apply(protected()), UNDO]);
    check(&[wildcard(), Step::ApplyInBatch(protected())]);
    check(&[Step::Apply(protected()), UNDO, wildcard()]);
}

#[test]
fn a_pinned_version_does_not_become_the_live_one_when_its_manifest_breaks() {
    for breaks in [
        [Step::Spoil(0), Step::Restart],
        [Step::RestartWithUnread(2), Step::Restart],
    ] {
        let pinned = [plain("a", "/admin"), plain("a", "/billing"), UNDO];
        let restricted = [plain("b", "/admin"), policy("HTTPRoute/b", Field::Password)];
        check(&[&pinned[..], &breaks, &restricted].concat());
    }
}

#[test]
fn the_wildcard_of_a_guest_leaves_an_owned_host_to_the_tenant_of_the_gateway() {
    let guest = Step::Apply(Manifest::Guest {
        host: Some("*.test"),
        path: "/",
    });
    let history = check(&[guest, plain("a", "/"), Step::Restart]);
    let served = history.shards[1]
        .iter()
        .filter_map(|(request, answer)| Some((request.host, answer.backend()?)));
    assert_eq!(
        std::collections::BTreeSet::from_iter(served),
        [
            ("app.owned.test", "v1"),
            ("shop.test", "guest"),
            ("wiki.test", "guest")
        ]
        .into()
    );
}

#[test]
fn a_guest_does_not_get_the_requests_of_a_dropped_rule_that_a_tenant_restricts() {
    check(&[
        policy("Tenant/team", Field::Allowlist),
        Step::Apply(route("a", &[("/", "v1", Extra::BadExpression)])),
        Step::Apply(Manifest::Guest {
            host: None,
            path: "/",
        }),
    ]);
}

#[test]
fn a_deleted_filter_counts_as_its_newest_version_although_an_older_one_is_pinned() {
    let mut history = check(&[
        Step::Apply(Manifest::Filter(FilterAction::LimitBody)),
        Step::Apply(Manifest::Filter(FilterAction::Refuse)),
    ]);
    history.take(&history.deletion_of(api::Kind::RouteFilter));
    history.take(&Step::Rollback {
        steps: 2,
        force: false,
    });
    history.take(&Step::Apply(route("b", &[("/", "v1", Extra::RouteFilter)])));
}

#[test]
fn an_unknown_listener_set_keeps_no_rule_on_the_listener_of_a_gateway() {
    let version = |name, parent, host, has_label| {
        let rules = vec![Rule {
            path: "/",
            backend: "v1",
            extra: Extra::None,
        }];
        Step::Apply(Manifest::Route(Route {
            name,
            parent,
            host,
            has_label,
            rules,
        }))
    };
    check(&[
        version("a", "office", None, true),
        policy("HTTPRoute/*", Field::BodyLimit),
        on("own", "c"),
        STAGED,
        version("c", "office", Some("shop.test"), false),
        Step::RestartWithUnread(0),
        on("own", "c"),
    ]);
}

#[test]
fn a_former_target_without_its_rule_closes_a_staged_route() {
    let in_batch = |name, target, field| {
        Step::ApplyInBatch(Manifest::Policy(Policy {
            name,
            target,
            field,
        }))
    };
    let history = check(&[
        plain("b", "/"),
        STAGED,
        on("office", "a"),
        policy("HTTPRoute/a/r1", Field::Allowlist),
        in_batch("p", "HTTPRoute/c", Field::Allowlist),
        in_batch("q", "HTTPRoute/a", Field::Denylist),
        Step::Rename(1, "a"),
    ]);
    assert!(
        history
            .shards
            .iter()
            .flatten()
            .all(|(_, answer)| answer.backend().is_none())
    );
}

#[test]
fn a_policy_for_the_former_labels_of_a_staged_route_reaches_the_other_shards() {
    let labelled = |name, extra| {
        let rules = vec![Rule {
            path: "/",
            backend: "v1",
            extra,
        }];
        Manifest::Route(Route {
            name,
            parent: "public",
            host: None,
            has_label: true,
            rules,
        })
    };
    let selecting = Manifest::Policy(Policy {
        name: "p",
        target: "HTTPRoute/*",
        field: Field::Allowlist,
    });
    check(&[
        Step::Apply(labelled("c", Extra::None)),
        on("office", "a"),
        STAGED,
        on("office", "c"),
        Step::Save(vec![labelled("a", Extra::BadExpression), selecting]),
    ]);
}

#[test]
fn a_listener_gets_the_waiting_version_of_a_filter_whose_served_one_it_cannot_run() {
    check(&[
        Step::Apply(Manifest::Filter(FilterAction::Feature(
            crate::features::HEADER,
        ))),
        on("office", "a"),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::LimitBody)),
        Step::Apply(Manifest::Office {
            host: None,
            has_filter: true,
        }),
    ]);
}

#[test]
fn the_released_version_of_a_broken_route_outlasts_a_restart() {
    check(&[
        Step::Apply(route("a", &[("/", "v1", Extra::RouteFilter)])),
        UNDO,
        Step::Apply(Manifest::Filter(FilterAction::LimitBody)),
        Step::Spoil(0),
        STAGED,
        Step::Release,
        Step::Restart,
        Step::Apply(Manifest::Filter(FilterAction::Refuse)),
    ]);
}

#[test]
fn a_new_condition_on_the_body_does_not_leave_requests_to_a_waiting_route() {
    const BODY: &str = r#"{"bodyMatch": {"contentTypes": ["text/plain"], "conditions": [{"from": "Text", "value": "a"}]}}"#;
    let filter = |spec| Step::Apply(Manifest::Filter(FilterAction::Feature(spec)));
    check(&[
        filter(crate::features::HEADER),
        Step::ApplyInBatch(route("b", &[("/", "v1", Extra::None)])),
        Step::Apply(route("a", &[("/", "v1", Extra::RouteFilter)])),
        filter(BODY),
    ]);
}

#[test]
fn a_former_target_does_not_fail_requests_while_the_new_target_waits() {
    let labelled = Route {
        has_label: true,
        ..route_with_one_rule("c", "/", Extra::BadExpression)
    };
    check(&[
        policy("HTTPRoute/*", Field::Allowlist),
        Step::ApplyInBatch(route("a", &[("/", "v1", Extra::None)])),
        policy("HTTPRoute/a", Field::Denylist),
        plain("b", "/"),
        Step::Apply(Manifest::Route(labelled)),
    ]);
}

#[test]
fn a_former_target_does_not_fail_the_requests_of_a_guest_while_the_new_target_waits() {
    let former = Route {
        host: Some("shop.test"),
        ..route_with_one_rule("c", "/", Extra::BadExpression)
    };
    check(&[
        Step::Apply(Manifest::Guest {
            host: Some("*.test"),
            path: "/",
        }),
        policy("HTTPRoute/c", Field::Allowlist),
        Step::ApplyInBatch(route("a", &[("/", "v1", Extra::None)])),
        policy("HTTPRoute/a", Field::Denylist),
        Step::Apply(Manifest::Route(former)),
    ]);
}

#[test]
fn the_end_of_a_rule_without_entries_uncovers_the_restriction_of_a_pinned_filter() {
    for hiding in [
        Step::Apply(route("a", &[("/", "v1", Extra::BadExpression)])),
        Step::ApplyInBatch(route("a", &[("/", "v1", Extra::None)])),
    ] {
        let mut history = check(&[
            hiding,
            Step::Apply(Manifest::Filter(FilterAction::LimitBody)),
            Step::Apply(Manifest::Filter(FilterAction::Refuse)),
            UNDO,
            Step::Apply(route("c", &[("/", "v1", Extra::RouteFilter)])),
        ]);
        history.take(&history.deletion_of(api::Kind::HttpRoute));
    }
}

#[test]
fn a_route_that_was_created_again_keeps_its_age_while_its_predecessor_is_pinned() {
    let mut history = check(&[
        plain("c", "/admin"),
        Step::Apply(Manifest::Guest {
            host: None,
            path: "/",
        }),
    ]);
    history.take(&history.deletion_of(api::Kind::HttpRoute));
    for step in [
        plain("c", "/"),
        Step::Rollback {
            steps: 2,
            force: true,
        },
        Step::Restart,
        Step::Release,
    ] {
        history.take(&step);
    }
    assert_eq!(
        history.shards[1]
            .values()
            .filter(|answer| answer.backend() == Some("guest"))
            .count(),
        30
    );
}

#[test]
fn a_canary_does_not_get_a_route_without_the_waiting_restriction_of_its_listener() {
    const CLOSING: &str = r#"{"actions": [{"when": [{"value": "${path}", "pattern": "/admin/x"}], "respond": {"statusCode": 404}}]}"#;
    let new = Route {
        parent: "office",
        ..route_with_one_rule("b", "/", Extra::None)
    };
    check(&[
        Step::Apply(Manifest::Office {
            host: None,
            has_filter: true,
        }),
        STAGED,
        Step::Apply(Manifest::Filter(FilterAction::LimitBody)),
        Step::Save(vec![
            Manifest::Route(new),
            Manifest::Filter(FilterAction::Feature(CLOSING)),
        ]),
    ]);
}

#[test]
fn a_route_that_leaves_its_batch_takes_its_waiting_filter_along() {
    let on_office = |name, path, extra| {
        Manifest::Route(Route {
            parent: "office",
            ..route_with_one_rule(name, path, extra)
        })
    };
    check(&[
        Step::Apply(on_office("b", "=/admin/x", Extra::None)),
        Step::ApplyInBatch(Manifest::Filter(FilterAction::LimitBody)),
        Step::ApplyInBatch(route("a", &[("/", "v1", Extra::BadExpression)])),
        Step::Apply(on_office("b", "/", Extra::None)),
        Step::ApplyInBatch(on_office("c", "/billing", Extra::RouteFilter)),
    ]);
}

#[test]
fn a_plan_knows_that_an_owned_host_does_not_go_to_the_wildcard_of_a_guest() {
    let wide = Route {
        host: Some("*.test"),
        ..route_with_one_rule("a", "/", Extra::None)
    };
    let guest = Manifest::Guest {
        host: None,
        path: "/",
    };
    check(&[
        Step::Apply(Manifest::Route(wide)),
        STAGED,
        Step::Apply(guest),
        Step::Delete(0),
        plain("a", "/"),
    ]);
}

#[test]
fn a_batch_can_wait_for_a_filter_that_was_deleted_before_it_was_stored() {
    check(&[
        Step::ApplyInBatch(Manifest::Filter(FilterAction::Refuse)),
        plain("a", "/"),
        Step::Delete(2),
        Step::ApplyInBatch(route("a", &[("/", "v1", Extra::RouteFilter)])),
    ]);
}

#[test]
fn a_forecast_knows_the_version_on_the_canary_of_a_route_that_moves() {
    let first = Route {
        host: Some("shop.test"),
        ..route_with_one_rule("a", "/", Extra::None)
    };
    let moved = Route {
        parent: "office",
        ..route_with_one_rule("a", "/", Extra::None)
    };
    let compression = Policy {
        name: "p",
        target: "HTTPRoute/b",
        field: Field::Feature(api::Kind::TrafficPolicy, r#"{"compression": {}}"#),
    };
    check(&[
        STAGED,
        Step::Apply(Manifest::Policy(compression)),
        Step::Apply(Manifest::Route(first)),
        Step::Apply(Manifest::Pool { is_sharded: false }),
        Step::Save(vec![
            Manifest::Route(moved),
            route("c", &[("/", "v1", Extra::Authorizer)]),
        ]),
    ]);
}

#[test]
fn a_stage_that_releases_another_route_leaves_no_request_without_a_rule() {
    let in_shop = |name, rules: &[(&'static str, &'static str, Extra)]| {
        let Manifest::Route(route) = route(name, rules) else {
            unreachable!()
        };
        Step::Apply(Manifest::Route(Route {
            host: Some("shop.test"),
            ..route
        }))
    };
    let broken = [
        ("/", "v1", Extra::BadExpression),
        ("/billing", "v1", Extra::Authorizer),
    ];
    check(&[
        in_shop("b", &[("/admin", "v1", Extra::None)]),
        STAGED,
        in_shop("b", &broken),
        in_shop("a", &[("/", "v1", Extra::Canary { is_promoted: false })]),
        Step::Spoil(0),
    ]);
}
