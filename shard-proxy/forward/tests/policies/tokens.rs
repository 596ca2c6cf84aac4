//! `jwt`.

use std::io::Write;
use std::sync::Arc;
use std::time::Duration;

use api_snapshot::config::{
    BackendTarget, ClaimHeader, CredentialPlace, JwtAuth, JwtProvider, KeySource, PolicyField,
};
use api_snapshot::facts::BackendProtocol::Http1;
use api_snapshot::policy_facts::{DataContent, PolicyData};
use aws_lc_rs::hmac;
use serde_json::{Value, json};
use shard_proxy_forward::Destinations;

use crate::issuer::{Key, Provider, base64, key_set, merged, now, token};
use crate::site::{Message, Site, data_key, response, strings};
use crate::support::{MARGIN, Scripted, backend_key, read_head, wait_for};

/// No request goes to this host.
const ISSUER: &str = "https://id.test";

/// With the keys of [`set_key_set`].
pub(crate) fn jwt(change: impl FnOnce(&mut JwtAuth)) -> PolicyField {
    let headers = [("sub", "x-sub"), ("realm.roles", "x-roles")];
    let mut auth = JwtAuth {
        providers: vec![JwtProvider {
            tenants: None,
            issuer: ISSUER.into(),
            audiences: strings(&["shop"]),
            keys: KeySource::Data(data_key(DataContent::KeySet("keys".into()))),
            algorithms: Vec::new(),
            claim_headers: Vec::from_iter(headers.map(|(claim, header)| ClaimHeader {
                claim: claim.into(),
                header: header.into(),
            })),
        }],
        from: vec![
            CredentialPlace::Header {
                name: "authorization".into(),
                prefix: "Bearer ".into(),
            },
            CredentialPlace::Query("token".into()),
        ],
        clock_skew_secs: 60,
        is_optional: false,
    };
    change(&mut auth);
    PolicyField::Jwt(auth)
}

pub(crate) fn set_key_set(site: &Site, text: String) {
    site.set_data(
        DataContent::KeySet("keys".into()),
        Some(PolicyData::Text(text)),
    );
}

/// A key that the site trusts.
pub(crate) fn trusted_key(site: &Site) -> Key {
    let key = Key::ec("k");
    set_key_set(site, key_set(&[&key]));
    key
}

pub(crate) fn claims(changes: Value) -> Value {
    merged(
        json!({"iss": ISSUER, "aud": "shop", "sub": "ann", "exp": now() + 600}),
        &changes,
    )
}

pub(crate) fn get_with(site: &Site, token: &str) -> Message {
    site.get("/", &[("authorization", &format!("Bearer {token}"))])
}

fn remote(issuer: &str, url: Option<String>, backend: Option<BackendTarget>) -> PolicyField {
    jwt(|auth| {
        auth.providers[0].issuer = issuer.into();
        auth.providers[0].keys = KeySource::Remote { url, backend };
    })
}

/// The status for a new token of a provider.
fn status_with(site: &Site, provider: &Provider, key: &Key) -> u16 {
    get_with(site, &key.sign(&claims(json!({"iss": provider.url})))).status()
}

/// Lets a provider publish a new key, and returns it.
fn publish(provider: &Provider, id: &'static str) -> Key {
    let key = Key::ec(id);
    provider.state().key_set = key_set(&[&key]);
    key
}

#[test]
fn each_kind_of_key_verifies_and_claims_become_headers() {
    let site = Site::new([jwt(|_| {})]);
    let keys = [Key::rsa("rsa"), Key::ec("ec"), Key::ed("ed"), Key::ec("ec")];
    set_key_set(&site, key_set(&keys.each_ref()));
    for key in &keys {
        let token = key.sign(&claims(json!({"realm": {"roles": ["a", "b"]}})));
        let forwarded = site
            .get(&format!("/?token={token}"), &[("x-sub", "forged")])
            .forwarded();
        assert_eq!(
            [forwarded.header("x-sub"), forwarded.header("x-roles")],
            [Some("ann"), Some("a,b")]
        );
    }
    let token = keys[1].sign_with(
        &json!({"alg": "ES256"}),
        &claims(json!({"sub": "a\r\nx-admin: 1"})),
    );
    let forwarded = site
        .get(
            &format!("/?token={token}"),
            &[("x-sub", "forged"), ("x_roles", "forged")],
        )
        .forwarded();
    assert!(!forwarded.head.contains("forged") && !forwarded.head.contains("x-admin"));
}

