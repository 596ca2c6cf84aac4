//! The strategy Additive.

use api_snapshot::config::{Concurrency, PolicyField, PolicySpec, PolicyTarget};
use serde_json::json;

use crate::addresses::client_ips;
use crate::api_keys::{api_key, set_keys};
use crate::authorization::{allow_user, authorization, of_prefix};
use crate::passwords::{HASH, PASSWORD, basic, basic_auth, set_users};
use crate::site::{Site, added, any, enforced, from, on_gateway, on_rule, response, strings};
use crate::support::{read_head, wait_for};
use crate::tokens::{claims, jwt, trusted_key};

fn on_class(fields: impl Into<Vec<PolicyField>>) -> PolicySpec {
    PolicySpec {
        target: PolicyTarget::Class("shardway".into()),
        ..on_gateway(fields)
    }
}

fn only(user: &str) -> PolicyField {
    authorization(&[allow_user(user)], false)
}

#[test]
fn an_added_rule_and_the_rules_of_a_route_both_apply() {
    let site = Site::new([]);
    set_users(&site, &[("admin", HASH), ("guest", HASH)]);
    let (platform, own) = (
        on_gateway([authorization(&[of_prefix(false, "/.git")], true)]),
        on_rule(0, [basic_auth(), only("admin")]),
    );
    let statuses = || {
        [("admin", "/"), ("admin", "/.git"), ("guest", "/")].map(|(user, path)| {
            site.get(path, &[("authorization", &basic(user, PASSWORD))])
                .status()
        })
    };
    for (policies, expected) in [
        ([platform.clone(), own.clone()], [200, 200, 403]),
        ([enforced(platform.clone()), own.clone()], [200, 403, 200]),
        ([added(platform.clone()), own.clone()], [200, 403, 403]),
        ([platform.clone(), added(own.clone())], [200, 403, 403]),
        ([enforced(platform), added(own)], [200, 403, 403]),
    ] {
        site.set_policies(policies.clone());
        assert_eq!(statuses(), expected, "{policies:?}");
    }
}

#[test]
fn a_route_cannot_lift_an_added_restriction() {
    let site = Site::new([]);
    set_keys(&site, &[("bob", "k")]);
    let mut exempt = on_rule(0, []);
    exempt.merging.disabled = strings(&["clientIPs"]);
    let everyone = || client_ips(&["0.0.0.0/0"], &[]);
    for own in [
        exempt,
        on_rule(0, [everyone()]),
        any(on_rule(0, [everyone(), api_key()])),
    ] {
        site.set_policies([added(on_gateway([client_ips(&["10.0.0.0/8"], &[])])), own]);
        assert_eq!(
            ["10.0.0.1", "192.0.2.1"]
                .map(|client| site.get("/", &[from(client), ("x-api-key", "k")]).status()),
            [200, 403]
        );
    }
}

#[test]
fn each_authorization_judges_the_user_of_its_own_policy() {
    let site = Site::new([]);
    set_users(&site, &[("bob", HASH), ("root", HASH)]);
    let key = trusted_key(&site);
    let (tokens, passwords) = ([jwt(|_| {}), only("root")], [basic_auth(), only("bob")]);
    for policies in [
        [
            added(on_class(tokens.clone())),
            added(on_gateway(passwords.clone())),
        ],
        [
            added(on_class(passwords.clone())),
            added(on_gateway(tokens.clone())),
        ],
        [
            added(on_gateway(passwords.clone())),
            on_rule(0, tokens.clone()),
        ],
        [on_gateway(tokens), added(on_rule(0, passwords))],
    ] {
        site.set_policies(policies.clone());
        let statuses = [
            ("root", "bob"),
            ("ann", "bob"),
            ("root", "root"),
            ("bob", "root"),
        ]
        .map(|(subject, user)| {
            let target = format!("/?token={}", key.sign(&claims(json!({"sub": subject}))));
            site.get(&target, &[("authorization", &basic(user, PASSWORD))])
                .status()
        });
        assert_eq!(statuses, [200, 403, 403, 403], "{policies:?}");
    }
}

#[test]
fn users_of_a_gateway_do_not_pass_the_authorization_of_its_class() {
    let site = Site::new([]);
    set_users(&site, &[("root", HASH)]);
    let key = trusted_key(&site);
    site.set_policies([
        enforced(on_class([jwt(|_| {}), only("root")])),
        enforced(on_gateway([basic_auth()])),
    ]);
    let statuses = ["root", "ann"].map(|subject| {
        let target = format!("/?token={}", key.sign(&claims(json!({"sub": subject}))));
        site.get(&target, &[("authorization", &basic("root", PASSWORD))])
            .status()
    });
    assert_eq!(statuses, [200, 403]);
}

#[test]
fn a_request_counts_for_each_limit_of_concurrency_until_it_ends() {
    let limit = |per_client| {
        [PolicyField::Concurrency(Concurrency {
            per_client,
            except: Vec::new(),
        })]
    };
    for (outer, inner) in [(1, 5), (5, 1)] {
        let site = Site::new([]);
        site.set_policies([added(on_gateway(limit(outer))), on_rule(0, limit(inner))]);
        site.start("a", |request| match request.target() {
            "/endless" => "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nx".into(),
            _ => response(200, &[], ""),
        });
        let mut open = site.send("GET", "/endless", &[], "");
        read_head(&mut open).unwrap();
        assert_eq!(site.get("/", &[]).status(), 429);
        drop(open);
        wait_for(|| (site.get("/", &[]).status() == 200).then_some(()));
    }
}

#[test]
fn an_added_authentication_does_not_change_the_user_that_an_inherited_authorization_judges() {
    let site = Site::new([]);
    set_users(&site, &[("root", HASH)]);
    let key = trusted_key(&site);
    let (tokens, rule) = (on_gateway([jwt(|_| {})]), on_class([only("root")]));
    let passwords = on_rule(0, [basic_auth()]);
    for policies in [
        [
            tokens.clone(),
            added(rule.clone()),
            added(passwords.clone()),
        ],
        [
            tokens.clone(),
            enforced(rule.clone()),
            added(passwords.clone()),
        ],
        [added(tokens.clone()), added(rule), passwords.clone()],
        [
            enforced(PolicySpec {
                target: PolicyTarget::Class("shardway".into()),
                ..tokens
            }),
            on_gateway([only("root")]),
            added(passwords),
        ],
    ] {
        site.set_policies(policies.clone());
        let statuses = ["root", "ann"].map(|subject| {
            let target = format!("/?token={}", key.sign(&claims(json!({"sub": subject}))));
            site.get(&target, &[("authorization", &basic("root", PASSWORD))])
                .status()
        });
        assert_eq!(statuses, [200, 403], "{policies:?}");
    }
}
