//! What logins need for issuers that differ from the textbook. The provider imitates them.

use api_snapshot::config::{ClaimHeader, IssuerEndpoints, LoginOptions, NameValue};
use serde_json::json;

use crate::authorization::{allow_claim, authorization};
use crate::issuer::{CLIENT, Provider, merged, now, parameters};
use crate::logins::{Browser, oidc, site_with};
use crate::site::{Site, on_gateway, strings};
use crate::support::wait_for;
use crate::tokens::{claims, get_with, jwt, trusted_key};

fn start(change: impl FnOnce(&str, &mut LoginOptions)) -> (Provider, Site, Browser) {
    let provider = Provider::start();
    let site = site_with([oidc(&provider, |login| {
        change(&provider.url, &mut login.options);
    })]);
    (provider, site, Browser::default())
}

#[test]
fn the_login_page_gets_further_parameters() {
    let (_provider, site, mut browser) = start(|_, options| {
        options.parameters = vec![NameValue {
            name: "audience".into(),
            value: "https://a.test/?a&state=b".into(),
        }];
    });
    let sent = parameters(browser.load(&site, "/").header("location").unwrap());
    assert_eq!(sent["audience"], "https://a.test/?a&state=b");
    assert_ne!(sent["state"], "b");
}

#[test]
fn explicit_endpoints_need_no_discovery_and_the_logout_gets_the_id_token() {
    let (provider, site, mut browser) = start(|url, options| {
        options.keeps_id_token = true;
        options.endpoints = Some(IssuerEndpoints {
            authorization: format!("{url}/authorize"),
            token: format!("{url}/token"),
            keys: format!("{url}/keys"),
            user_info: None,
            logout: Some(format!("{url}/logout")),
        });
    });
    browser.open(&site, &provider, "/").forwarded();
    let sent = parameters(
        browser
            .load(&site, "/oauth2/logout")
            .header("location")
            .unwrap(),
    );
    assert_eq!(
        (
            sent["id_token_hint"].split('.').count(),
            &*sent["client_id"]
        ),
        (3, CLIENT)
    );
    assert_eq!(provider.calls("/.well-known/openid-configuration"), 0);
    assert!(!browser.has_session(&site));
}

#[test]
fn an_issuer_with_tenants_admits_only_the_listed_ones() {
    let (provider, issuer) = (Provider::start(), "https://login.test/{tenantid}/v2");
    provider.state().discovery = json!({"issuer": issuer});
    let site = site_with([]);
    let key = trusted_key(&site);
    for (tenants, id, named, is_admitted) in [
        (&["one", "two"][..], "two", "two", true),
        (&["one", "two"], "three", "three", false),
        (&["one", "two"], "one", "three", false),
        (&["*"], "three", "three", true),
    ] {
        let login = oidc(&provider, |login| {
            login.issuer = issuer.into();
            login.options.discovery_url = Some(format!("{}/flow/configuration", provider.url));
            login.options.tenants = Some(strings(tenants));
        });
        let token = jwt(|jwt| {
            (jwt.providers[0].issuer, jwt.providers[0].tenants) =
                (issuer.into(), Some(strings(tenants)));
        });
        site.set_policies([on_gateway([login, token])]);
        let user = json!({"iss": format!("https://login.test/{named}/v2"), "tid": id});
        provider.state().claims = user.clone();
        let responses = [
            Browser::default().open(&site, &provider, "/"),
            get_with(&site, &key.sign(&claims(user))),
        ];
        assert_eq!(
            responses.map(|response| response.status() == 200),
            [is_admitted; 2],
            "{id} {named}"
        );
    }
}

#[test]
fn a_public_client_logs_in_and_reads_signed_user_info() {
    let provider = Provider::start();
    let site = Site::new([oidc(&provider, |login| {
        (login.client, login.options.client_id) = (None, Some(CLIENT.into()));
    })]);
    let mut state = provider.state();
    (state.is_client_public, state.signs_user_info) = (true, true);
    (state.claims, state.user_info) = (
        json!({"email": null}),
        json!({"sub": "ann", "email": "signed@a.test"}),
    );
    drop(state);
    let email = || {
        Browser::default()
            .open(&site, &provider, "/")
            .forwarded()
            .header("x-email")
            .map(str::to_owned)
    };
    assert_eq!(email().as_deref(), Some("signed@a.test"));
    // No rule uses the claim, so a failure of the endpoint costs only the header.
    provider.state().user_info["aud"] = json!("another client");
    assert_eq!(email(), None);
}

