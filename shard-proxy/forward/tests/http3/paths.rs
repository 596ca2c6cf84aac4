//! New addresses of clients, restarts of the shard, and responses that break off.

use std::net::UdpSocket;
use std::time::Duration;

use h3::error::StreamError;
use quinn::ConnectionError;

use super::ends::{LARGE, begin_download};
use super::frames::{GET, head, open, response};
use super::{Site, content};
use crate::support::http3::{Client, request_until_goaway, rest, soon};
use crate::support::nat::Nat;
use crate::support::{block_on, until};

async fn connect_behind_nat(site: &Site) -> (Nat, Client) {
    let nat = Nat::to(site.shard.address).await;
    let client = Client::connect(&site.endpoint(), nat.address, "a.test").await;
    let client = client.unwrap();
    client.get("/2").await.unwrap();
    (nat, client)
}

#[test]
fn a_connection_follows_new_ports_also_to_other_workers() {
    let site = Site::with(|config| config.workers = 4);
    block_on(async {
        let (nat, client) = connect_behind_nat(&site).await;
        let mut download = begin_download(&client).await;
        for _ in 0..20 {
            nat.rebind("127.0.0.1").await;
            assert_eq!(client.get("/2").await.unwrap().status(), 200);
        }
        assert!(rest(&mut download).await.unwrap() == content(LARGE));
    });
    assert!(site.events("other_worker") > 0 && site.events("new_address") > 0);
    assert_eq!(site.events("stateless_reset"), 0);
}

#[test]
fn a_request_from_a_new_ip_address_waits_for_its_proof_and_then_has_that_address() {
    let site = Site::new();
    block_on(async {
        let (nat, client) = connect_behind_nat(&site).await;
        let mut download = begin_download(&client).await;
        nat.rebind("127.0.0.2").await;
        let (mut sending, receiving) = open(&client, &head(GET, b"")).await;
        sending.finish().unwrap();
        let echo = response(receiving).await.unwrap();
        assert!(echo.contains("x-forwarded-for: 127.0.0.2\r\n"), "{echo}");
        request_until_goaway(&client).await;
        assert!(rest(&mut download).await.unwrap() == content(LARGE));
    });
}

#[test]
fn no_request_has_an_address_at_which_its_client_receives_nothing() {
    let site = Site::new();
    block_on(async {
        let (nat, client) = connect_behind_nat(&site).await;
        nat.pass_answers(false);
        nat.rebind("127.0.0.2").await;
        let (mut sending, receiving) = open(&client, &head(GET, b"")).await;
        sending.finish().unwrap();
        until(|| nat.dropped() >= 3).await;
        nat.rebind("127.0.0.1").await;
        nat.pass_answers(true);
        let echo = response(receiving).await.unwrap();
        assert!(echo.contains("x-forwarded-for: 127.0.0.1\r\n"), "{echo}");
    });
}

#[test]
fn a_restarted_shard_resets_the_connections_of_its_predecessor() {
    let site = Site::with(|config| config.workers = 2);
    block_on(async {
        let (nat, client) = connect_behind_nat(&site).await;
        // As in a crash, the client does not learn of the end.
        nat.pass_answers(false);
        site.shard.plane.drain(Duration::ZERO).await;
        until(|| UdpSocket::bind(site.shard.address).is_ok()).await;
        nat.rebind("127.0.0.1").await;
        let restarted = Site::with(|config| config.target_address = site.shard.address.ip());
        nat.pass_answers(true);
        let _request = open(&client, &head(GET, b"")).await;
        assert_eq!(soon(client.quic.closed()).await, ConnectionError::Reset);
        assert!(restarted.events("stateless_reset") > 0);
    });
}

#[test]
fn a_response_that_breaks_off_keeps_its_status_and_its_bytes() {
    let site = Site::new();
    let requests = async |client: Client| {
        for bytes in [0, 7, 300_000] {
            let target = format!("/{bytes}/broken");
            let mut stream = client.begin("POST", &target).await.unwrap();
            stream.finish().await.unwrap();
            assert_eq!(soon(stream.recv_response()).await.unwrap().status(), 200);
            let mut received = 0;
            let error = loop {
                match soon(stream.recv_data()).await {
                    Ok(data) => received += bytes::Buf::remaining(&data.unwrap()),
                    Err(error) => break error,
                }
            };
            assert_eq!(received, bytes);
            assert!(matches!(error, StreamError::RemoteTerminate { .. }));
        }
    };
    // quinn discards unread data at a reset. A task of its own reads before quinn runs again.
    block_on(async { tokio::spawn(requests(site.connect().await)).await.unwrap() });
}

#[test]
fn a_client_that_takes_no_bytes_gets_the_reset_too() {
    let site = Site::new();
    block_on(async {
        let client = site.connect_with_small_window().await;
        let mut stream = client.begin("GET", "/3000/broken").await.unwrap();
        stream.finish().await.unwrap();
        until(|| client.quic.stats().frame_rx.reset_stream == 1).await;
    });
}
