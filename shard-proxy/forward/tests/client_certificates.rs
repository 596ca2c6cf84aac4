//! Listeners that validate the certificates of clients.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use crate::external_auth::{auth, field, grpc_authorizer_that};
use crate::support;
use crate::support::tls::{Authority, Identity};
use crate::support::{Shard, WAIT, rule};
use api::{CertificateKey, TrustBundleKey, TrustBundleKind};
use api_snapshot::config::{AuthProtocol, ClientValidation, ListenerSpec};
use api_snapshot::facts::BackendProtocol::Http1;
use rustls::{ClientConfig, ClientConnection, HandshakeKind, StreamOwned};

fn bundle() -> TrustBundleKey {
    TrustBundleKey {
        kind: TrustBundleKind::Secret,
        namespace: "shop".into(),
        name: "clients".into(),
    }
}

fn listener(required: bool) -> ListenerSpec {
    ListenerSpec {
        client_validation: Some(ClientValidation {
            trust: vec![bundle()],
            required,
        }),
        ..support::listener(None, Some("server"))
    }
}

fn client(servers: &Authority, identity: Option<Identity>) -> Arc<ClientConfig> {
    let builder = ClientConfig::builder().with_root_certificates(servers.roots());
    Arc::new(match identity {
        Some(own) => builder.with_client_auth_cert(own.chain, own.key).unwrap(),
        None => builder.with_no_client_auth(),
    })
}

type TlsStream = StreamOwned<ClientConnection, TcpStream>;

fn connect(shard: &Shard, config: &Arc<ClientConfig>) -> TlsStream {
    let name = "server.test".try_into().unwrap();
    let connection = ClientConnection::new(Arc::clone(config), name).unwrap();
    let stream: TcpStream = shard.connect().0;
    stream.set_read_timeout(Some(WAIT)).unwrap();
    StreamOwned::new(connection, stream)
}

/// Whether a client gets a response.
fn is_served(shard: &Shard, config: &Arc<ClientConfig>) -> bool {
    let mut stream = connect(shard, config);
    let request = b"GET / HTTP/1.1\r\nHost: server.test\r\nConnection: close\r\n\r\n";
    let mut response = Vec::new();
    let sent = stream.write_all(request);
    let received = sent.and_then(|()| stream.read_to_end(&mut response));
    received.is_ok() && response.starts_with(b"HTTP/1.1 ")
}

#[test]
fn only_clients_with_a_valid_certificate_are_served_unless_the_fallback_is_allowed() {
    let (servers, clients) = (Authority::new("servers"), Authority::new("clients"));
    let certificate = servers.issue(&["server.test"]).fact(&["server.test"]);
    let rules = || vec![rule("/", &[], vec![])];
    let shard = Shard::serving(
        vec![("web", listener(true))],
        rules(),
        |_| {},
        |plane| {
            let key = CertificateKey::new("shop", "server");
            plane.change_certificates([(&key, Some(&certificate))]);
            plane.change_authorities([(&bundle(), Some(&clients.bundle()))]);
        },
    );
    let valid = client(&servers, Some(clients.issue(&["client.test"])));
    let others = [
        client(
            &servers,
            Some(Authority::new("clients").issue(&["client.test"])),
        ),
        client(&servers, None),
    ];
    let serves_others = |expected: bool| {
        for other in &others {
            assert_eq!(is_served(&shard, other), expected);
        }
    };
    assert!(is_served(&shard, &valid));
    serves_others(false);
    // A resumed session would not be validated again.
    shard.plane.change_authorities([(&bundle(), None)]);
    assert!(!is_served(&shard, &valid));
    shard.serve(vec![("web", listener(false))], rules());
    assert!(is_served(&shard, &valid));
    serves_others(true);
    let clients_now = clients.bundle();
    shard
        .plane
        .change_authorities([(&bundle(), Some(&clients_now))]);
    shard.serve(vec![("web", listener(true))], rules());
    assert!(is_served(&shard, &valid));
    serves_others(false);
}

#[test]
fn a_new_validation_applies_to_open_connections() {
    let (servers, clients) = (Authority::new("servers"), Authority::new("clients"));
    let certificate = servers.issue(&["server.test"]).fact(&["server.test"]);
    let rules = || vec![rule("/", &[], vec![])];
    let shard = Shard::serving(
        vec![("web", support::listener(None, Some("server")))],
        rules(),
        |_| {},
        |plane| {
            let key = CertificateKey::new("shop", "server");
            plane.change_certificates([(&key, Some(&certificate))]);
            plane.change_authorities([(&bundle(), Some(&clients.bundle()))]);
        },
    );
    let status = |stream: &mut TlsStream| {
        let request = b"GET / HTTP/1.1\r\nHost: server.test\r\n\r\n";
        stream.write_all(request).unwrap();
        let mut response = vec![0; 4096];
        let length = stream.read(&mut response).unwrap();
        String::from_utf8(response[9..length].to_vec()).unwrap()
    };
    let mut open = connect(&shard, &client(&servers, None));
    let before = status(&mut open);
    assert!(!before.starts_with("421"), "{before}");
    shard.serve(vec![("web", listener(true))], rules());
    let after = status(&mut open).to_ascii_lowercase();
    assert!(
        after.starts_with("421") && after.contains("connection: close"),
        "{after}"
    );
    // The same with a certificate whose authority is not trusted any more.
    let valid = client(&servers, Some(clients.issue(&["client.test"])));
    let mut open = connect(&shard, &valid);
    assert!(!status(&mut open).starts_with("421"));
    assert_ne!(open.conn.handshake_kind(), Some(HandshakeKind::Resumed));
    let other = Authority::new("clients").bundle();
    shard.plane.change_authorities([(&bundle(), Some(&other))]);
    assert!(status(&mut open).starts_with("421"));
}

#[test]
fn a_grpc_authorizer_gets_the_name_of_a_verified_client() {
    const OK: &[u8] = &[0, 0, 0, 0, 2, 0x0a, 0];
    const PERMISSION_DENIED: &[u8] = &[0, 0, 0, 0, 4, 0x0a, 2, 0x08, 7];
    let (servers, clients, others) = (
        Authority::new("servers"),
        Authority::new("clients"),
        Authority::new("others"),
    );
    let certificate = servers.issue(&["server.test"]).fact(&["server.test"]);
    for (required, issuer, name, expected) in [
        (true, &clients, "ann.test", 200),
        (true, &clients, "bob.test", 403),
        (false, &others, "ann.test", 403),
    ] {
        let rules = vec![rule("/", &[("a", 1)], vec![auth(AuthProtocol::Grpc, 0)])];
        let shard = Shard::serving(
            vec![("web", listener(required))],
            rules,
            |_| {},
            |plane| {
                plane.change_certificates([(
                    &CertificateKey::new("shop", "server"),
                    Some(&certificate),
                )]);
                plane.change_authorities([(&bundle(), Some(&clients.bundle()))]);
            },
        );
        let authorizer = grpc_authorizer_that(|call| {
            let principal = field(4, b"ann.test");
            let is_ann = call.windows(principal.len()).any(|part| part == principal);
            (if is_ann { OK } else { PERMISSION_DENIED }, Some(0))
        });
        let backend = support::Scripted::ok();
        shard.backend("a", Http1, &[backend.address]);
        shard.backend("auth", Http1, &[authorizer]);
        let mut stream = connect(&shard, &client(&servers, Some(issuer.issue(&[name]))));
        stream
            .write_all(b"GET / HTTP/1.1\r\nHost: server.test\r\nConnection: close\r\n\r\n")
            .unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert_eq!(support::status(&response), expected, "{required} {name}");
    }
}
