//! Clients resume TLS sessions on other shards.

use std::io::{Read, Write};
use std::sync::Arc;

use crate::support::{Shard, block_on, certificate, listener, set_certificate};
use api::GatewayKey;
use api_snapshot::facts::Certificate;
use rustls::pki_types::ServerName;
use rustls::{
    ClientConfig, ClientConnection, HandshakeKind, RootCertStore, SupportedProtocolVersion,
};

/// A shard that serves a Gateway with this certificate.
fn shard(certificate: &Certificate, gateway: &str) -> Shard {
    let mut shard = Shard::serving(
        vec![],
        vec![],
        |_| {},
        |plane| set_certificate(plane, "cert", certificate),
    );
    block_on(shard.plane.remove(&shard.gateway));
    shard.gateway = GatewayKey::new(gateway, "edge");
    shard.serve(vec![("web", listener(None, Some("cert")))], vec![]);
    shard
}

fn client(
    certificate: &Certificate,
    version: &'static SupportedProtocolVersion,
) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    roots.add(certificate.chain[0].clone().into()).unwrap();
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[version])
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    Arc::new(config)
}

/// Sends a request, and returns whether the session was resumed.
fn resumes(shard: &Shard, client: &Arc<ClientConfig>) -> bool {
    let name = ServerName::try_from("shop.test").unwrap();
    let connection = ClientConnection::new(Arc::clone(client), name).unwrap();
    let mut stream = rustls::StreamOwned::new(connection, shard.connect().0);
    let request = b"GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n";
    stream.write_all(request).unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 404"), "{response}");
    stream.conn.handshake_kind() == Some(HandshakeKind::Resumed)
}

#[test]
fn every_shard_of_a_gateway_resumes_a_session_but_no_other_gateway_does() {
    let cert = certificate("shop.test");
    let (first, second) = (shard(&cert, "shop"), shard(&cert, "shop"));
    let other = shard(&cert, "other");
    let tls13 = client(&cert, &rustls::version::TLS13);
    assert!(!resumes(&first, &tls13));
    assert!(resumes(&first, &tls13));
    assert!(resumes(&second, &tls13));
    assert!(!resumes(&other, &tls13), "same certificate, another tenant");
    // A session of TLS 1.2 would not keep its secrets if the keys could be derived.
    let tls12 = client(&cert, &rustls::version::TLS12);
    assert!(!resumes(&first, &tls12));
    assert!(resumes(&first, &tls12));
    assert!(!resumes(&second, &tls12));
}

#[test]
fn only_the_renewal_of_its_own_certificate_ends_the_sessions_of_a_listener() {
    let cert = certificate("shop.test");
    let (shard, tls13) = (shard(&cert, "shop"), client(&cert, &rustls::version::TLS13));
    assert!(!resumes(&shard, &tls13));
    let (mut own, neighbour) = (
        listener(None, Some("cert")),
        listener(Some("wiki.test"), Some("wiki")),
    );
    for _ in 0..2 {
        set_certificate(&shard.plane, "wiki", &certificate("wiki.test"));
        shard.serve(
            vec![("web", own.clone()), ("wiki", neighbour.clone())],
            vec![],
        );
        assert!(resumes(&shard, &tls13));
    }
    own.certificates.extend(neighbour.certificates);
    shard.serve(vec![("web", own)], vec![]);
    assert!(!resumes(&shard, &tls13));
}
