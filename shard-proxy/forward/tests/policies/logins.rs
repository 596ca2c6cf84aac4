//! `oidc`.

use std::collections::BTreeMap;

use api_snapshot::config::{
    AuthorizationRule, BackendTarget, ClaimHeader, ClientAddresses, LimitKey, LoginOptions,
    OidcLogin, PolicyField,
};
use api_snapshot::policy_facts::{DataContent, PolicyData};
use serde_json::json;

use crate::authorization::{allow_claim, authorization};
use crate::issuer::{CLIENT, CLIENT_SECRET, Key, Provider, parameters};
use crate::rate_limits::limit;
use crate::site::{
    Message, PAGE, Site, any, data_key, ext_auth, from, on_gateway, on_rule, ranges, response,
    strings, to_backend,
};
use crate::support::access::AccessLog;
use crate::support::wait_for;
use crate::tokens::{claims, get_with, jwt, trusted_key};

const ORIGIN: &str = "https://a.test";

pub(crate) fn oidc(provider: &Provider, change: impl FnOnce(&mut OidcLogin)) -> PolicyField {
    let mut login = OidcLogin {
        issuer: provider.url.clone(),
        backend: None,
        client: Some(data_key(DataContent::OidcClient)),
        options: LoginOptions::default(),
        scopes: strings(&["openid", "email"]),
        callback_path: "/oauth2/callback".into(),
        logout_path: "/oauth2/logout".into(),
        lifetime_secs: 3600,
        forwards_access_token: false,
        logout_url: None,
        claim_headers: vec![ClaimHeader {
            claim: "email".into(),
            header: "x-email".into(),
        }],
    };
    change(&mut login);
    PolicyField::Oidc(Box::new(login))
}

pub(crate) fn site_with(fields: impl Into<Vec<PolicyField>>) -> Site {
    let site = Site::new(fields);
    set_client(&site, CLIENT_SECRET);
    site
}

fn set_client(site: &Site, secret: &str) {
    let client = PolicyData::OidcClient {
        id: CLIENT.into(),
        secret: secret.into(),
    };
    site.set_data(DataContent::OidcClient, Some(client));
}

fn start() -> (Provider, Site, Browser) {
    let provider = Provider::start();
    let site = site_with([oidc(&provider, |_| {})]);
    (provider, site, Browser::default())
}

/// It reaches the site through a proxy that ends TLS.
#[derive(Default, Clone)]
pub(crate) struct Browser {
    pub(crate) cookies: BTreeMap<String, String>,
    blocks_cookies: bool,
    pub(crate) expects_large_session: bool,
}

impl Browser {
    pub(crate) fn send(&self, site: &Site, url: &str, headers: &[(&str, &str)]) -> Message {
        let pairs = self
            .cookies
            .iter()
            .map(|(name, value)| format!("{name}={value}; "));
        let cookies = String::from_iter(pairs) + "theme=dark";
        let own = [
            from("10.0.0.1"),
            ("x-forwarded-proto", "https"),
            ("cookie", &cookies),
        ];
        site.get(
            url.strip_prefix(ORIGIN).unwrap_or(url),
            &[&own, headers].concat(),
        )
    }

    pub(crate) fn store(&mut self, response: &Message) {
        for line in response
            .headers("set-cookie")
            .into_iter()
            .filter(|_| !self.blocks_cookies)
        {
            let has_tokens = self.expects_large_session
                || ["-0=", "-1=", "-2="].iter().any(|end| line.contains(end));
            assert!(
                line.starts_with("__Host-") && line.len() < if has_tokens { 4096 } else { 1024 },
                "{line}"
            );
            assert!(
                ["; Path=/;", "; Secure", "; HttpOnly", "; SameSite=Lax"]
                    .iter()
                    .all(|part| line.contains(part))
            );
            let (name, value) = line.split(';').next().unwrap().split_once('=').unwrap();
            match line.contains("Max-Age=0;") {
                true => self.cookies.remove(name),
                false => self.cookies.insert(name.into(), value.into()),
            };
        }
    }

    pub(crate) fn load(&mut self, site: &Site, url: &str) -> Message {
        let response = self.send(site, url, &[PAGE]);
        self.store(&response);
        response
    }