#[test]
fn a_header_can_have_200_groups() {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    let header = ClaimHeader {
        claim: "groups".into(),
        header: "x-groups".into(),
    };
    let site = site_with([oidc(&provider, |login| login.claim_headers.push(header))]);
    let groups = Vec::from_iter((0..200).map(|number| format!("{number:036}")));
    provider.state().claims = json!({"groups": groups});
    browser.expects_large_session = true;
    let forwarded = browser.open(&site, &provider, "/").forwarded();
    assert_eq!(forwarded.header("x-groups"), Some(&*groups.join(",")));
    assert_eq!(forwarded.header("cookie"), Some("theme=dark"));
    browser.load(&site, "/oauth2/logout");
    assert_eq!(browser.cookies.len(), 1);
}

#[test]
fn a_refresh_updates_the_claims_also_if_the_client_keeps_its_old_cookie() {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    let login = oidc(&provider, |login| login.options.refreshes_claims = true);
    let site = site_with([
        login,
        authorization(&[allow_claim("groups", "admins")], false),
    ]);
    provider.state().claims = json!({"groups": ["admins"]});
    provider.state().tokens = json!({"expires_in": 2});
    assert_eq!(
        browser
            .open(&site, &provider, "/")
            .forwarded()
            .header("authorization"),
        None
    );
    let (name, old) = browser
        .cookies
        .first_key_value()
        .map(|(name, value)| (name.clone(), value.clone()))
        .unwrap();
    provider.state().claims = json!({"groups": []});
    provider.state().tokens = json!({});
    let end = now() + 2;
    wait_for(|| (now() >= end).then_some(()));
    let response = browser.send(&site, "/", &[]);
    assert_eq!(response.status(), 403);
    browser.store(&response);
    assert_ne!(browser.cookies.insert(name, old.clone()), Some(old));
    assert_eq!(browser.send(&site, "/", &[]).status(), 403);
}

/// Waits until the tokens with a lifetime of 2 s have expired.
fn wait_for_expiry() {
    let end = now() + 2;
    wait_for(|| (now() >= end).then_some(()));
}

#[test]
fn a_refresh_without_an_id_token_takes_the_claims_from_user_info() {
    // Whether the login has `refreshClaims`, the groups in UserInfo, and the status after the refresh.
    let cases = [
        (true, json!(["admins"]), 200),
        (true, json!([]), 403),
        (true, json!(null), 401),
        (false, json!([]), 403),
        (false, json!(null), 200),
    ];
    let sessions = cases.map(|(refreshes_claims, groups, expected)| {
        let (provider, mut browser) = (Provider::start(), Browser::default());
        let login = oidc(&provider, |login| {
            login.options.refreshes_claims = refreshes_claims;
            login.forwards_access_token = !refreshes_claims;
        });
        let rules = authorization(&[allow_claim("groups", "admins")], false);
        let site = site_with([login, rules]);
        provider.state().claims = json!({"groups": ["admins"]});
        provider.state().tokens = json!({"expires_in": 2});
        assert_eq!(browser.open(&site, &provider, "/").status(), 200);
        provider.state().tokens = json!({"id_token": null});
        let user = json!({"sub": "ann", "email": "ann@a.test"});
        provider.state().user_info = merged(user, &json!({"groups": groups}));
        (provider, site, browser, expected)
    });
    wait_for_expiry();
    for (case, (_provider, site, browser, expected)) in sessions.into_iter().enumerate() {
        assert_eq!(browser.send(&site, "/", &[]).status(), expected, "{case}");
    }
}

