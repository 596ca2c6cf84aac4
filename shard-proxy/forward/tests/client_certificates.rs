//! Listeners that validate the certificates of clients.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use crate::support;
use crate::support::tls::{Authority, Identity};
use crate::support::{Shard, WAIT, rule};
use api::{CertificateKey, TrustBundleKey, TrustBundleKind};
use api_snapshot::config::{ClientValidation, ListenerSpec};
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
