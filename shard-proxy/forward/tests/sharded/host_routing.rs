//! HTTPS from a proxy that sends one server name for all hosts, or none.

use std::sync::Arc;

use api::{TrustBundleKey, TrustBundleKind};
use api_snapshot::config::{
    ClientField, ClientSetting, ClientValidation, ListenerProtocol, NginxHeaders, TlsParameters,
};
use bytes::Bytes;
use futures::executor::block_on;
use h2::client::SendRequest;
use rustls::crypto::aws_lc_rs::{ALL_CIPHER_SUITES, ALL_KX_GROUPS};
use rustls::{ClientConfig, version};

use super::clear_text::{call, grpc_member, post};
use super::pool::{HTTPS, Member, Pool, answerer, exchange, get, is_last};
use crate::support::tls::Authority;
use crate::support::websocket::HANDSHAKE;
use crate::support::{self, status, wait_for};

fn with_field(mut member: Member, field: &ClientField) -> Member {
    for listener in member.listeners() {
        listener.client_settings.push(ClientSetting {
            policy: api::Kind::ClientPolicy.object("platform", "nginx"),
            field: field.clone(),
        });
    }
    member
}

fn as_nginx(member: Member) -> Member {
    with_field(member, &ClientField::IngressNginx(NginxHeaders::default()))
}

fn ingress(name: &'static str, hostname: &str) -> Member {
    as_nginx(Member::new(name, hostname))
}

/// The shards of the member of the server name, and of the member of the host. The first shard
/// accepts the client.
const PLACES: [(u32, u32); 5] = [(0, 0), (0, 1), (1, 0), (1, 1), (1, 2)];

#[test]
fn one_connection_reaches_the_hosts_of_all_ingresses_wherever_they_are_served() {
    for (of_name, of_host) in PLACES {
        let pool = Pool::new(3);
        pool.add(&ingress("a", "a.test"), &[of_name]);
        pool.add(&ingress("b", "b.test"), &[of_host]);
        let mut stream = pool.tls("a.test");
        for name in ["a", "b", "b", "a", "b"] {
            let answer = get(&mut stream, &format!("{name}.test"));
            assert_eq!(answerer(&answer), name, "{of_name} {of_host}");
            assert!(answer.contains("x-forwarded-proto: https"), "{answer}");
            assert!(!answer.contains("shardway-member"), "{answer}");
        }
        let answer = exchange(&mut stream, &post("b.test", 3_000_000));
        assert_eq!(answer.rsplit('\n').next().unwrap().len(), 3_000_000);
        let handshake = HANDSHAKE.replace("a.test", "b.test");
        assert_eq!(status(&exchange(&mut stream, &handshake)), 101);
        assert_eq!(exchange(&mut stream, "echo\r\n\r\n"), "echo\r\n\r\n");
        drop(stream);
        pool.wait_until_idle();
    }
}

#[test]
fn a_connection_without_a_server_name_reaches_a_named_host() {
    for (of_name, of_host) in PLACES {
        let mut pool = Pool::new(3);
        pool.tls.enable_sni = false;
        let mut any = ingress("any", "a.test");
        any.listeners()
            .for_each(|listener| listener.hostname = None);
        pool.add(&any, &[of_name]);
        pool.add(&ingress("b", "b.test"), &[of_host]);
        let mut stream = pool.tls("a.test");
        for (host, name) in [("b.test", "b"), ("a.test", "any"), ("b.test", "b")] {
            assert_eq!(answerer(&get(&mut stream, host)), name);
        }
    }
}

#[test]
fn both_listeners_must_route_by_host() {
    for (of_name, of_host) in PLACES {
        let pool = Pool::new(3);
        pool.add(&ingress("a", "a.test"), &[of_name]);
        pool.add(&Member::new("b", "b.test"), &[of_host]);
        assert_eq!(answerer(&get(&mut pool.tls("a.test"), "b.test")), "421");
        assert_eq!(answerer(&get(&mut pool.tls("b.test"), "a.test")), "421");
    }
}

#[test]
fn a_listener_that_validates_clients_neither_gets_nor_gives_requests() {
    let bundle = TrustBundleKey {
        kind: TrustBundleKind::Secret,
        namespace: "b".into(),
        name: "clients".into(),
    };
    for (required, shard) in [(true, 0), (true, 1), (false, 0), (false, 1)] {
        let pool = Pool::new(2);
        let mut validating = as_nginx(Member::with_ports("b", "b.test", &[HTTPS]));
        for listener in validating.listeners() {
            listener.client_validation = Some(ClientValidation {
                trust: vec![bundle.clone()],
                required,
            });
        }
        let authorities = Authority::new("clients").bundle();
        pool.shards[shard as usize].change_authorities([(&bundle, Some(&authorities))]);
        pool.add(&ingress("a", "a.test"), &[0]);
        pool.add(&validating, &[shard]);
        assert_eq!(answerer(&get(&mut pool.tls("a.test"), "b.test")), "421");
        let refusal = if required { "closed" } else { "421" };
        assert_eq!(answerer(&get(&mut pool.tls("b.test"), "a.test")), refusal);
    }
}

