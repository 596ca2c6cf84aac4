//! Requests in clear text, which are passed on one by one.

use std::io::{Read, Write};

use api_snapshot::config::{ClientField, HeaderCase};
use api_snapshot::facts::BackendProtocol::{H2c, Http1};
use bytes::Bytes;
use h2::client::SendRequest;
use http::{HeaderMap, Request, Response};

use super::pool::{HTTP, Member, Pool, answerer, exchange, get, is_last, response};
use crate::support::http2::{self, client_on, read_to_end};
use crate::support::websocket::HANDSHAKE;
use crate::support::{Scripted, WAIT, block_on, read_head, read_message, status, wait_for};

pub(super) fn post(host: &str, bytes: usize) -> String {
    let body = "y".repeat(bytes);
    format!("POST / HTTP/1.1\r\nHost: {host}\r\nContent-Length: {bytes}\r\n\r\n{body}")
}

#[test]
fn pipelined_requests_for_several_hosts_get_their_answers_in_order() {
    let pool = Pool::new(3);
    pool.add(&Member::new("a", "a.test"), &[1]);
    pool.add(&Member::new("b", "b.test"), &[0]);
    pool.add(&Member::new("c", "c.test"), &[2]);
    pool.add(&Member::new("d", "d.test"), &[2]);
    let hosts = ["a", "b", "c", "platform", "d", "a", "b", "a"];
    let requests = hosts.map(|host| post(&format!("{host}.test"), 5));
    let mut stream = pool.connect(0, HTTP);
    stream.write_all(requests.concat().as_bytes()).unwrap();
    for host in hosts {
        let answer = response(&mut stream).unwrap();
        assert!(
            answerer(&answer) == host && answer.ends_with("\r\n\r\nyyyyy"),
            "{answer}"
        );
    }
    assert_eq!([pool.events(1, "served"), pool.events(2, "served")], [1, 1]);
    drop(stream);
    pool.wait_until_idle();
}

#[test]
fn each_request_has_the_result_that_it_has_without_a_hop() {
    let pool = Pool::with(2, &[ClientField::HeaderCase(HeaderCase::Preserve)], |_| {});
    pool.add_front(1, &[ClientField::HeaderCase(HeaderCase::Preserve)]);
    pool.add(&Member::new("a", "a.test"), &[1]);
    let chunked = "POST / HTTP/1.1\r\nHost: a.test\r\nTransfer-Encoding: chunked\r\n";
    let requests = [
        "GET /?q={} HTTP/1.1\r\nHost: a.test\r\nx-ODD: 1\r\nConnection: close\r\n\r\n".into(),
        "GET http://a.test/x HTTP/1.1\r\nHost: b.test\r\nConnection: close\r\n\r\n".into(),
        "HEAD /bytes/0 HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n".into(),
        "GET / HTTP/1.0\r\nHost: a.test\r\n\r\n".into(),
        "CONNECT a.test:80 HTTP/1.1\r\nHost: a.test\r\n\r\n".into(),
        "POST / HTTP/1.1\r\nHost: a.test\r\nContent-Length: x\r\n\r\n".into(),
        format!("{chunked}Content-Length: 1\r\n\r\n2\r\nab\r\n0\r\nx-sum: 1\r\n\r\n"),
        format!("{chunked}\r\nzz\r\n"),
        post("a.test", 200_000).replace("Host", "Connection: close\r\nHost"),
    ];
    for request in requests {
        let [passed, direct] = [0, 1].map(|shard| {
            let (mut stream, mut all) = (pool.connect(shard, HTTP), String::new());
            stream.write_all(request.as_bytes()).unwrap();
            stream.read_to_string(&mut all).unwrap();
            let is_stable = |line: &&str| !line.to_ascii_lowercase().starts_with("date");
            let mut lines: Vec<_> = all.lines().filter(is_stable).map(str::to_owned).collect();
            lines.sort();
            lines
        });
        assert!(!passed.is_empty());
        assert_eq!(passed, direct, "{:.80}", request);
    }
}