    /// Follows all redirects.
    pub(crate) fn open(&mut self, site: &Site, provider: &Provider, url: &str) -> Message {
        let mut response = self.load(site, url);
        for _ in 0..6 {
            response = match response.header("location") {
                None => return response,
                Some(url) if url.starts_with(&format!("{ORIGIN}/")) => self.load(site, url),
                Some(url) => self.load(site, &provider.authorize(url)),
            };
        }
        panic!("the login loops: {}", response.head);
    }

    /// Begins a login, and returns the URL of its callback.
    pub(crate) fn begin(&mut self, site: &Site, provider: &Provider) -> String {
        provider.authorize(self.load(site, "/").header("location").unwrap())
    }

    pub(crate) fn has_session(&self, site: &Site) -> bool {
        let status = self.send(site, "/", &[]).status();
        assert!(matches!(status, 200 | 401), "{status}");
        status == 200
    }
}

#[test]
fn a_browser_logs_in_and_returns_to_its_page() {
    let (provider, site, mut browser) = start();
    // The callback and the logout have no rule.
    site.serve(
        vec![to_backend("/app")],
        [on_rule(0, [oidc(&provider, |_| {})])],
    );
    let forwarded = browser.open(&site, &provider, "/app/x?a=%20&b").forwarded();
    assert_eq!(forwarded.target(), "/app/x?a=%20&b");
    assert_eq!(forwarded.header("cookie"), Some("theme=dark"));
    provider.state().fault = Some(String::new());
    let forwarded = browser
        .send(&site, "/app", &[("x-email", "forged")])
        .forwarded();
    assert_eq!(forwarded.header("x-email"), Some("ann@a.test"));
    assert_eq!(browser.load(&site, "/oauth2/logout").status(), 200);
    assert_eq!(browser.send(&site, "/app", &[]).status(), 401);
}

#[test]
fn only_a_navigation_is_redirected() {
    let (_provider, site, _) = start();
    let html = ("accept", "text/html");
    for (method, headers, status) in [
        ("GET", &[PAGE][..], 302),
        ("GET", &[html], 302),
        ("GET", &[html, ("sec-fetch-mode", "same-origin")], 302),
        ("GET", &[("sec-fetch-mode", "same-origin")], 401),
        ("GET", &[], 401),
        ("GET", &[html, ("sec-fetch-mode", "cors")], 401),
        ("POST", &[PAGE], 401),
    ] {
        assert_eq!(
            site.ask(method, "/", headers).status(),
            status,
            "{method} {headers:?}"
        );
    }
}

#[test]
fn the_browser_never_returns_to_another_host() {
    let (provider, site, _) = start();
    let long = format!("/{}", "x".repeat(2000));
    for (target, reached) in [
        ("//other.test/x", "//other.test/x"),
        (&long, "/"),
        (&format!("/page?{long}"), "/page"),
    ] {
        assert_eq!(
            Browser::default()
                .open(&site, &provider, target)
                .forwarded()
                .target(),
            reached
        );
    }
}

#[test]
fn a_callback_needs_its_own_state() {
    let (provider, site, mut browser) = start();
    let callback = browser.begin(&site, &provider);
    let state = &parameters(&callback)["state"];
    for (url, status) in [
        (callback.replace(state, ""), 400),
        (callback.replace("&state=", "&other="), 400),
        (
            callback.replace(state, &state.replacen('.', ".AAAA", 1)),
            400,
        ),
        (callback.replace("code=", "other="), 400),
        (format!("{callback}&iss=other"), 400),
        (format!("{callback}&error=server_error"), 400),
        (format!("{callback}&error=temporarily_unavailable"), 302),
        (format!("{callback}&error=access_denied"), 403),
    ] {
        assert_eq!(browser.load(&site, &url).status(), status, "{url}");
    }
    assert_eq!(
        browser
            .send(&site, &callback, &[("host", "b.test")])
            .status(),
        400
    );
    assert!(!browser.has_session(&site));
    assert_eq!(provider.calls("/token"), 0);
}

#[test]
fn a_code_works_only_once_and_only_in_its_own_login_and_browser() {
    let (provider, site, mut browser) = start();
    let (mut other, callback) = (Browser::default(), browser.begin(&site, &provider));
    let [stolen, own] = [
        browser.begin(&site, &provider),
        other.begin(&site, &provider),
    ];
    other.load(&site, &callback);
    assert_eq!(provider.calls("/token"), 0);
    // The provider refuses this code for its PKCE challenge.
    other.load(
        &site,
        &own.replace(&parameters(&own)["code"], &parameters(&stolen)["code"]),
    );
    assert!(!other.has_session(&site));

    let mut before = browser.clone();
    browser.load(&site, &callback);
    before.load(&site, &callback);
    assert!(browser.has_session(&site) && !before.has_session(&site));
    // The user goes back in the history.
    assert_eq!(browser.open(&site, &provider, &callback).status(), 200);
    assert_eq!(provider.calls("/token"), 3);
}

