//! `apiKey`.

use api_snapshot::config::{ApiKeyAuth, CredentialPlace, PolicyField};
use api_snapshot::policy_facts::{DataContent, PolicyData, api_key_digest};

use crate::site::{Site, data_key};
use crate::support::access::AccessLog;

pub(crate) fn api_key() -> PolicyField {
    PolicyField::ApiKey(ApiKeyAuth {
        keys: data_key(DataContent::ApiKeys),
        from: vec![
            CredentialPlace::Header {
                name: "x-api-key".into(),
                prefix: String::new(),
            },
            CredentialPlace::Query("key".into()),
            CredentialPlace::Cookie("key".into()),
        ],
        user_header: Some("x-client".into()),
    })
}

/// Each pair is a client and its key.
pub(crate) fn set_keys(site: &Site, keys: &[(&str, &str)]) {
    let keys = keys
        .iter()
        .map(|(client, key)| (api_key_digest(key.as_bytes()), client.to_string()));
    let mut keys = Vec::from_iter(keys);
    keys.sort();
    site.set_data(DataContent::ApiKeys, Some(PolicyData::ApiKeys(keys)));
}

#[test]
fn the_backend_gets_the_client_instead_of_its_key() {
    let site = Site::new([api_key()]);
    set_keys(&site, &[("ann", "s3cret"), ("bob", "other")]);
    for (target, header) in [
        ("/p?a=%20&b", ("x-api-key", "s3cret")),
        ("/p?a=%20&k%65y=s3cre%74&b", ("x-client", "forged")),
        (
            "/p?a=%20&b",
            ("cookie", "key=s3cret; theme=dark; key=\"s3cret\""),
        ),
    ] {
        let forwarded = site.get(target, &[header]).forwarded();
        assert_eq!(forwarded.header("x-client"), Some("ann"));
        assert_eq!(forwarded.target(), "/p?a=%20&b");
        assert!(!forwarded.head.contains("s3cre"), "{}", forwarded.head);
        assert_eq!(
            forwarded.header("cookie"),
            (header.0 == "cookie").then_some("theme=dark")
        );
    }
}

#[test]
fn a_wrong_empty_or_ambiguous_key_is_refused() {
    let site = Site::new([api_key()]);
    set_keys(&site, &[("ann", "s3cret"), ("empty", "")]);
    for (target, headers) in [
        ("/", &[][..]),
        ("/", &[("x-api-key", "s3cre")]),
        ("/", &[("x-api-key", "")]),
        ("/", &[("x-api-key", "s3cret"), ("x-api-key", "wrong")]),
        ("/", &[("cookie", "key=s3cret; key=wrong")]),
        ("/?key=s3cret&key=wrong", &[]),
        ("/?key=s3cret", &[("x-api-key", "wrong")]),
    ] {
        assert_eq!(
            site.get(target, headers).status(),
            401,
            "{target} {headers:?}"
        );
    }
}

#[test]
fn a_key_ends_with_its_secret() {
    let site = Site::new([api_key()]);
    let status = || site.get("/?key=s3cret", &[]).status();
    assert_eq!(status(), 500);
    set_keys(&site, &[("ann", "s3cret")]);
    assert_eq!(status(), 200);
    set_keys(&site, &[("ann", "new")]);
    assert_eq!(status(), 401);
    site.set_data(DataContent::ApiKeys, None);
    assert_eq!(status(), 500);
}

#[test]
fn the_access_log_has_no_key() {
    let log = AccessLog::keep();
    let site = Site::configured([api_key()], |config| config.access_log = true);
    set_keys(&site, &[("ann", "logged-key")]);
    assert_eq!(site.get("/logged?key=logged-key", &[]).status(), 200);
    log.has("/logged");
    log.lacks("logged-key");
}