#[test]
fn the_handshake_must_satisfy_the_tls_policy_of_the_host() {
    let only_tls13 = ClientField::Tls(TlsParameters {
        allows_tls12: false,
        allows_tls13: true,
        cipher_suites: ALL_CIPHER_SUITES
            .iter()
            .map(|suite| suite.suite().into())
            .collect(),
        groups: ALL_KX_GROUPS
            .iter()
            .map(|group| group.name().into())
            .collect(),
    });
    for shard in [0, 1] {
        let mut pool = Pool::new(2);
        pool.add(&ingress("a", "a.test"), &[0]);
        let mut strict = with_field(ingress("b", "b.test"), &only_tls13);
        for listener in strict.listeners() {
            if listener.protocol == ListenerProtocol::Http {
                listener.client_settings.clear();
            }
        }
        pool.add(&strict, &[shard]);
        assert_eq!(answerer(&get(&mut pool.tls("a.test"), "b.test")), "b");
        pool.tls = ClientConfig::builder_with_provider(Arc::clone(pool.tls.crypto_provider()))
            .with_protocol_versions(&[&version::TLS12])
            .unwrap()
            .with_root_certificates(pool.roots.clone())
            .with_no_client_auth();
        let mut old = pool.tls("a.test");
        assert_eq!(answerer(&get(&mut old, "a.test")), "a");
        assert_eq!(answerer(&get(&mut old, "b.test")), "421");
    }
}

async fn http2_client(pool: &Pool, server_name: &'static str) -> SendRequest<Bytes> {
    let mut config = pool.tls.clone();
    config.alpn_protocols = vec![b"h2".to_vec()];
    let stream = pool.connect(0, HTTPS);
    stream.set_nonblocking(true).unwrap();
    let stream = tokio::net::TcpStream::from_std(stream).unwrap();
    let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
    let stream = connector.connect(server_name.try_into().unwrap(), stream);
    let (client, connection) = h2::client::handshake(stream.await.unwrap()).await.unwrap();
    tokio::spawn(connection);
    client
}

#[test]
fn a_connection_of_http2_carries_the_requests_of_several_tenants() {
    for (of_name, of_host) in PLACES {
        let pool = Pool::new(3);
        pool.add(&as_nginx(grpc_member("a", "a.test")), &[of_name]);
        pool.add(&as_nginx(grpc_member("b", "b.test")), &[of_host]);
        support::block_on(async {
            for (first, second) in [("a.test", "b.test"), ("b.test", "a.test")] {
                let client = http2_client(&pool, "a.test").await;
                let calls = [0, 70_000, 2_000_000].map(|bytes| call(&client, first, bytes));
                let statuses = futures::future::try_join_all(calls).await.unwrap();
                assert_eq!(statuses, [200; 3]);
                let mixed = [
                    (first, 2_000_000),
                    (second, 2_000_000),
                    (first, 0),
                    (second, 0),
                ];
                let calls = mixed.map(|(host, bytes)| call(&client, host, bytes));
                let statuses = futures::future::try_join_all(calls).await.unwrap();
                assert_eq!(statuses, [200; 4], "{of_name} {of_host}");
                for host in [second, first] {
                    assert_eq!(call(&client, host, 70_000).await.unwrap(), 200);
                }
            }
        });
        pool.wait_until_idle();
    }
}

#[test]
fn requests_follow_their_member_and_the_connection_ends_with_that_of_its_server_name() {
    let pool = Pool::new(3);
    let (first, moving) = (ingress("a", "a.test"), ingress("b", "b.test"));
    pool.add(&first, &[0]);
    pool.add(&moving, &[0]);
    let mut stream = pool.tls("a.test");
    assert_eq!(answerer(&get(&mut stream, "b.test")), "b");
    for (from, to) in [(0, 1), (1, 2), (2, 0), (0, 1)] {
        pool.add(&moving, &[to]);
        block_on(pool.shards[from].leave(&moving.key));
        let before = pool.shards[to as usize].load().requests_total;
        let answer = get(&mut stream, "b.test");
        assert!(answerer(&answer) == "b" && !is_last(&answer), "{answer}");
        wait_for(|| (pool.shards[to as usize].load().requests_total > before).then_some(()));
    }
    pool.add(&first, &[2]);
    block_on(pool.shards[0].leave(&first.key));
    wait_for(|| {
        let answer = get(&mut stream, "b.test");
        assert_eq!(answerer(&answer), "b");
        is_last(&answer).then_some(())
    });
}
