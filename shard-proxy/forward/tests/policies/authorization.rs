//! `authorization`, and `satisfy`.

use api_snapshot::config::{Authorization, AuthorizationRule, LimitKey, PathMatch, PolicyField};
use serde_json::json;

use crate::addresses::client_ips;
use crate::api_keys::{api_key, set_keys};
use crate::passwords::{HASH, PASSWORD, basic, basic_auth, set_users};
use crate::rate_limits::limit;
use crate::site::{
    Site, any, enforced, ext_auth, from, on_gateway, on_rule, ranges, response, strings,
};
use crate::tokens::{claims, get_with, jwt, trusted_key};

pub(crate) fn authorization(rules: &[AuthorizationRule], allows_others: bool) -> PolicyField {
    PolicyField::Authorization(Authorization {
        rules: rules.to_vec(),
        allows_others,
    })
}

pub(crate) fn allow_claim(name: &str, value: &str) -> AuthorizationRule {
    AuthorizationRule {
        allows: true,
        claims: vec![(name.into(), strings(&[value]))],
        ..AuthorizationRule::default()
    }
}

pub(crate) fn of_prefix(allows: bool, prefix: &str) -> AuthorizationRule {
    AuthorizationRule {
        allows,
        paths: vec![PathMatch::Prefix(prefix.into())],
        ..AuthorizationRule::default()
    }
}

pub(crate) fn allow_user(user: &str) -> AuthorizationRule {
    AuthorizationRule {
        allows: true,
        users: strings(&[user]),
        ..AuthorizationRule::default()
    }
}

#[test]
fn the_first_matching_rule_decides_by_claim_user_and_method() {
    let rules = [
        AuthorizationRule {
            allows: false,
            ..allow_claim("locked", "true")
        },
        AuthorizationRule {
            methods: strings(&["GET"]),
            ..allow_claim("scope", "read")
        },
        allow_claim("realm.roles", "admin"),
        allow_user("root"),
    ];
    let site = Site::new([jwt(|_| {}), authorization(&rules, false)]);
    let key = trusted_key(&site);
    for (changes, statuses) in [
        (json!({}), [403, 403, 403]),
        (json!({"scope": "write read"}), [200, 200, 403]),
        (json!({"scope": "reader"}), [403, 403, 403]),
        (
            json!({"realm": {"roles": ["user", "admin"]}}),
            [200, 200, 200],
        ),
        (json!({"sub": "root"}), [200, 200, 200]),
        (json!({"sub": "root", "locked": true}), [403, 403, 403]),
    ] {
        let target = format!("/?token={}", key.sign(&claims(changes.clone())));
        assert_eq!(
            ["GET", "HEAD", "DELETE"].map(|method| site.ask(method, &target, &[]).status()),
            statuses,
            "{changes}"
        );
    }
}

#[test]
fn no_spelling_of_a_path_gets_past_a_rule() {
    let denying = Site::new([authorization(
        &[of_prefix(false, "/admin"), of_prefix(false, "/a:b")],
        true,
    )]);
    let allowing = Site::new([authorization(&[of_prefix(true, "/public")], false)]);
    for path in [
        "/admin",
        "/admin/",
        "/%61dmin",
        "//admin",
        "/./admin",
        "/admin;x",
        "/admin%2Fx",
        "/a%3Ab",
        "/public/../admin",
        "/public/%2e%2e/admin",
        "/public/..%2Fadmin",
        "/public/..;/admin",
        "/public/..%5Cadmin",
    ] {
        for site in [&denying, &allowing] {
            assert!(matches!(site.get(path, &[]).status(), 400 | 403), "{path}");
        }
    }
    assert_eq!(denying.get("/administrator", &[]).status(), 200);
    assert_eq!(allowing.get("/publicity", &[]).status(), 403);
    // The backend gets the path that the rule has seen.
    assert_eq!(
        allowing.get("/admin/../%70ublic", &[]).forwarded().target(),
        "/public"
    );
}

#[test]
fn users_of_a_route_do_not_pass_an_enforced_authorization() {
    let site = Site::new([]);
    let platform = enforced(on_gateway([
        jwt(|_| {}),
        authorization(&[allow_user("root")], false),
    ]));
    site.set_policies([platform, on_rule(0, [basic_auth()])]);
    set_users(&site, &[("bob", HASH), ("root", HASH)]);
    let key = trusted_key(&site);
    for (subject, user, status) in [
        ("ann", "root", 403),
        ("root", "bob", 200),
        ("root", "nobody", 401),
    ] {
        let target = format!("/?token={}", key.sign(&claims(json!({"sub": subject}))));
        assert_eq!(
            site.get(&target, &[("authorization", &basic(user, PASSWORD))])
                .status(),
            status,
            "{subject} {user}"
        );
    }
}

