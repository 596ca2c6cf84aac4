//! The server name selects the TLS settings, as it does over TCP.

use std::net::UdpSocket;
use std::time::Duration;

use api::{CertificateKey, TrustBundleKey, TrustBundleKind};
use api_snapshot::config::{
    ClientField, ClientValidation, ForwardedCertificates, ListenerProtocol, TlsMode, TlsParameters,
};
use api_telemetry::names;

use super::Site;
use crate::support::http3::{Client, client_config, endpoint, http3_listener};
use crate::support::tls::Authority;
use crate::support::{block_on, set_certificate, until};

/// The status of a request on a new connection.
async fn status(site: &Site, config: quinn::ClientConfig, host: &str, target: &str) -> Option<u16> {
    let client = Client::connect(&endpoint(config), site.shard.address, host)
        .await
        .ok()?;
    Some(client.get(target).await.ok()?.status().as_u16())
}

#[test]
fn each_listener_of_a_port_has_its_certificate_and_its_validation_of_clients() {
    let (site, others, clients) = (
        Site::new(),
        Authority::new("others"),
        Authority::new("clients"),
    );
    let bundle = TrustBundleKey {
        kind: TrustBundleKind::Secret,
        namespace: "shop".into(),
        name: "clients".into(),
    };
    site.shard
        .plane
        .change_authorities([(&bundle, Some(&clients.bundle()))]);
    set_certificate(
        &site.shard.plane,
        "other",
        &others.issue(&["b.test"]).fact(&["b.test"]),
    );
    let mut protected = http3_listener(
        Some("a.test"),
        &[ClientField::ClientCertificate(ForwardedCertificates::Leaf)],
    );
    protected.client_validation = Some(ClientValidation {
        trust: vec![bundle],
        required: true,
    });
    let mut open = http3_listener(Some("b.test"), &[]);
    open.certificates = vec![CertificateKey::new("shop", "other")];
    site.serve(vec![("web", protected), ("open", open)]);
    block_on(async {
        let with = |issuer: Option<&Authority>| {
            client_config(&site.servers, issuer.map(|of| of.issue(&["client.test"])))
        };
        assert_eq!(
            status(&site, with(Some(&clients)), "a.test", "/2").await,
            Some(200)
        );
        assert_eq!(
            status(&site, with(Some(&others)), "a.test", "/2").await,
            None
        );
        assert_eq!(status(&site, with(None), "a.test", "/2").await, None);
        let anonymous = || client_config(&others, None);
        assert_eq!(status(&site, anonymous(), "b.test", "/2").await, Some(404));
        assert_eq!(
            status(&site, anonymous(), "b.test", "a.test/2").await,
            Some(421)
        );
    });
    let seen = site.backend.seen();
    assert!(
        seen.len() == 1 && seen[0].contains("client-cert: :"),
        "{seen:?}"
    );
}

#[test]
fn a_listener_that_cannot_serve_http3_is_refused_and_not_advertised() {
    let site = Site::new();
    let only_tls12 = ClientField::Tls(TlsParameters {
        allows_tls12: true,
        allows_tls13: false,
        cipher_suites: vec![0xc02b],
        groups: vec![23],
    });
    let mut passthrough = http3_listener(Some("b.test"), &[]);
    passthrough.protocol = ListenerProtocol::Tls(TlsMode::Passthrough);
    let https = |field| http3_listener(Some("b.test"), &[field]);
    let others = [
        https(only_tls12),
        https(ClientField::Alpn(vec!["http/1.1".into()])),
        passthrough,
        http3_listener(Some("c.test"), &[]),
    ];
    for (count, other) in (1..).zip(others) {
        let is_https = other.protocol == ListenerProtocol::Https
            && other.hostname.as_deref() == Some("b.test");
        site.serve(vec![
            ("web", http3_listener(Some("a.test"), &[])),
            ("other", other),
        ]);
        block_on(async {
            let config = || client_config(&site.servers, None);
            assert_eq!(status(&site, config(), "a.test", "/2").await, Some(200));
            assert_eq!(status(&site, config(), "b.test", "/2").await, None);
            until(|| {
                site.shard
                    .counter(names::CONNECTION_FAILURES, "no_listener")
                    == count
            })
            .await;
        });
        assert!(!is_https || !site.head_over_tcp("b.test").contains("h3="));
    }
}

#[test]
fn a_policy_can_forbid_the_cipher_of_the_first_packets() {
    let site = Site::new();
    let only_chacha = ClientField::Tls(TlsParameters {
        allows_tls12: false,
        allows_tls13: true,
        cipher_suites: vec![0x1303],
        groups: vec![29],
    });
    site.serve(vec![("web", http3_listener(None, &[only_chacha]))]);
    assert_eq!(
        block_on(status(
            &site,
            client_config(&site.servers, None),
            "a.test",
            "/2"
        )),
        Some(200)
    );
}

/// Sends the first packet of new connections, as a client with a forged address does. It reads no answer.
pub(super) async fn send_first_packets(site: &Site, count: usize) {
    let relay = UdpSocket::bind("127.0.0.1:0").unwrap();
    relay.set_nonblocking(true).unwrap();
    let relay = tokio::net::UdpSocket::from_std(relay).unwrap();
    let (endpoint, source) = (site.endpoint(), UdpSocket::bind("127.0.0.1:0").unwrap());
    // An earlier connection can send further packets. The ID that the client chooses for the server tells them apart.
    let (mut packet, mut seen) = ([0; 1500], std::collections::HashSet::new());
    for _ in 0..count {
        let _connecting = endpoint
            .connect(relay.local_addr().unwrap(), "a.test")
            .unwrap();
        let length = loop {
            let length = relay.recv(&mut packet).await.unwrap();
            if seen.insert(packet[6..14].to_vec()) {
                break length;
            }
        };
        source
            .send_to(&packet[..length], site.shard.address)
            .unwrap();
    }
}

#[test]
fn unfinished_handshakes_are_few_and_end_and_real_clients_still_connect() {
    let site = Site::with(|config| config.tls_handshake_timeout = Duration::from_secs(5));
    block_on(async {
        site.connect().await.get("/2").await.unwrap();
        send_first_packets(&site, 80).await;
        until(|| site.events("retry") > 0).await;
        assert!(site.shard.plane.load().connections <= 1 + 64);
        assert_eq!(site.connect().await.get("/2").await.unwrap().status(), 200);
        until(|| site.shard.plane.load().connections == 0).await;
    });
}

#[test]
fn noise_gets_no_larger_answer_and_no_state() {
    let site = Site::new();
    let client = block_on(async { site.connect().await.get("/2").await.is_ok() });
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket
        .set_read_timeout(Some(Duration::from_millis(1)))
        .unwrap();
    let mut random = 1_u64;
    for length in (0..1400).step_by(7) {
        let mut packet = Vec::from_iter((0..length).map(|_| {
            random = random
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            (random >> 33) as u8
        }));
        // A third begins as the first packet of a connection does.
        if length % 3 == 0 && length > 20 {
            packet[..6].copy_from_slice(b"\xc0\0\0\0\x01\x08");
            packet[14..16].fill(0);
        }
        socket.send_to(&packet, site.shard.address).unwrap();
        // The packets grow, so a late answer is no exception.
        assert!(socket.recv(&mut [0; 2000]).unwrap_or(0) <= length);
    }
    assert!(client && block_on(async { site.connect().await.get("/2").await.is_ok() }));
    assert_eq!(site.events("connected"), 2);
}