#[test]
fn a_wrong_id_token_ends_the_login_with_an_error() {
    let (provider, site, mut browser) = start();
    for claims in [
        json!({"nonce": "other"}),
        json!({"nonce": null}),
        json!({"aud": "other"}),
        json!({"aud": [CLIENT, "other"], "azp": "other"}),
        json!({"iss": "other"}),
        json!({"exp": 1}),
        json!({"sub": null}),
    ] {
        provider.state().claims = claims.clone();
        assert_eq!(
            browser.open(&site, &provider, "/").status(),
            503,
            "{claims}"
        );
    }
    provider.state().claims = json!({});
    provider.state().key = Key::ec("first");
    assert_eq!(browser.open(&site, &provider, "/").status(), 503);
    assert!(!browser.has_session(&site));
}

#[test]
fn a_login_that_cannot_succeed_does_not_loop_or_log_a_secret() {
    let log = AccessLog::keep();
    let (provider, site, mut browser) = start();
    let mut blocking = Browser {
        blocks_cookies: true,
        ..Browser::default()
    };
    assert_eq!(blocking.open(&site, &provider, "/").status(), 400);
    set_client(&site, "wrong-s3cret");
    assert_eq!(browser.open(&site, &provider, "/").status(), 503);
    log.has("invalid_client");
    log.lacks("-s3cret");
    set_client(&site, CLIENT_SECRET);
    provider.state().claims = json!({"email": "x".repeat(10_000)});
    assert_eq!(browser.open(&site, &provider, "/").status(), 502);
}

#[test]
fn a_user_with_500_groups_has_a_small_cookie() {
    let provider = Provider::start();
    let groups = Vec::from_iter((0..500).map(|number| format!("department-of-group-{number}")));
    provider.state().claims = json!({"groups": groups});
    let rules =
        |rules: &[AuthorizationRule]| [oidc(&provider, |_| {}), authorization(rules, false)];
    let (allow, mut browser) = (allow_claim("groups", &groups[499]), Browser::default());
    let site = site_with(rules(std::slice::from_ref(&allow)));
    // The browser checks the size.
    assert_eq!(browser.open(&site, &provider, "/").status(), 200);

    // The session lacks the group that the new rule denies, so it must end.
    let deny = AuthorizationRule {
        allows: false,
        ..allow_claim("groups", &groups[7])
    };
    site.set_policies([on_gateway(rules(&[deny, allow]))]);
    assert!(!browser.has_session(&site));
    assert_eq!(browser.open(&site, &provider, "/").status(), 403);
}

#[test]
fn twenty_tabs_at_once_all_log_in() {
    let (provider, site, mut browser) = start();
    // No tab has the cookie of another one yet, so only the last cookie stays.
    let begun = Vec::from_iter((0..20).map(|tab| browser.send(&site, &format!("/{tab}"), &[PAGE])));
    begun.iter().for_each(|response| browser.store(response));
    let callbacks = begun
        .iter()
        .map(|response| provider.authorize(response.header("location").unwrap()));
    let returned = Vec::from_iter(callbacks.map(|url| browser.send(&site, &url, &[PAGE])));
    assert!(
        returned
            .iter()
            .all(|response| !response.head.contains("-browser="))
    );
    returned.iter().for_each(|response| browser.store(response));
    for (tab, response) in returned.iter().enumerate() {
        let url = match response.header("location").unwrap() {
            url if url.starts_with(ORIGIN) => url.to_owned(),
            url => provider.authorize(url),
        };
        assert_eq!(
            browser.open(&site, &provider, &url).forwarded().target(),
            format!("/{tab}")
        );
    }
    assert_eq!(browser.cookies.len(), 2);
}