#[test]
fn a_refresh_that_cannot_show_a_denied_claim_ends_the_session() {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    let mut deny = allow_claim("groups", "guests");
    deny.allows = false;
    let login = oidc(&provider, |login| login.options.refreshes_claims = true);
    let site = site_with([login, authorization(&[deny], true)]);
    provider.state().claims = json!({"groups": ["staff"]});
    provider.state().user_info = json!({"sub": "ann", "email": "ann@a.test"});
    provider.state().tokens = json!({"expires_in": 2});
    assert_eq!(browser.open(&site, &provider, "/").status(), 200);
    provider.state().tokens = json!({"id_token": null});
    wait_for_expiry();
    assert_eq!(browser.send(&site, "/", &[]).status(), 401);
}

#[test]
fn only_a_login_that_forwards_the_access_token_needs_one() {
    let tokens = json!({"access_token": null, "id_token_expires_in": "2"});
    let (provider, mut browser) = (Provider::start(), Browser::default());
    provider.state().tokens = tokens;
    provider.state().claims = json!({"groups": ["admins"]});
    let forwarding = site_with([oidc(&provider, |login| login.forwards_access_token = true)]);
    let response = Browser::default().open(&forwarding, &provider, "/");
    assert_eq!(response.status(), 503);

    let login = oidc(&provider, |login| login.options.refreshes_claims = true);
    let rules = authorization(&[allow_claim("groups", "admins")], false);
    let site = site_with([login, rules]);
    assert_eq!(browser.open(&site, &provider, "/").status(), 200);
    provider.state().claims = json!({"groups": []});
    provider.state().tokens = json!({"access_token": null});
    wait_for_expiry();
    assert_eq!(browser.send(&site, "/", &[]).status(), 403);
}

#[test]
fn a_failed_login_shows_the_error_of_the_issuer() {
    for (error, status) in [("unauthorized_client", 503), ("invalid_grant", 400)] {
        let (provider, site, mut browser) = start(|_, _| {});
        provider.state().tokens = json!({"error": error, "error_description": "only for the log"});
        let response = browser.open(&site, &provider, "/");
        assert_eq!(response.status(), status);
        assert!(
            response
                .body_text()
                .ends_with(&format!("the error {error}\n")),
            "{}",
            response.text()
        );
    }
    let (provider, site, mut browser) = start(|_, _| {});
    let callback = browser.begin(&site, &provider);
    let response = browser.load(&site, &format!("{callback}&error=call+us+now"));
    assert!(
        response.body_text().ends_with("the error unknown\n"),
        "{}",
        response.text()
    );
}

#[test]
fn the_id_of_a_client_can_be_outside_its_secret() {
    let provider = Provider::start();
    let content = api_snapshot::policy_facts::DataContent::OidcSecret;
    let site = Site::new([oidc(&provider, |login| {
        (login.client, login.options.client_id) = (
            Some(crate::site::data_key(content.clone())),
            Some(CLIENT.into()),
        );
    })]);
    let client = api_snapshot::policy_facts::PolicyData::OidcClient {
        id: String::new(),
        secret: crate::issuer::CLIENT_SECRET.into(),
    };
    site.set_data(content, Some(client));
    assert_eq!(Browser::default().open(&site, &provider, "/").status(), 200);
}

#[test]
fn a_refresh_that_proves_less_than_the_login_ends_the_session() {
    for refreshed in [json!({"groups": ["guests"], "aud": "other"}), json!({})] {
        let (provider, mut browser) = (Provider::start(), Browser::default());
        let mut deny = allow_claim("groups", "guests");
        deny.allows = false;
        let login = oidc(&provider, |login| login.options.refreshes_claims = true);
        let site = site_with([login, authorization(&[deny], true)]);
        provider.state().discovery = json!({"userinfo_endpoint": null});
        provider.state().claims = json!({"groups": ["guests"]});
        provider.state().tokens = json!({"expires_in": 2});
        assert_eq!(browser.open(&site, &provider, "/").status(), 403);
        provider.state().claims = refreshed;
        let end = now() + 2;
        wait_for(|| (now() >= end).then_some(()));
        assert_eq!(browser.send(&site, "/", &[]).status(), 401);
    }
}
