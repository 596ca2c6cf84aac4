//! `oidc.forwardAccessToken`.

use serde_json::{Value, json};

use crate::issuer::{Provider, merged, now};
use crate::logins::{Browser, oidc, site_with};
use crate::site::{Message, Site, response};
use crate::support::wait_for;

fn shard(provider: &Provider) -> Site {
    site_with([oidc(provider, |login| login.forwards_access_token = true)])
}

/// A browser whose access token has expired. Later tokens last an hour.
fn expired(tokens: &Value) -> (Provider, Site, Browser) {
    let (provider, mut browser) = (Provider::start(), Browser::default());
    provider.state().tokens = merged(json!({"expires_in": "2"}), tokens);
    let site = shard(&provider);
    let callback = browser.begin(&site, &provider);
    browser.load(&site, &callback);
    provider.state().tokens = json!({});
    let end = now() + 2;
    wait_for(|| (now() >= end).then_some(()));
    (provider, site, browser)
}

#[track_caller]
fn token(response: &Message) -> String {
    let forwarded = response.forwarded();
    assert_eq!(forwarded.header("cookie"), Some("theme=dark"));
    forwarded
        .header("authorization")
        .unwrap()
        .replace("Bearer ", "")
}

#[test]
fn tokens_of_8_kb_reach_the_backend_and_larger_ones_do_not_loop() {
    let (provider, mut browser, large) = (Provider::start(), Browser::default(), "x".repeat(8192));
    let site = shard(&provider);
    provider.state().tokens = json!({"access_token": large});
    assert_eq!(token(&browser.open(&site, &provider, "/")), large);
    assert_eq!(
        token(&browser.send(&site, "/", &[("authorization", "Bearer forged")])),
        large
    );
    assert_eq!(browser.cookies.len(), 5);
    browser.load(&site, "/oauth2/logout");
    assert_eq!(browser.cookies.len(), 1);
    for (access, status) in [("x".repeat(9000), 502), ("a\r\nb".into(), 503)] {
        provider.state().tokens = json!({"access_token": access});
        assert_eq!(browser.open(&site, &provider, "/").status(), status);
    }
}

#[test]
fn fifty_parallel_requests_cause_one_refresh() {
    let (provider, site, mut browser) = expired(&json!({"access_token": "x".repeat(5000)}));
    let cookies = String::from_iter(
        browser
            .cookies
            .iter()
            .map(|(name, value)| format!("{name}={value}; ")),
    ) + "theme=dark";
    let headers = [
        crate::site::from("10.0.0.1"),
        ("x-forwarded-proto", "https"),
        ("cookie", &cookies),
    ];
    // The provider answers only after all requests are sent.
    let paused = provider.state();
    let clients = Vec::from_iter((0..50).map(|_| site.send("POST", "/", &headers, "")));
    drop(paused);
    for mut client in clients {
        let response = Message::read(&mut client);
        assert_eq!(
            (&*token(&response), response.header("cache-control")),
            ("access-1", Some("private"))
        );
        browser.store(&response);
    }
    let later = browser.send(&shard(&provider), "/", &[]);
    assert_eq!(
        (&*token(&later), later.header("set-cookie")),
        ("access-1", None)
    );
    assert_eq!(
        (provider.calls("/token"), site.events("token_refreshed")),
        (2, 1)
    );
}

#[test]
fn without_a_valid_refresh_token_the_browser_logs_in_again() {
    for refresh_token in ["revoked", ""] {
        let (provider, site, mut browser) = expired(&json!({"refresh_token": refresh_token}));
        assert!(!browser.has_session(&site));
        assert_eq!(token(&browser.open(&site, &provider, "/")), "access");
    }
}

#[test]
fn a_session_outlasts_a_failure_of_the_issuer() {
    let (provider, site, browser) = expired(&json!({}));
    provider.state().fault = Some(response(503, &[], "{}"));
    assert_eq!(browser.send(&site, "/", &[]).status(), 503);
    provider.state().fault = None;
    let response = wait_for(|| {
        Some(browser.send(&site, "/", &[])).filter(|response| response.status() != 503)
    });
    assert_eq!(token(&response), "access-1");
}

#[test]
fn the_tokens_of_another_user_are_not_accepted() {
    let provider = Provider::start();
    let site = shard(&provider);
    let [mut ann, bob] = ["ann", "bob"].map(|user| {
        provider.state().claims = json!({"sub": user});
        let mut browser = Browser::default();
        browser.open(&site, &provider, "/").forwarded();
        browser
    });
    ann.cookies.extend(
        bob.cookies
            .into_iter()
            .filter(|(name, _)| name.ends_with("-0")),
    );
    assert!(!ann.has_session(&site));
}
