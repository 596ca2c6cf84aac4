//! Cases that need several requests, several endpoints or a client that pauses.

use std::io::Write;
use std::process::Stdio;
use std::time::Duration;

use api_snapshot::facts::BackendProtocol;
use api_telemetry::names;

use super::backend::{Backend, Failure, Reply};
use super::case::{Case, case};
use super::{command, curl, describe, start};
use crate::support::{Shard, refusing, rule, wait_for};

const OK: &str = "status=200 complete";

pub(super) fn run(version: &str, protocol: BackendProtocol) {
    weights_divide_requests(version, protocol);
    another_endpoint_gets_a_request_that_was_refused(version, protocol);
    an_endpoint_without_answers_is_ejected(version, protocol);
    a_stalled_upload_ends(version, protocol);
}

fn post() -> Case {
    case("", "/").with(&["-d", "abc"])
}

fn shard(version: &str, backends: &[(&str, u32)]) -> Shard {
    start(version, vec![rule("/", backends, vec![])], |_| {})
}

fn weights_divide_requests(version: &str, protocol: BackendProtocol) {
    let weights = [("a", 3), ("b", 1), ("c", 0)];
    let shard = shard(version, &weights);
    let backends = weights.map(|(name, _)| {
        let backend = Backend::start(protocol, post().reply);
        shard.backend(name, protocol, &[backend.address]);
        backend
    });
    for _ in 0..120 {
        assert!(curl(&shard, version, &post()).ends_with(OK));
    }
    let [a, b, c] = backends.map(|backend| backend.requests());
    // 30 expected, standard deviation 4.7.
    assert!(
        (5..=55).contains(&b) && a + b == 120 && c == 0,
        "{a} {b} {c}"
    );
}

fn another_endpoint_gets_a_request_that_was_refused(version: &str, protocol: BackendProtocol) {
    let (shard, good) = (
        shard(version, &[("a", 1)]),
        Backend::start(protocol, post().reply),
    );
    for count in 1..=10 {
        // New addresses, because those that have refused are ejected.
        shard.backend("a", protocol, &[refusing(), refusing(), good.address]);
        let response = curl(&shard, version, &post());
        assert!(response.ends_with(OK), "{response}");
        let request = good.request();
        assert!(request.ends_with(&format!("\n\nabc\nrequests={count}")));
    }
}

fn an_endpoint_without_answers_is_ejected(version: &str, protocol: BackendProtocol) {
    let failing = Reply {
        failure: Some(Failure::Closed),
        keeps_failing: true,
        ..Reply::default()
    };
    let [good, bad] = [post().reply, failing].map(|reply| Backend::start(protocol, reply));
    let shard = shard(version, &[("a", 1)]);
    shard.backend("a", protocol, &[good.address, bad.address]);
    // Without an ejection, such a series has a probability of 1 in 30 million.
    let mut successes = 0;
    wait_for(|| {
        let response = curl(&shard, version, &post());
        successes = if response.ends_with(OK) {
            successes + 1
        } else {
            0
        };
        assert!(successes > 0 || response.ends_with("status=502 complete"));
        (successes == 25).then_some(())
    });
    assert!(bad.requests() > 0);
}

fn a_stalled_upload_ends(version: &str, protocol: BackendProtocol) {
    let shard = start(version, vec![rule("/", &[("a", 1)], vec![])], |config| {
        config.client_idle_timeout = Duration::from_secs(2);
    });
    let backend = Backend::start(protocol, post().reply);
    shard.backend("a", protocol, &[backend.address]);
    // With `-T .`, curl reads the response while its input has no data.
    let upload = case("", "/").with(&["-T", "."]).headers(["expect:"]);
    let mut curl = command(&shard, version, &upload);
    let curl = curl.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut curl = curl.spawn().unwrap();
    let mut input = curl.stdin.take().unwrap();
    input.write_all(b"abc").unwrap();
    wait_for(|| (shard.counter(names::REQUEST_FAILURES, "SI") == 1).then_some(()));
    drop(input);
    let response = describe(&curl.wait_with_output().unwrap());
    assert!(response.contains("status=408"), "{response}");
    assert_eq!(backend.request(), "no request");
}