#[test]
fn claims_are_checked() {
    let site = Site::new([jwt(|_| {})]);
    let key = trusted_key(&site);
    for (changes, problem) in [
        (json!({"aud": ["other", "shop"]}), None),
        (json!({"exp": now() as f64 + 600.5}), None),
        (json!({"exp": now() - 5}), None),
        (json!({"nbf": now() + 59}), None),
        (json!({"exp": now() - 61}), Some("expired")),
        (json!({"exp": -1}), Some("")),
        (json!({"exp": null}), Some("no exp")),
        (json!({"exp": "9999999999"}), Some("")),
        (json!({"nbf": now() + 600}), Some("not valid yet")),
        (json!({"nbf": "0"}), Some("")),
        (json!({"aud": "other"}), Some("audience")),
        (json!({"aud": []}), Some("audience")),
        (json!({"aud": null}), Some("audience")),
        (json!({"iss": "https://id.test/"}), Some("issuer")),
        (json!({"iss": null}), Some("iss")),
    ] {
        let response = get_with(&site, &key.sign(&claims(changes.clone())));
        assert_eq!(response.status(), problem.map_or(200, |_| 401), "{changes}");
        let challenge = response.header("www-authenticate").unwrap_or_default();
        assert!(
            challenge.contains(problem.unwrap_or_default()),
            "{changes}: {challenge}"
        );
    }
}

#[test]
fn forged_tokens_are_refused() {
    let site = Site::new([jwt(|_| {})]);
    let (key, claims) = (Key::ec("k"), claims(json!({})));
    let symmetric = json!({"kid": "oct", "kty": "oct", "k": base64("published")});
    let broken = json!({"kid": "short", "kty": "OKP", "crv": "Ed25519", "x": "AA"});
    let encrypting = Key::ec("enc");
    let keys = [
        key.jwk(),
        symmetric,
        broken,
        merged(encrypting.jwk(), &json!({"use": "enc"})),
        json!(7),
    ];
    set_key_set(&site, json!({"keys": keys}).to_string());
    let with_hmac = |kid: &str, secret: &[u8]| {
        token(&json!({"alg": "HS256", "kid": kid}), &claims, |text| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), text)
                .as_ref()
                .to_vec()
        })
    };
    let (good, stranger) = (key.sign(&claims), Key::ec("k"));
    let parts = Vec::from_iter(good.split('.'));
    let changed = base64(merged(claims.clone(), &json!({"sub": "root"})).to_string());
    assert_eq!(get_with(&site, &good).status(), 200);
    for token in [
        token(&json!({"alg": "none"}), &claims, |_| vec![]),
        token(&json!({"alg": "None", "kid": "k"}), &claims, |_| vec![]),
        token(&json!({"alg": "ES256", "kid": "k"}), &claims, |_| {
            vec![0; 64]
        }),
        with_hmac("k", key.public()),
        with_hmac("oct", b"published"),
        stranger.sign(&claims),
        stranger.sign_with(&json!({"alg": "ES256", "jwk": stranger.jwk()}), &claims),
        encrypting.sign(&claims),
        Key::ed("short").sign(&claims),
        key.sign_with(&json!({"alg": "ES384", "kid": "k"}), &claims),
        key.sign_with(
            &json!({"alg": "ES256", "kid": "k", "crit": ["x"], "x": 1}),
            &claims,
        ),
        [parts[0], &changed, parts[2]].join("."),
        [parts[0], parts[1], ""].join("."),
        parts[..2].join("."),
        format!("{good}.x"),
        "..".into(),
    ] {
        assert_eq!(get_with(&site, &token).status(), 401, "{token}");
    }
    // The backend could read the second one.
    let twice = format!("/?token={good}&token={}", stranger.sign(&claims));
    assert_eq!(site.get(&twice, &[]).status(), 401);
    assert_eq!(
        site.get("/", &[]).header("www-authenticate"),
        Some("Bearer")
    );
    assert_eq!(site.backend.seen().len(), 1);
}