#[test]
fn interim_early_and_chunked_responses_pass() {
    let pool = Pool::new(2);
    let backend = Scripted::new(|_, stream, _| {
        while read_head(stream).is_some() {
            stream.write_all(b"HTTP/1.1 100 Continue\r\n\r\n").unwrap();
            let mut byte = [0];
            stream.read_exact(&mut byte).unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\nx-sum: 1\r\n\r\n").unwrap();
            let _ = stream.read_exact(&mut byte);
        }
    });
    let mut member = Member::new("a", "a.test");
    member.backend = (Http1, backend.address);
    pool.add(&member, &[1]);
    let mut stream = pool.connect(0, HTTP);
    for _ in 0..2 {
        let head =
            "PUT / HTTP/1.1\r\nHost: a.test\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n";
        assert_eq!(status(&exchange(&mut stream, head)), 100);
        stream.write_all(b"1").unwrap();
        let answer = read_message(&mut stream).unwrap();
        assert!(
            answer.ends_with("1\r\na\r\n0\r\nx-sum: 1\r\n\r\n"),
            "{answer}"
        );
        assert_eq!(answer.matches("transfer-encoding").count(), 1);
        stream.write_all(b"2").unwrap();
    }
    assert_eq!(pool.events(1, "served"), 1);
}

#[test]
fn an_upgraded_connection_is_copied() {
    let pool = Pool::new(2);
    pool.add(&Member::new("a", "a.test"), &[1]);
    let mut stream = pool.connect(0, HTTP);
    assert_eq!(
        status(&exchange(&mut stream, &format!("{HANDSHAKE}early"))),
        101
    );
    stream.write_all(b" late").unwrap();
    stream.shutdown(std::net::Shutdown::Write).unwrap();
    assert_eq!(std::io::read_to_string(stream).unwrap(), "early late");
    pool.wait_until_idle();
}

#[test]
fn a_login_stays_with_its_client() {
    let pool = Pool::new(2);
    let intranet = Scripted::new(|_, stream, _| {
        let mut user = "nobody";
        while let Some(request) = read_message(stream) {
            user = if request.contains("Negotiate") {
                "annika"
            } else {
                user
            };
            write!(stream, "HTTP/1.1 200 OK\r\ncontent-length: 6\r\n\r\n{user}").unwrap();
        }
    });
    let mut member = Member::new("a", "a.test");
    member.backend = (Http1, intranet.address);
    pool.add(&member, &[1]);
    let [mut own, mut other] = [(); 2].map(|()| pool.connect(0, HTTP));
    exchange(
        &mut own,
        "GET / HTTP/1.1\r\nHost: a.test\r\nAuthorization: Negotiate x\r\n\r\n",
    );
    for _ in 0..5 {
        assert_eq!(answerer(&get(&mut other, "a.test")), "nobody");
        assert_eq!(answerer(&get(&mut own, "c.test")), "platform");
        assert_eq!(answerer(&get(&mut own, "a.test")), "annika");
    }
}

#[test]
fn a_kept_hop_that_has_lost_its_member_loses_no_request() {
    for bytes in [0, 10, 200_000] {
        let pool = Pool::new(3);
        let member = Member::new("a", "a.apps.test");
        pool.add(&Member::new("wide", "*.apps.test"), &[1]);
        pool.add(&member, &[1]);
        let mut stream = pool.connect(0, HTTP);
        assert_eq!(answerer(&get(&mut stream, "a.apps.test")), "a");
        pool.serve(2, &member);
        pool.list(1, &member, Some(&[2]));
        block_on(pool.shards[1].leave(&member.key));
        let answer = exchange(&mut stream, &post("a.apps.test", bytes));
        assert!(answerer(&answer) == "a" && !is_last(&answer));
        assert_eq!(answer.rsplit('\n').next().unwrap().len(), bytes);
        assert_eq!(pool.shards[2].load().requests_total, 1);

        // The hop for the wildcard must not carry a name that only the entry shard knows.
        assert_eq!(answerer(&get(&mut stream, "z.apps.test")), "wide");
        pool.list(0, &Member::new("new", "b.apps.test"), Some(&[1]));
        assert_eq!(answerer(&get(&mut stream, "b.apps.test")), "503");
    }
}

/// Returns the body of the request, and trailers.
pub(super) fn grpc_member(name: &'static str, host: &str) -> Member {
    let backend = http2::Backend::start(Default::default(), async |request, mut respond| {
        let body = read_to_end(request.into_body()).await?;
        let mut stream = respond.send_response(Response::new(()), false)?;
        stream.send_data(body.into(), false)?;
        let status = ("grpc-status".try_into().unwrap(), 0.into());
        stream.send_trailers(HeaderMap::from_iter([status]))
    });
    let mut member = Member::new(name, host);
    member.backend = (H2c, backend.address);
    member
}