#[test]
fn a_login_and_its_session_work_on_each_shard_of_the_gateway() {
    let (provider, first, mut browser) = start();
    let second = site_with([oidc(&provider, |_| {})]);
    let callback = browser.begin(&first, &provider);
    browser.load(&second, &callback);
    assert!(browser.has_session(&first) && browser.has_session(&second));
    assert_eq!(
        browser.send(&first, "/", &[("host", "b.test")]).status(),
        401
    );

    let mut forger = browser.clone();
    forger
        .cookies
        .values_mut()
        .for_each(|value| value.insert_str(0, "AAAA"));
    assert!(!forger.has_session(&first));
    // Both shards have the session in their caches.
    first.set_secret(Some(2));
    set_client(&second, "new");
    assert!(!browser.has_session(&first) && !browser.has_session(&second));
    first.set_secret(None);
    second.set_data(DataContent::OidcClient, None);
    for site in [first, second] {
        assert_eq!(browser.load(&site, "/").status(), 500);
    }
}

#[test]
fn a_session_ends_after_its_lifetime() {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    let site = site_with([oidc(&provider, |login| login.lifetime_secs = 1)]);
    let callback = browser.begin(&site, &provider);
    browser.load(&site, &callback);
    assert_eq!(browser.cookies.len(), 2);
    wait_for(|| (!browser.has_session(&site)).then_some(()));
}

#[test]
fn the_discovery_document_decides_about_secret_user_info_and_logout() {
    let (provider, site, mut browser) = start();
    provider.state().discovery = json!({
        "token_endpoint_auth_methods_supported": ["client_secret_post"],
        "end_session_endpoint": format!("{}/logout?x=1", provider.url),
    });
    provider.state().claims = json!({"email": null});
    provider.state().user_info = json!({"sub": "bob", "email": "bob@a.test"});
    assert_eq!(browser.open(&site, &provider, "/").status(), 503);
    provider.state().user_info = json!({"sub": "ann", "email": "info@a.test"});
    assert_eq!(
        browser
            .open(&site, &provider, "/")
            .forwarded()
            .header("x-email"),
        Some("info@a.test")
    );
    let logout = browser.load(&site, "/oauth2/logout");
    assert_eq!(
        logout.header("location").unwrap(),
        format!("{}/logout?x=1&client_id=shop", provider.url)
    );
    assert!(!browser.has_session(&site));
}

#[test]
fn other_backends_and_authorizers_of_the_host_get_no_session() {
    let (provider, site, mut browser) = start();
    let authorizer = site.start("auth", |_| response(200, &[], ""));
    let policies = [
        on_rule(0, [oidc(&provider, |_| {})]),
        on_rule(2, [ext_auth(|_| {})]),
    ];
    site.serve(["/", "/plain", "/checked"].map(to_backend).into(), policies);
    browser.open(&site, &provider, "/").forwarded();
    for path in ["/plain", "/checked"] {
        assert_eq!(
            browser.load(&site, path).forwarded().header("cookie"),
            Some("theme=dark")
        );
    }
    assert_eq!(
        Message::of_head(&authorizer.seen()[0]).header("cookie"),
        Some("theme=dark")
    );
}

#[test]
fn a_program_can_use_a_token_instead_of_a_session() {
    for is_optional in [false, true] {
        let provider = Provider::start();
        let site = site_with([
            jwt(|auth| auth.is_optional = is_optional),
            oidc(&provider, |_| {}),
        ]);
        let token = trusted_key(&site).sign(&claims(json!({})));
        assert_eq!(get_with(&site, &token).status(), 200);
        assert_eq!(get_with(&site, "wrong").status(), 401);
        assert_eq!(site.get("/", &[]).status(), 401);
        assert_eq!(
            site.get("/", &[]).header("www-authenticate"),
            Some("Bearer")
        );
        assert_eq!(
            get_with(&site, "wrong").header("www-authenticate"),
            Some("Bearer error=\"invalid_token\"")
        );
        assert_eq!(
            Browser::default()
                .open(&site, &provider, "/")
                .forwarded()
                .header("x-email"),
            Some("ann@a.test")
        );
    }
}

#[test]
fn an_invalid_backend_is_not_replaced_by_the_host_of_the_issuer() {
    let provider = Provider::start();
    let site = site_with([oidc(&provider, |login| {
        login.backend = Some(BackendTarget::Invalid);
    })]);
    assert_eq!(site.get("/", &[PAGE]).status(), 500);
    assert_eq!(provider.server.connections(), 0);
}

