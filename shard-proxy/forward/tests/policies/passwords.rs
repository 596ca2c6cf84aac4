//! `basicAuth`.

use api_snapshot::config::{BasicAuth, Filter, PolicyField, Redirect};
use api_snapshot::policy_facts::{DataContent, PolicyData};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::site::{Message, Site, data_key, on_gateway, on_rule, strings, to_backend};

pub(crate) const PASSWORD: &str = "Hello world!";
pub(crate) const HASH: &str = "{SHA}00hq6RNueFa8QiEjhep5cJRHWAI=";

pub(crate) fn basic_auth() -> PolicyField {
    PolicyField::BasicAuth(BasicAuth {
        users: data_key(DataContent::Passwords),
        realm: "Shop".into(),
        user_header: Some("x-user".into()),
    })
}

pub(crate) fn set_users(site: &Site, users: &[(&str, &str)]) {
    let users = users
        .iter()
        .map(|(user, hash)| (user.to_string(), hash.to_string()));
    site.set_data(
        DataContent::Passwords,
        Some(PolicyData::Passwords(users.collect())),
    );
}

pub(crate) fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))
}

fn get_as(site: &Site, user: &str, password: &str) -> Message {
    site.get("/", &[("authorization", &basic(user, password))])
}

/// The hashes are from libxcrypt, Python and `openssl passwd`.
#[test]
fn each_form_of_hash_admits_only_its_password() {
    let site = Site::new([basic_auth()]);
    for (password, hash) in [
        (PASSWORD, HASH),
        (PASSWORD, "{PLAIN}Hello world!"),
        (PASSWORD, "{SSHA}M8XN+MyCuGNn0qVHAt++nhI4sBNzYWx0"),
        (
            PASSWORD,
            "$2a$04$abcdefghijklmnopqrstuuyeG8laUfZvsCmc.AE6qIDYSPGM2efmK",
        ),
        (
            PASSWORD,
            "$2b$05$abcdefghijklmnopqrstuu7nFISH/8YdwlXD3lw69A4iBUf6fvWAW",
        ),
        (
            "pä:ss",
            "$2y$04$abcdefghijklmnopqrstuuhC0bPoUtF5o8bp2gaL0R3/vQ51MSUoO",
        ),
        (PASSWORD, "$1$saltsalt$le8lFSqqnPaRFOlmAZpvH1"),
        (PASSWORD, "$apr1$saltsalt$6BwcdpRros16.J9J/tHRr/"),
        (
            "a password that is longer than sixteen bytes",
            "$apr1$x$lWAXPPpTNwmkWhArt/zPh0",
        ),
        (
            PASSWORD,
            "$5$saltstring$5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5",
        ),
        (
            PASSWORD,
            "$6$rounds=1000$short$BM3/GjEUABzKYsQf5Qb5BAuG3hyEj/vNWgdM4jw3CWiBptFRQUVDqFjOd2yMP3RtngUR3G9paxHlcOBgWVNJw.",
        ),
    ] {
        set_users(&site, &[("ann", hash)]);
        assert_eq!(get_as(&site, "ann", password).status(), 200, "{hash}");
        assert_eq!(get_as(&site, "ann", &password[1..]).status(), 401, "{hash}");
    }
}

#[test]
fn a_malformed_hash_refuses_all_clients() {
    let site = Site::new([basic_auth()]);
    for hash in [
        "",
        PASSWORD,
        "{SHA}",
        "$apr1$$",
        "$5$salt$",
        "$6$",
        "$2y$04$",
        "$2y$04$äääääääääääääääääääääääääää",
    ] {
        set_users(&site, &[("ann", hash)]);
        for password in ["", PASSWORD] {
            assert_eq!(get_as(&site, "ann", password).status(), 401, "{hash}");
        }
    }
}