/// Returns the status. With 200, the body and the trailers must be whole.
pub(super) async fn call(
    client: &SendRequest<Bytes>,
    host: &str,
    bytes: usize,
) -> Result<u16, h2::Error> {
    let request = Request::post(format!("http://{host}/")).header("te", "trailers");
    let mut client = client.clone().ready().await?;
    let (response, mut upload) = client.send_request(request.body(()).unwrap(), bytes == 0)?;
    if bytes > 0 {
        upload.send_data(vec![1; bytes].into(), true)?;
    }
    let (head, mut body) = response.await?.into_parts();
    if head.status == 200 {
        let mut received = 0;
        while let Some(piece) = body.data().await.transpose()? {
            received += piece.len();
            body.flow_control().release_capacity(piece.len())?;
        }
        assert_eq!(received, bytes);
        assert_eq!(body.trailers().await?.unwrap()["grpc-status"], "0");
    }
    Ok(head.status.as_u16())
}

#[test]
fn concurrent_streams_share_one_hop_and_one_tenant() {
    let pool = Pool::new(2);
    pool.add(&grpc_member("a", "a.test"), &[1]);
    pool.add(&grpc_member("b", "b.test"), &[0]);
    pool.add(&grpc_member("c", "c.test"), &[1]);
    block_on(async {
        let client = client_on(pool.connect(0, HTTP), 65_535).await;
        let calls = [0, 1, 70_000, 2_000_000, 5].map(|bytes| call(&client, "a.test", bytes));
        assert_eq!(
            futures::future::try_join_all(calls).await.unwrap(),
            [200; 5]
        );
        assert_eq!(pool.events(1, "served"), 1);
        for (first, second) in [
            ("a.test", "b.test"),
            ("b.test", "a.test"),
            ("a.test", "c.test"),
        ] {
            let client = client_on(pool.connect(0, HTTP), 65_535).await;
            assert_eq!(call(&client, first, 0).await.unwrap(), 200);
            assert_eq!(call(&client, second, 0).await.unwrap(), 421);
        }
    });
    pool.wait_until_idle();
}

#[test]
fn a_stream_follows_its_member_or_is_refused_so_that_its_client_can_repeat_it() {
    let pool = Pool::new(3);
    let member = grpc_member("a", "a.test");
    pool.add(&member, &[1]);
    block_on(async {
        let plain = client_on(pool.connect(0, HTTP), 65_535).await;
        let uploading = client_on(pool.connect(0, HTTP), 65_535).await;
        for client in [&plain, &uploading] {
            assert_eq!(call(client, "a.test", 1).await.unwrap(), 200);
        }
        pool.serve(2, &member);
        pool.list(1, &member, Some(&[2]));
        pool.shards[1].leave(&member.key).await;
        assert_eq!(call(&plain, "a.test", 0).await.unwrap(), 200);
        // It depends on whether the body has left before the refusal arrives.
        if let Err(error) = call(&uploading, "a.test", 1).await {
            assert_eq!(error.reason(), Some(h2::Reason::REFUSED_STREAM));
        }
        assert_eq!(call(&uploading, "a.test", 1).await.unwrap(), 200);
        pool.list(0, &member, Some(&[7]));
        assert_eq!(call(&plain, "a.test", 0).await.unwrap(), 503);
    });
}

#[test]
fn a_stream_whose_client_does_not_read_is_reset() {
    let pool = Pool::with(2, &[], |config| {
        if config.shard.0 == 0 {
            config.client_idle_timeout = std::time::Duration::from_millis(100);
        }
    });
    pool.add(&Member::new("a", "a.test"), &[1]);
    block_on(async {
        let mut client = client_on(pool.connect(0, HTTP), 1).await;
        let request = Request::get("http://a.test/bytes/1000000")
            .body(())
            .unwrap();
        let (response, mut upload) = client.send_request(request, true).unwrap();
        let unread = response.await.unwrap();
        assert_eq!(unread.status(), 200);
        let reset = std::future::poll_fn(|cx| upload.poll_reset(cx));
        assert!(tokio::time::timeout(WAIT, reset).await.unwrap().is_ok());
    });
    wait_for(|| (pool.shards[1].load().requests_in_flight == 0).then_some(()));
}