#[test]
fn a_callback_passes_the_address_list_and_the_rate_limit_of_its_page() {
    let (provider, site, mut browser) = start();
    let callback = browser.begin(&site, &provider);
    let deny = PolicyField::ClientAddresses(ClientAddresses {
        allow: Vec::new(),
        deny: ranges(&["10.0.0.1/32"]),
    });
    site.set_policies([on_rule(0, [oidc(&provider, |_| {}), deny])]);
    assert_eq!(browser.send(&site, &callback, &[PAGE]).status(), 403);
    let limits = PolicyField::RateLimits(vec![limit(2, &[LimitKey::ClientIp])]);
    site.set_policies([on_rule(0, [oidc(&provider, |_| {}), limits])]);
    assert_eq!(
        [(); 3].map(|()| browser.send(&site, &callback, &[PAGE]).status()),
        [302, 302, 429]
    );
    assert_eq!(provider.calls("/token"), 2);
}

#[test]
fn a_client_can_need_its_secret_in_the_body_and_its_own_logout_page() {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    provider.state().discovery = json!({
        "token_endpoint_auth_methods_supported": ["client_secret_basic", "client_secret_post"],
        "end_session_endpoint": format!("{}/logout", provider.url),
    });
    let site = site_with([oidc(&provider, |login| {
        login.logout_url = Some("/bye".into());
    })]);
    browser.open(&site, &provider, "/").forwarded();
    assert_eq!(
        browser.load(&site, "/oauth2/logout").header("location"),
        Some("/bye")
    );
    assert!(!browser.has_session(&site));
}

#[test]
fn a_token_that_cannot_be_checked_is_not_the_fault_of_its_client() {
    let provider = Provider::start();
    let site = site_with([jwt(|_| {}), oidc(&provider, |_| {})]);
    let bearer = format!("Bearer {}", Key::ec("k").sign(&claims(json!({}))));
    let status = |browser: &Browser| {
        browser
            .send(&site, "/", &[("authorization", &bearer)])
            .status()
    };
    let mut browser = Browser::default();
    assert_eq!(status(&browser), 500);
    browser.open(&site, &provider, "/").forwarded();
    assert_eq!(status(&browser), 200);
    set_client(&site, "ends the session");
    assert_eq!(status(&browser), 500);
}

#[test]
fn a_logout_ends_all_logins_of_its_host_and_takes_no_path_of_another() {
    let (provider, site, mut browser) = start();
    site.serve(
        ["/x", "/y", "/"].map(to_backend).into(),
        [0, 1].map(|rule| on_rule(rule, [oidc(&provider, |_| {})])),
    );
    assert_eq!(
        ["/x", "/y"].map(|path| browser.open(&site, &provider, path).status()),
        [200; 2]
    );
    assert_eq!(
        browser
            .send(&site, "/oauth2/logout", &[("host", "b.test")])
            .forwarded()
            .target(),
        "/oauth2/logout"
    );
    browser.load(&site, "/oauth2/logout");
    assert_eq!(
        ["/x", "/y"].map(|path| browser.send(&site, path, &[]).status()),
        [401; 2]
    );
}

#[test]
fn loading_a_page_again_repairs_its_scripts_after_a_change_of_claims() {
    let (provider, site, mut browser) = start();
    browser.open(&site, &provider, "/").forwarded();
    provider.state().claims = json!({"role": "admin"});
    let rules = authorization(&[allow_claim("role", "admin")], false);
    site.serve(
        ["/", "/api"].map(to_backend).into(),
        [on_gateway([oidc(&provider, |_| {})]), on_rule(1, [rules])],
    );
    assert_eq!(browser.send(&site, "/api", &[]).status(), 401);
    browser.open(&site, &provider, "/").forwarded();
    assert_eq!(browser.send(&site, "/api", &[]).status(), 200);
}

#[test]
fn a_browser_that_an_authorizer_refuses_is_offered_the_alternative() {
    let (provider, site, mut browser) = start();
    site.start("auth", |_| response(403, &[], ""));
    site.set_policies([any(on_gateway([oidc(&provider, |_| {}), ext_auth(|_| {})]))]);
    assert_eq!(site.get("/", &[]).status(), 403);
    assert_eq!(browser.open(&site, &provider, "/").status(), 200);
    site.set_policies([any(on_gateway([
        crate::passwords::basic_auth(),
        ext_auth(|_| {}),
    ]))]);
    assert!(
        site.get("/", &[])
            .header("www-authenticate")
            .unwrap()
            .starts_with("Basic")
    );
}
