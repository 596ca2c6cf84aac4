//! What the shards of a Gateway must agree on: the counts of a rate limit, and the endpoint for a hash.

use std::collections::BTreeSet;
use std::time::Duration;

use perf_e2e::wait_for;

use super::Demo;

/// With a whole limit for each shard, the second one would admit 10 requests. With a half, the first one would admit 5.
#[test]
fn a_rate_limit_is_exact_across_two_shards() {
    let demo = Demo::start(&["rate-limit.yaml"]);
    let [first, second] = demo.shards();
    let mut clients = 2..=250;
    // Until the shards have found each other, each keeps to its share. So each attempt is a new client.
    wait_for("a client that gets 8 and 2 responses", || {
        let client = format!("--interface 127.0.0.{}", clients.next().unwrap());
        let admitted = |shard: &str, requests: u32| {
            let responses = demo.curl(&client, &format!("{shard}/signup?[1-{requests}]"));
            responses.matches("HTTP/1.1 200").count()
        };
        let before = admitted(&first, 8);
        std::thread::sleep(Duration::from_millis(300));
        let counts = [before, admitted(&second, 10)];
        eprintln!("{client}: {counts:?}");
        (counts == [8, 2]).then(|| demo.wait_for_status(&client, "/signup", 429))
    });
}

#[test]
fn both_shards_choose_the_same_endpoint_for_a_user() {
    let demo = Demo::start(&["backend.yaml"]);
    demo.wait_for_status("", "/cache", 200);
    let shards = demo.shards();
    let endpoints = BTreeSet::from_iter((0..24).map(|user| {
        let [first, second] = shards.each_ref().map(|shard| {
            let response = demo.curl(&format!("-H 'X-User: {user}'"), &format!("{shard}/cache"));
            let (_, rest) = response.split_once("\"backend\":\"").unwrap();
            rest.split('"').next().unwrap().to_owned()
        });
        assert_eq!(first, second, "user {user}");
        first
    }));
    assert_eq!(endpoints.len(), 2);
}