#[test]
fn bad_credentials_get_the_challenge() {
    let site = Site::new([basic_auth()]);
    set_users(&site, &[("ann", HASH)]);
    let good = basic("ann", PASSWORD);
    for values in [
        vec![],
        strings(&["Basic"]),
        strings(&["Basic !!!"]),
        strings(&["Basic YW5u"]),
        vec![good.replace("Basic", "Bearer")],
        vec![good.clone(), good.clone()],
        // An unknown user is checked against the hash of a known one.
        vec![basic("bob", PASSWORD)],
        vec![basic("", PASSWORD)],
        vec![basic("ann", &"x".repeat(1000))],
    ] {
        let headers = Vec::from_iter(values.iter().map(|value| ("authorization", value.as_str())));
        let response = site.get("/", &headers);
        assert_eq!(response.status(), 401, "{values:?}");
        assert_eq!(
            response.header("www-authenticate"),
            Some(r#"Basic realm="Shop", charset="UTF-8""#)
        );
    }
    assert_eq!(site.backend.seen().len(), 0);
    let tolerated = good.replace("Basic", "bASIC").replace('=', "");
    assert_eq!(
        site.get("/", &[("authorization", &tolerated)]).status(),
        200
    );
}

#[test]
fn a_right_password_is_checked_once_until_its_secret_changes() {
    let site = Site::new([basic_auth()]);
    assert_eq!(get_as(&site, "ann", PASSWORD).status(), 500);
    set_users(&site, &[("ann", HASH), ("bob", HASH)]);
    for user in ["ann", "bob", "ann", "bob"] {
        assert_eq!(
            get_as(&site, user, PASSWORD).forwarded().header("x-user"),
            Some(user)
        );
    }
    assert_eq!(site.events("password_checked"), 2);
    set_users(&site, &[("bob", HASH)]);
    assert_eq!(get_as(&site, "ann", PASSWORD).status(), 401);
    assert_eq!(get_as(&site, "bob", PASSWORD).status(), 200);
    for data in [
        Some(PolicyData::Unusable),
        Some(PolicyData::Passwords(vec![])),
        None,
    ] {
        site.set_data(DataContent::Passwords, data);
        assert_eq!(get_as(&site, "bob", PASSWORD).status(), 500);
    }
}

#[test]
fn a_client_cannot_send_the_identity_header_on_any_path() {
    let site = Site::new([]);
    set_users(&site, &[("ann", HASH)]);
    let mut open = on_rule(1, []);
    open.merging.disabled = strings(&["basicAuth"]);
    site.serve(
        vec![to_backend("/"), to_backend("/open")],
        [on_gateway([basic_auth()]), open],
    );
    let credentials = basic("ann", PASSWORD);
    let forged = [
        ("authorization", credentials.as_str()),
        ("X-User", "forged"),
        ("x-user", "forged"),
        ("x_user", "forged"),
        ("x.user", "forged"),
        ("transfer-encoding", "chunked"),
        ("trailer", "x-user"),
    ];
    // The first request waits for its check, and the second one does not.
    for (path, user) in [("/", Some("ann")), ("/", Some("ann")), ("/open", None)] {
        let mut stream = site.send(
            "POST",
            path,
            &forged,
            "1\r\nx\r\n0\r\nx-user: forged\r\n\r\n",
        );
        let response = Message::read(&mut stream);
        assert_eq!(response.forwarded().header("x-user"), user);
        assert!(!response.text().contains("forged"), "{}", response.text());
    }
    let nominating = [forged[0], ("connection", "x-user")];
    assert_eq!(
        site.get("/", &nominating).forwarded().header("x-user"),
        Some("ann")
    );
}

#[test]
fn a_user_header_cannot_change_the_framing_or_the_host() {
    for name in ["content-length", "content_length", "host"] {
        let site = Site::new([PolicyField::BasicAuth(BasicAuth {
            users: data_key(DataContent::Passwords),
            realm: "Shop".into(),
            user_header: Some(name.into()),
        })]);
        set_users(&site, &[("1", HASH)]);
        let credentials = basic("1", PASSWORD);
        let headers = [
            ("authorization", credentials.as_str()),
            ("content-length", "3"),
        ];
        let forwarded = Message::read(&mut site.send("POST", "/", &headers, "abc")).forwarded();
        assert_eq!(
            (forwarded.header("host"), forwarded.body_text()),
            (Some("a.test"), "abc")
        );
    }
}

#[test]
fn a_flood_of_wrong_passwords_gets_429_while_known_users_pass() {
    let site = Site::new([basic_auth()]);
    let slow = "$2y$10$abcdefghijklmnopqrstuuyeG8laUfZvsCmc.AE6qIDYSPGM2efmK";
    set_users(&site, &[("ann", HASH), ("bob", slow)]);
    assert_eq!(get_as(&site, "ann", PASSWORD).status(), 200);
    let send = |number: u32| {
        let credentials = basic("bob", &number.to_string());
        site.send("GET", "/", &[("authorization", &credentials)], "")
    };
    let streams = Vec::from_iter((0..100).map(send));
    assert_eq!(get_as(&site, "ann", PASSWORD).status(), 200);
    let statuses = Vec::from_iter(
        streams
            .into_iter()
            .map(|mut stream| Message::read(&mut stream).status()),
    );
    let count = |status| statuses.iter().filter(|own| **own == status).count() as u64;
    assert!(
        count(429) > 0 && count(401) + count(429) == 100,
        "{statuses:?}"
    );
    assert_eq!(site.events("password_checked"), 1 + count(401));
}

#[test]
fn an_unknown_user_costs_a_check_as_a_known_one_does() {
    let site = Site::new([basic_auth()]);
    set_users(&site, &[("ann", HASH)]);
    assert_eq!(get_as(&site, "bob", PASSWORD).status(), 401);
    assert_eq!(site.events("password_checked"), 1);
}

#[test]
fn a_redirect_to_https_asks_for_no_password_in_clear_text() {
    let site = Site::new([]);
    set_users(&site, &[("ann", HASH)]);
    for (scheme, hostname, expected) in [
        ("https", None, 301),
        ("https", Some("hidden.test"), 401),
        ("http", None, 401),
    ] {
        let redirect = Filter::Redirect(Redirect {
            scheme: Some(scheme.into()),
            hostname: hostname.map(Into::into),
            path: None,
            port: None,
            status: 301,
        });
        site.serve(
            vec![crate::support::rule("/", &[], vec![redirect])],
            [on_gateway([basic_auth()])],
        );
        assert_eq!(
            site.get("/", &[]).status(),
            expected,
            "{scheme} {hostname:?}"
        );
    }
}
