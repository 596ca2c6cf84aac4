//! `cors` and `csrf`.

use api_snapshot::config::{Cors, Filter, PolicyField};

use crate::passwords::basic_auth;
use crate::site::{Site, enforced, on_gateway, strings, to_backend};

const ALLOW_ORIGIN: &str = "access-control-allow-origin";

fn cors(origin: &str) -> Cors {
    Cors {
        allow_origins: strings(&[origin]),
        allow_credentials: true,
        allow_methods: strings(&["PUT"]),
        allow_headers: strings(&["authorization"]),
        expose_headers: Vec::new(),
        max_age_secs: 5,
        matches_one_label: None,
    }
}

fn preflight(site: &Site, origin: &str) -> Option<String> {
    let response = site.ask(
        "OPTIONS",
        "/",
        &[("origin", origin), ("access-control-request-method", "PUT")],
    );
    let allowed = response.header(ALLOW_ORIGIN).map(str::to_owned);
    assert_eq!(
        response.status() == 403,
        allowed.is_none(),
        "{}",
        response.head
    );
    allowed
}

#[test]
fn a_preflight_needs_no_credentials_and_a_script_can_read_the_refusal() {
    let site = Site::new([PolicyField::Cors(cors("https://app.test")), basic_auth()]);
    assert_eq!(
        preflight(&site, "https://app.test").as_deref(),
        Some("https://app.test")
    );
    assert_eq!(preflight(&site, "https://other.test"), None);
    // The second one is not a preflight request.
    for method in ["GET", "OPTIONS"] {
        let refusal = site.ask(method, "/", &[("origin", "https://app.test")]);
        assert_eq!(
            (refusal.status(), refusal.header(ALLOW_ORIGIN)),
            (401, Some("https://app.test"))
        );
    }
    assert_eq!(site.backend.seen().len(), 0);
}

#[test]
fn the_filter_of_a_rule_loses_only_to_overrides() {
    let site = Site::new([]);
    let mut rule = to_backend("/");
    rule.filters = vec![Filter::Cors(cors("https://rule.test"))];
    let policy = on_gateway([PolicyField::Cors(cors("https://policy.test")), basic_auth()]);
    for (policy, allowed) in [
        (policy.clone(), [true, false]),
        (enforced(policy), [false, true]),
    ] {
        site.serve(vec![rule.clone()], [policy]);
        assert_eq!(
            ["https://rule.test", "https://policy.test"]
                .map(|origin| preflight(&site, origin).is_some()),
            allowed
        );
    }
}

#[test]
fn csrf_refuses_changes_that_another_origin_causes() {
    let site = Site::new([PolicyField::Csrf(strings(&["https://*.partner.test"]))]);
    let (other, cross) = (
        ("origin", "https://other.test"),
        ("sec-fetch-site", "cross-site"),
    );
    let own = ("origin", "https://a.test");
    for (method, headers, status) in [
        ("GET", &[other, cross][..], 200),
        ("POST", &[], 200),
        ("POST", &[own], 200),
        ("POST", &[("sec-fetch-site", "same-origin")], 200),
        ("POST", &[("origin", "https://x.partner.test"), cross], 200),
        ("POST", &[other], 403),
        ("POST", &[own, other], 403),
        ("POST", &[("origin", "null")], 403),
        ("POST", &[("origin", "https://a.test:8443")], 403),
        ("DELETE", &[cross], 403),
        ("POST", &[("sec-fetch-site", "same-site")], 403),
        (
            "GET",
            &[other, ("connection", "upgrade"), ("upgrade", "websocket")],
            403,
        ),
    ] {
        assert_eq!(
            site.ask(method, "/", headers).status(),
            status,
            "{method} {headers:?}"
        );
    }
}