#[test]
fn a_provider_has_its_own_keys_and_algorithms() {
    let other_keys = DataContent::KeySet("other".into());
    let site = Site::new([jwt(|auth| {
        auth.providers.push(JwtProvider {
            issuer: "other".into(),
            keys: KeySource::Data(data_key(other_keys.clone())),
            algorithms: strings(&["EdDSA"]),
            ..auth.providers[0].clone()
        });
    })]);
    let (own, ed, ec) = (trusted_key(&site), Key::ed("ed"), Key::ec("ec"));
    site.set_data(other_keys, Some(PolicyData::Text(key_set(&[&ed, &ec]))));
    let status =
        |key: &Key, issuer| get_with(&site, &key.sign(&claims(json!({"iss": issuer})))).status();
    assert_eq!(
        [&own, &ed, &ec].map(|key| status(key, ISSUER)),
        [200, 401, 401]
    );
    assert_eq!(
        [&own, &ed, &ec].map(|key| status(key, "other")),
        [401, 200, 401]
    );
}

#[test]
fn an_optional_token_can_be_absent_but_not_wrong() {
    let site = Site::new([jwt(|auth| auth.is_optional = true)]);
    trusted_key(&site);
    assert_eq!(
        site.get("/", &[("x-sub", "forged")])
            .forwarded()
            .header("x-sub"),
        None
    );
    assert_eq!(
        get_with(&site, &Key::ec("k").sign(&claims(json!({})))).status(),
        401
    );
}

#[test]
fn a_cached_token_ends_with_its_key_and_at_its_time() {
    let site = Site::new([jwt(|auth| auth.clock_skew_secs = 0)]);
    let token = trusted_key(&site).sign(&claims(json!({})));
    assert_eq!(get_with(&site, &token).status(), 200);
    set_key_set(&site, r#"{"keys": []}"#.into());
    assert_eq!(get_with(&site, &token).status(), 500);
    let key = trusted_key(&site);
    assert_eq!(get_with(&site, &token).status(), 401);

    let end = now() + MARGIN.as_secs();
    let token = key.sign(&claims(json!({"exp": end})));
    assert_eq!(get_with(&site, &token).status(), 200);
    wait_for(|| (now() >= end).then_some(()));
    assert_eq!(get_with(&site, &token).status(), 401);
}

#[test]
fn a_rotated_key_works_at_once_and_unknown_keys_cause_few_fetches() {
    let provider = Provider::start();
    let site = Site::new([remote(&provider.url, None, None)]);
    let old = publish(&provider, "old").sign(&claims(json!({"iss": provider.url})));
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| assert_eq!(get_with(&site, &old).status(), 200));
        }
    });
    assert_eq!(provider.server.seen().len(), 2);
    let begun = std::time::Instant::now();
    assert_eq!(
        status_with(&site, &provider, &publish(&provider, "new")),
        200
    );
    assert_eq!(get_with(&site, &old).status(), 401);
    for _ in 0..20 {
        assert_eq!(status_with(&site, &provider, &Key::ec("unknown")), 401);
    }
    assert!(provider.calls("/keys") as u64 <= 2 + begun.elapsed().as_secs() / 10);
}