#[test]
fn with_satisfy_any_one_way_suffices_but_denied_addresses_stay_denied() {
    let fields = [
        client_ips(&["10.0.0.0/8"], &["10.1.0.0/16"]),
        api_key(),
        basic_auth(),
    ];
    let site = Site::new(fields.clone());
    set_users(&site, &[("ann", HASH)]);
    set_keys(&site, &[("bob", "k")]);
    let credentials = basic("ann", PASSWORD);
    let (inside, key, password) = (
        from("10.0.0.1"),
        ("x-api-key", "k"),
        ("authorization", credentials.as_str()),
    );
    let requests = [
        &[][..],
        &[inside],
        &[key],
        &[password],
        &[("x-api-key", "wrong"), password],
        &[inside, key, password],
        &[from("10.1.0.1"), key, password],
    ];
    let statuses = || requests.map(|headers| site.get("/", headers).status());
    assert_eq!(statuses(), [403, 401, 403, 403, 403, 200, 403]);
    site.set_policies([any(on_gateway(fields))]);
    assert_eq!(statuses(), [401, 200, 200, 200, 200, 200, 403]);
    assert!(site.get("/", &[]).header("www-authenticate").is_some());
    assert_eq!(
        site.get("/", &[inside, ("x-user", "forged")])
            .forwarded()
            .header("x-user"),
        None
    );
}

#[test]
fn satisfy_any_lifts_nothing_inherited() {
    let site = Site::new([]);
    site.start("auth", |request| {
        response(
            if request.header("cookie").is_some() {
                200
            } else {
                401
            },
            &[],
            "",
        )
    });
    set_keys(&site, &[("bob", "k")]);
    let own = any(on_rule(
        0,
        [client_ips(&["10.0.0.0/8"], &[]), ext_auth(|_| {})],
    ));
    site.set_policies([on_gateway([api_key()]), own]);
    let (inside, key, cookie) = (from("10.0.0.1"), ("x-api-key", "k"), ("cookie", "a=b"));
    let requests = [
        &[inside, cookie][..],
        &[key],
        &[key, inside],
        &[key, cookie],
    ];
    assert_eq!(
        requests.map(|headers| site.get("/", headers).status()),
        [401, 401, 200, 200]
    );
}

#[test]
fn an_absent_optional_token_satisfies_no_other_field() {
    let site = Site::new([]);
    let (optional, key) = (jwt(|auth| auth.is_optional = true), trusted_key(&site));
    site.set_policies([any(on_gateway([optional.clone(), basic_auth()]))]);
    assert_eq!(site.get("/", &[]).status(), 401);
    assert_eq!(get_with(&site, &key.sign(&claims(json!({})))).status(), 200);
    site.set_policies([any(on_gateway([optional]))]);
    assert_eq!(site.get("/", &[]).status(), 200);
}

#[test]
fn an_enforced_identity_and_that_of_a_route_each_meet_their_own_checks() {
    let site = Site::new([]);
    set_keys(&site, &[("acme", "key")]);
    set_users(&site, &[("admin", HASH), ("bob", HASH)]);
    let authorizer = site.start("auth", |_| response(200, &[], ""));
    let PolicyField::BasicAuth(mut passwords) = basic_auth() else {
        unreachable!()
    };
    passwords.user_header = Some("x_client".into());
    let not_bob = authorization(
        &[AuthorizationRule {
            allows: false,
            ..allow_user("bob")
        }],
        true,
    );
    let route = on_rule(0, [PolicyField::BasicAuth(passwords), not_bob]);
    for check in [
        PolicyField::RateLimits(vec![limit(9, &[LimitKey::User])]),
        ext_auth(|_| {}),
    ] {
        site.set_policies([enforced(on_gateway([api_key(), check])), route.clone()]);
        let status = |user| {
            site.get("/?key=key", &[("authorization", &basic(user, PASSWORD))])
                .status()
        };
        assert_eq!(["admin", "bob"].map(status), [200, 403]);
    }
    let asked = authorizer.seen().concat();
    assert!(
        asked.contains("x-client: acme") && !asked.contains("admin"),
        "{asked}"
    );
}

#[test]
fn enforced_lists_and_limits_apply_beside_those_of_a_route() {
    let site = Site::new([]);
    for (of_platform, of_route, client) in [(1, 9, "10.0.0.1"), (9, 1, "10.0.0.2")] {
        let limits = |burst| PolicyField::RateLimits(vec![limit(burst, &[LimitKey::ClientIp])]);
        site.set_policies([
            enforced(on_gateway([
                client_ips(&[], &["10.0.0.66/32"]),
                limits(of_platform),
            ])),
            on_rule(0, [client_ips(&["10.0.0.0/24"], &[]), limits(of_route)]),
        ]);
        let status = |client| site.get("/", &[from(client)]).status();
        assert_eq!(
            ["10.0.0.66", "10.0.1.1", client, client].map(status),
            [403, 403, 200, 429]
        );
    }
}

#[test]
fn an_allowed_address_can_still_authenticate_for_a_rule() {
    let site = Site::new([]);
    let key = trusted_key(&site);
    let of_lab = AuthorizationRule {
        allows: true,
        clients: Some(ranges(&["10.1.0.0/16"])),
        ..AuthorizationRule::default()
    };
    let rules = authorization(&[of_lab, allow_claim("groups", "staff")], false);
    site.set_policies([any(on_gateway([
        client_ips(&["10.0.0.0/8"], &[]),
        jwt(|_| {}),
        rules,
    ]))]);
    let [staff, guest] = ["staff", "guest"]
        .map(|group| format!("/?token={}", key.sign(&claims(json!({"groups": [group]})))));
    for (client, statuses) in [
        ("10.1.0.1", [200, 200, 200]),
        ("10.2.0.1", [200, 403, 401]),
        ("192.0.2.1", [200, 403, 401]),
    ] {
        assert_eq!(
            [&staff, &guest, "/"].map(|target| site.get(target, &[from(client)]).status()),
            statuses,
            "{client}"
        );
    }
}
