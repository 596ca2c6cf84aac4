//! The sessions of a Gateway whose rules have policies of several namespaces.

use api_snapshot::config::{
    AuthorizationRule, ClientField, ClientIp, LimitKey, PolicyField, PolicySpec,
};
use serde_json::json;

use crate::authorization::{allow_claim, authorization};
use crate::issuer::Provider;
use crate::logins::{Browser, oidc, site_with};
use crate::rate_limits::limit;
use crate::site::{Site, listener_with, on_gateway, on_rule, to_backend};
use crate::tokens::{claims, get_with, jwt, trusted_key};

/// Its user is in the groups `group-0` to `group-499`.
fn start() -> (Provider, Site, Browser) {
    let provider = Provider::start();
    provider.state().claims =
        json!({"groups": Vec::from_iter((0..500).map(|number| format!("group-{number}")))});
    (provider, site_with([]), Browser::default())
}

/// The rule `/other` has a policy of another namespace.
fn serve(site: &Site, own: &PolicySpec, other: PolicyField) {
    let listener = listener_with([ClientField::ClientIp(ClientIp::TrustedHops(1))]);
    site.serve_namespaces(
        listener,
        ["/", "/other"].map(to_backend).into(),
        [("shop", own.clone()), ("other", on_rule(1, [other]))],
    );
}

fn only(group: &str) -> PolicyField {
    authorization(&[allow_claim("groups", group)], false)
}

fn all_but(claim: &str, value: &str) -> PolicyField {
    authorization(
        &[AuthorizationRule {
            allows: false,
            ..allow_claim(claim, value)
        }],
        true,
    )
}

#[test]
fn another_namespace_can_neither_end_a_session_nor_overfill_its_cookie() {
    let (provider, site, _) = start();
    let fields = [oidc(&provider, |_| {}), only("group-1")];
    for own in [on_rule(0, fields.clone()), on_gateway(fields)] {
        let mut browser = Browser::default();
        serve(&site, &own, only("group-2"));
        browser.open(&site, &provider, "/").forwarded();
        serve(
            &site,
            &own,
            PolicyField::RateLimits(vec![limit(1, &[LimitKey::Claim("groups".into())])]),
        );
        assert!(browser.has_session(&site));
        // The browser checks the size of each cookie.
        Browser::default().open(&site, &provider, "/").forwarded();
    }
}

#[test]
fn a_session_serves_another_namespace_until_that_uses_other_claims() {
    let (provider, site, mut browser) = start();
    let own = on_gateway([oidc(&provider, |_| {}), only("group-1")]);
    serve(&site, &own, only("group-2"));
    browser.open(&site, &provider, "/").forwarded();
    assert_eq!(browser.send(&site, "/other", &[]).status(), 200);
    serve(&site, &own, all_but("groups", "group-3"));
    assert_eq!(browser.send(&site, "/other", &[]).status(), 401);
    assert_eq!(browser.open(&site, &provider, "/other").status(), 403);
    assert!(browser.has_session(&site));
}

#[test]
fn a_failure_of_user_info_closes_only_the_rules_that_need_it() {
    let (provider, site, mut browser) = start();
    provider.state().user_info = json!({});
    serve(
        &site,
        &on_gateway([oidc(&provider, |_| {})]),
        all_but("role", "guest"),
    );
    browser.open(&site, &provider, "/").forwarded();
    assert_eq!(browser.send(&site, "/other", &[]).status(), 401);
    assert_eq!(browser.open(&site, &provider, "/other").status(), 503);
}

#[test]
fn a_claim_with_dots_or_one_that_is_withheld_cannot_pass_a_denial() {
    let nested = json!({"kubernetes.io": {"pod": {"name": "a"}}});
    let withheld = json!({"_claim_names": {"groups": "source"}});
    let (as_keys, too_many) = (
        json!({"groups": {"a": {"1": "b"}}}),
        json!({"hasgroups": true}),
    );
    for (user, rules, status) in [
        (&as_keys, all_but("groups", "a"), 403),
        (&as_keys, all_but("groups", "b"), 200),
        (&as_keys, only("a"), 200),
        (&too_many, all_but("groups", "a"), 403),
        (&too_many, all_but("role", "a"), 200),
        (&nested, all_but("kubernetes.io.pod.name", "a"), 403),
        (&nested, all_but("kubernetes.io.pod.name", "b"), 200),
        (&withheld, all_but("groups", "a"), 403),
        (&withheld, only("a"), 403),
        (&withheld, all_but("role", "a"), 200),
    ] {
        let (provider, site, mut browser) = start();
        provider.state().claims = user.clone();
        site.set_policies([on_gateway([oidc(&provider, |_| {}), jwt(|_| {}), rules])]);
        let token = trusted_key(&site).sign(&claims(user.clone()));
        let responses = [get_with(&site, &token), browser.open(&site, &provider, "/")];
        assert_eq!(
            responses.map(|response| response.status()),
            [status; 2],
            "{user}"
        );
    }
}

#[test]
fn if_user_info_refuses_the_access_token_its_claims_are_unknown() {
    let (provider, site, mut browser) = start();
    provider.state().claims = json!({"email": null});
    provider.state().user_info = json!(null);
    serve(
        &site,
        &on_gateway([oidc(&provider, |_| {})]),
        all_but("role", "guest"),
    );
    assert_eq!(
        browser
            .open(&site, &provider, "/")
            .forwarded()
            .header("x-email"),
        None
    );
    assert_eq!(browser.send(&site, "/other", &[]).status(), 403);
}

#[test]
fn scripts_keep_their_session_until_their_own_denials_change() {
    let (provider, site, mut browser) = start();
    let set = |own: &[AuthorizationRule], other: PolicyField| {
        let policies = [
            on_rule(0, [oidc(&provider, |_| {}), authorization(own, false)]),
            on_rule(1, [jwt(|_| {}), other]),
        ];
        site.serve(["/", "/api"].map(to_backend).into(), policies);
    };
    let allow = |group| allow_claim("groups", group);
    let deny = |group| AuthorizationRule {
        allows: false,
        ..allow(group)
    };
    set(&[deny("locked"), allow("group-1")], only("a"));
    browser.open(&site, &provider, "/").forwarded();
    set(
        &[deny("locked"), allow("new"), allow("group-1")],
        all_but("groups", "group-7"),
    );
    assert!(browser.has_session(&site));
    // Only a new login can tell whether the user is in these groups.
    for rules in [
        [deny("locked"), allow("group-2")],
        [deny("group-3"), allow("group-1")],
    ] {
        set(&rules, only("a"));
        assert!(!browser.has_session(&site));
    }
}

#[test]
fn a_wildcard_decides_for_tokens_and_sessions() {
    for (pattern, status) in [("group-49*", 403), ("*-500", 200)] {
        let (provider, site, mut browser) = start();
        let rule = AuthorizationRule {
            wildcard_claims: Some(vec![("groups".into(), vec![pattern.into()])]),
            ..AuthorizationRule::default()
        };
        site.set_policies([on_gateway([
            oidc(&provider, |_| {}),
            jwt(|_| {}),
            authorization(&[rule], true),
        ])]);
        let token = trusted_key(&site).sign(&claims(json!({"groups": ["group-499"]})));
        let responses = [get_with(&site, &token), browser.open(&site, &provider, "/")];
        assert_eq!(
            responses.map(|response| response.status()),
            [status; 2],
            "{pattern}"
        );
    }
}
