//! TLS connections to endpoints.

use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use crate::support;
use crate::support::tls::{Authority, Identity};
use crate::support::{Shard, backend_key, rule};
use api::{CertificateKey, TrustBundleKey, TrustBundleKind};
use api_snapshot::config::{BackendTarget, BackendTls, CertificateName, RuleSpec, Trust};
use api_snapshot::facts::BackendProtocol;
use rustls::server::WebPkiClientVerifier;
use rustls::{ServerConfig, ServerConnection, StreamOwned};

/// Responds to each request with the server name of the handshake, the number of certificates of the client, and the number of the request
/// on its connection. `clients` is the authority that must have issued the certificates of clients.
fn endpoint(identity: Identity, clients: Option<&Authority>) -> SocketAddr {
    let builder = ServerConfig::builder();
    let builder = match clients {
        Some(authority) => {
            let verifier = WebPkiClientVerifier::builder(authority.roots());
            builder.with_client_cert_verifier(verifier.build().unwrap())
        }
        None => builder.with_no_client_auth(),
    };
    let mut config = builder
        .with_single_cert(identity.chain, identity.key)
        .unwrap();
    config.alpn_protocols = vec![b"http/1.1".to_vec()];
    let config = Arc::new(config);
    let listener = TcpListener::bind((support::own_address(), 0)).unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let config = Arc::clone(&config);
            std::thread::spawn(move || answer(stream, config));
        }
    });
    address
}

fn answer(stream: TcpStream, config: Arc<ServerConfig>) -> Option<()> {
    let connection = ServerConnection::new(config).ok()?;
    let mut stream = BufReader::new(StreamOwned::new(connection, stream));
    for request in 1.. {
        let mut line = String::new();
        while line != "\r\n" {
            line.clear();
            if stream.read_line(&mut line).ok()? == 0 {
                return None;
            }
        }
        let connection = &stream.get_ref().conn;
        let name = connection.server_name().unwrap_or("none");
        let certificates = connection.peer_certificates().map_or(0, <[_]>::len);
        let body = format!("{name} {certificates} {request}");
        let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", body.len());
        let stream = stream.get_mut();
        stream.write_all((head + &body).as_bytes()).ok()?;
    }
    None
}

fn bundle(name: &str) -> TrustBundleKey {
    TrustBundleKey {
        kind: TrustBundleKind::ConfigMap,
        namespace: "shop".into(),
        name: name.into(),
    }
}

fn settings() -> BackendTls {
    BackendTls {
        server_name: "app.test".into(),
        names: Vec::new(),
        trust: Trust::Bundles(vec![bundle("ca")]),
        client_certificate: None,
    }
}

/// A rule for `prefix` that connects to the backend `app` with these settings.
fn through(prefix: &str, tls: BackendTls) -> RuleSpec {
    let mut rule = rule(prefix, &[("app", 1)], vec![]);
    rule.backends[0].target = BackendTarget::Tls(backend_key("app"), Box::new(tls));
    rule
}

fn shard(rules: Vec<RuleSpec>, authority: &Authority, endpoint: SocketAddr) -> Shard {
    let shard = Shard::serving(
        vec![("web", support::listener(None, None))],
        rules,
        |_| {},
        |plane| plane.change_authorities([(&bundle("ca"), Some(&authority.bundle()))]),
    );
    shard.backend("app", BackendProtocol::Http1, &[endpoint]);
    shard
}

fn get(shard: &Shard, path: &str) -> String {
    let request = format!("GET {path} HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n");
    let response = shard.ask(request.as_bytes());
    let (head, body) = response.split_once("\r\n\r\n").unwrap();
    match head.split(' ').nth(1) {
        Some("200") => body.to_owned(),
        status => status.unwrap().to_owned(),
    }
}

#[test]
fn the_name_in_the_certificate_is_verified() {
    let authority = Authority::new("own");
    let identity = authority.issue(&["app.test", "*.apps.test", "spiffe://test/app"]);
    let with = |names: &[CertificateName]| BackendTls {
        // Only the name for the handshake.
        server_name: "other.test".into(),
        names: names.to_vec(),
        ..settings()
    };
    let uri = |uri: &str| CertificateName::Uri(uri.into());
    let dns = |name: &str| CertificateName::Dns(name.into());
    let rules = vec![
        through("/name", settings()),
        through("/wrong-name", with(&[])),
        through("/uri", with(&[dns("no.test"), uri("spiffe://test/app")])),
        through("/wrong-uri", with(&[uri("spiffe://test/app2")])),
        through("/dns", with(&[dns("app.test")])),
        through("/wildcard", with(&[dns("*.apps.test")])),
        through("/wrong-wildcard", with(&[dns("*.test")])),
        through(
            "/unknown-authority",
            BackendTls {
                trust: Trust::Bundles(vec![bundle("missing")]),
                ..settings()
            },
        ),
        through(
            "/system",
            BackendTls {
                trust: Trust::System,
                ..settings()
            },
        ),
    ];
    let shard = shard(rules, &authority, endpoint(identity, None));
    for (path, expected) in [
        ("/name", "app.test 0 1"),
        ("/wrong-name", "503"),
        ("/uri", "other.test 0 1"),
        ("/wrong-uri", "503"),
        ("/dns", "other.test 0 1"),
        ("/wildcard", "other.test 0 1"),
        ("/wrong-wildcard", "503"),
        ("/unknown-authority", "503"),
        ("/system", "503"),
        // Failures of other settings do not affect this one, and its connection is used again.
        ("/name", "app.test 0 2"),
    ] {
        assert_eq!(get(&shard, path), expected, "{path}");
    }
}

#[test]
fn connections_are_not_used_again_after_their_authority_was_removed() {
    let authority = Authority::new("own");
    let identity = authority.issue(&["app.test"]);
    let endpoint = endpoint(identity, None);
    let shard = shard(vec![through("/", settings())], &authority, endpoint);
    let change = |authority: Option<&Authority>| {
        let bundle_now = authority.map(Authority::bundle).unwrap_or_default();
        let changes = [(&bundle("ca"), Some(&bundle_now))];
        shard.plane.change_authorities(changes);
    };
    assert_eq!(get(&shard, "/"), "app.test 0 1");
    assert_eq!(get(&shard, "/"), "app.test 0 2");
    change(None);
    assert_eq!(get(&shard, "/"), "503");
    change(Some(&Authority::new("own")));
    assert_eq!(get(&shard, "/"), "503", "another key with the same name");
    change(Some(&authority));
    assert_eq!(get(&shard, "/"), "app.test 0 1");
}

#[test]
fn an_endpoint_gets_the_certificate_of_the_gateway() {
    let authority = Authority::new("own");
    let endpoint = endpoint(authority.issue(&["app.test"]), Some(&authority));
    let key = CertificateKey::new("shop", "own");
    let with_certificate = BackendTls {
        client_certificate: Some(key.clone()),
        ..settings()
    };
    let rules = vec![
        through("/with", with_certificate),
        through("/without", settings()),
    ];
    let shard = shard(rules, &authority, endpoint);
    let own = authority.issue(&["gateway.test"]).fact(&["gateway.test"]);
    let errors = shard.plane.change_certificates([(&key, Some(&own))]);
    assert!(errors.is_empty(), "{errors:?}");
    assert_eq!(get(&shard, "/with"), "app.test 1 1");
    // With TLS 1.3, the endpoint refuses the client only after the handshake.
    assert!(["502", "503"].contains(&&*get(&shard, "/without")));
    assert_eq!(get(&shard, "/with"), "app.test 1 2");
}