#[test]
fn a_faulty_issuer_never_replaces_good_keys() {
    let elsewhere = Provider::start();
    for fault in [
        String::new(),
        response(500, &[], &key_set(&[&Key::ec("x")])),
        response(200, &[], "<html>"),
        response(200, &[], r#"{"keys": []}"#),
        response(
            200,
            &[],
            &(" ".repeat(300_000) + &key_set(&[&Key::ec("x")])),
        ),
        response(302, &[("location", &format!("{}/keys", elsewhere.url))], ""),
    ] {
        let provider = Provider::start();
        let field = remote(&provider.url, Some(format!("{}/keys", provider.url)), None);
        let (site, key) = (Site::new([field.clone()]), publish(&provider, "k"));
        assert_eq!(status_with(&site, &provider, &key), 200);
        provider.state().fault = Some(fault);
        assert_eq!(status_with(&site, &provider, &Key::ec("unknown")), 401);
        assert_eq!(site.events("issuer_failed"), 1);
        assert_eq!(status_with(&site, &provider, &key), 200);
        assert_eq!(status_with(&Site::new([field]), &provider, &key), 503);
    }
    assert_eq!(elsewhere.server.connections(), 0);
}

#[test]
fn a_shard_without_keys_refuses_until_the_issuer_is_back() {
    let provider = Provider::start();
    let (site, key) = (
        Site::new([remote(&provider.url, None, None)]),
        publish(&provider, "k"),
    );
    provider.state().fault = Some(response(503, &[], ""));
    assert_eq!(status_with(&site, &provider, &key), 503);
    provider.state().fault = None;
    wait_for(|| (status_with(&site, &provider, &key) == 200).then_some(()));
}

#[test]
fn a_discovery_document_of_another_issuer_is_refused() {
    let provider = Provider::start();
    provider.state().discovery = json!({"issuer": ISSUER});
    let site = Site::new([remote(&provider.url, None, None)]);
    assert_eq!(status_with(&site, &provider, &publish(&provider, "k")), 503);
    assert_eq!(provider.calls("/keys"), 0);
}

#[test]
fn a_backend_gets_the_calls_instead_of_the_host_in_the_url() {
    let (named, real) = (Provider::start(), Provider::start());
    let backend = BackendTarget::Backend(backend_key("id"));
    let site = Site::new([remote(&named.url, None, Some(backend))]);
    site.shard.backend("id", Http1, &[real.server.address]);
    assert_eq!(status_with(&site, &named, &publish(&real, "k")), 200);

    let site = Site::new([remote(&named.url, None, Some(BackendTarget::Invalid))]);
    assert_eq!(status_with(&site, &named, &publish(&named, "k")), 500);
    assert_eq!(named.server.connections(), 0);
}

#[test]
fn in_a_cluster_an_issuer_cannot_have_a_loopback_address() {
    let provider = Provider::start();
    let site = Site::configured([remote(&provider.url, None, None)], |config| {
        config.destinations = Arc::new(Destinations::new(false));
    });
    assert_eq!(status_with(&site, &provider, &publish(&provider, "k")), 503);
    assert_eq!(provider.server.connections(), 0);
}

#[test]
fn an_issuer_that_never_ends_its_response_delays_no_known_key() {
    let provider = Provider::start();
    let backend = BackendTarget::Backend(backend_key("id"));
    let (site, key) = (
        Site::new([remote(&provider.url, None, Some(backend))]),
        publish(&provider, "k"),
    );
    site.shard.backend("id", Http1, &[provider.server.address]);
    assert_eq!(status_with(&site, &provider, &key), 200);
    let slow = Scripted::new(|_, stream, _| {
        read_head(stream);
        let mut sent = stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 100000\r\n\r\n");
        while sent.is_ok() {
            std::thread::sleep(Duration::from_millis(200));
            sent = stream.write_all(b" ");
        }
    });
    site.shard.backend("id", Http1, &[slow.address]);
    let unknown = format!(
        "Bearer {}",
        Key::ec("unknown").sign(&claims(json!({"iss": provider.url})))
    );
    let waiting = [(); 8].map(|()| site.send("GET", "/", &[("authorization", &unknown)], ""));
    wait_for(|| (slow.connections() > 0).then_some(()));
    assert_eq!(status_with(&site, &provider, &key), 200);
    assert_eq!(
        waiting.map(|mut client| Message::read(&mut client).status()),
        [401; 8]
    );
    wait_for(|| (site.events("issuer_failed") == 1).then_some(()));
    assert_eq!(
        (status_with(&site, &provider, &key), slow.connections()),
        (200, 1)
    );
}

#[test]
fn a_key_works_as_issuers_publish_it_but_never_for_hmac() {
    use base64::Engine;
    let (site, key) = (Site::new([jwt(|_| {})]), Key::rsa("k"));
    let signed = &key.public()[8..265];
    for modulus in [
        base64(signed),
        base64::engine::general_purpose::STANDARD.encode(&signed[1..]),
    ] {
        set_key_set(
            &site,
            json!({"keys": [merged(key.jwk(), &json!({"n": modulus}))]}).to_string(),
        );
        assert_eq!(
            get_with(&site, &key.sign(&claims(json!({})))).status(),
            200,
            "{modulus}"
        );
    }
    let forged = token(
        &json!({"alg": "HS256", "kid": "k"}),
        &claims(json!({})),
        |text| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.public()), text)
                .as_ref()
                .to_vec()
        },
    );
    assert_eq!(get_with(&site, &forged).status(), 401);
}

#[test]
fn a_new_key_with_the_old_id_is_fetched() {
    let provider = Provider::start();
    let site = Site::new([remote(&provider.url, None, None)]);
    for _ in 0..2 {
        assert_eq!(status_with(&site, &provider, &publish(&provider, "k")), 200);
    }
}

#[test]
fn only_google_can_omit_its_scheme() {
    for (host, status) in [("accounts.google.com", 200), ("id.test", 401)] {
        // The keys are in a ConfigMap, so no request goes to the host.
        let site = Site::new([jwt(|auth| {
            auth.providers[0].issuer = format!("https://{host}");
        })]);
        let token = trusted_key(&site).sign(&claims(json!({"iss": host})));
        assert_eq!(get_with(&site, &token).status(), status);
    }
}
