//! Session persistence.

use std::collections::BTreeSet;

use crate::support;
use crate::support::{Scripted, Shard, listener, rule, wait_for};
use api_snapshot::config::{Filter, HeaderChanges, RuleSpec, SessionCookie, SessionPersistence};
use api_snapshot::facts::BackendProtocol::Http1;

fn session(key: u8, timeout_secs: Option<u32>) -> Vec<Filter> {
    vec![Filter::SessionPersistence(Box::new(SessionPersistence {
        name: "s".into(),
        cookie: Some(SessionCookie {
            path: "/".into(),
            is_permanent: false,
        }),
        timeout_secs,
        key: [key; 32],
    }))]
}

/// Four pods that answer with their numbers.
fn pods() -> [Scripted; 4] {
    std::array::from_fn(|number| {
        Scripted::answering(format!("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n{number}").leak())
    })
}

/// The backend `a` has the pods 0 and 1, and `b` has the others.
fn shard(rules: Vec<RuleSpec>, pods: &[Scripted; 4]) -> Shard {
    let shard = Shard::with(rules, |_| {});
    shard.backend("a", Http1, &[pods[0].address, pods[1].address]);
    shard.backend("b", Http1, &[pods[2].address, pods[3].address]);
    shard
}

#[derive(Default)]
struct Browser {
    cookie: String,
    cookies_set: usize,
}

impl Browser {
    /// The pods that answer 40 requests.
    fn visit(&mut self, shard: &Shard, path: &str) -> Vec<usize> {
        let pods: BTreeSet<usize> = (0..40)
            .map(|_| {
                let response = shard.ask(
                    format!(
                        "GET {path} HTTP/1.1\r\nHost: a\r\nCookie: ss=1; {}\r\n\r\n",
                        self.cookie
                    )
                    .as_bytes(),
                );
                if let Some((_, rest)) = response.split_once("set-cookie: ") {
                    self.cookie = rest.split(';').next().unwrap().into();
                    self.cookies_set += 1;
                }
                response.lines().last().unwrap().parse().unwrap()
            })
            .collect();
        Vec::from_iter(pods)
    }
}

#[test]
fn a_session_keeps_its_pod_on_all_shards_until_the_pod_or_its_weight_is_gone() {
    let rules = |a, b| vec![rule("/", &[("b", b), ("a", a)], session(1, None))];
    let (pods, mut browser) = (pods(), Browser::default());
    let first = browser.visit(&shard(rules(1, 0), &pods), "/");
    let other = shard(rules(1, 99), &pods);
    assert_eq!(browser.visit(&other, "/"), first);
    assert_eq!((first.len(), browser.cookies_set), (1, 1));

    let sibling = 1 - first[0];
    other.backend("a", Http1, &[pods[sibling].address]);
    assert_eq!(browser.visit(&other, "/"), [sibling]);
    other.serve(vec![("web", listener(None, None))], rules(0, 1));
    assert!(matches!(browser.visit(&other, "/")[..], [2 | 3]));
    assert_eq!(browser.cookies_set, 3);
}

#[test]
fn a_pod_that_dies_while_it_is_listed_loses_its_sessions_but_no_request() {
    let (pods, mut browser) = (pods(), Browser::default());
    let dying = Scripted::new(|number, stream, _| {
        for _ in 0..if number == 0 { 40 } else { 0 } {
            support::read_message(stream);
            std::io::Write::write_all(stream, b"HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n9")
                .unwrap();
        }
    });
    let shard = shard(vec![rule("/", &[("a", 1)], session(1, None))], &pods);
    shard.backend("a", Http1, &[dying.address]);
    assert_eq!(browser.visit(&shard, "/"), [9]);
    shard.backend("a", Http1, &[dying.address, pods[0].address]);
    assert_eq!(
        (browser.visit(&shard, "/"), browser.cookies_set),
        (vec![0], 2)
    );
}

#[test]
fn sessions_of_backends_follow_the_weights_and_can_share_a_name() {
    let mut split = rule("/", &[("a", 1), ("b", 1)], vec![]);
    (split.backends[0].filters, split.backends[1].filters) = (session(1, None), session(2, None));
    let mut browser = Browser::default();
    assert!(matches!(
        browser.visit(&shard(vec![split], &pods()), "/")[..],
        [0 | 1, 2 | 3]
    ));
    assert_eq!(browser.cookies_set, 2);
}

#[test]
fn forged_and_expired_tokens_begin_new_sessions() {
    let shard = shard(
        vec![
            rule("/", &[("a", 1)], session(1, Some(3600))),
            rule("/short", &[("a", 1)], session(2, Some(1))),
        ],
        &pods(),
    );
    let mut browser = Browser::default();
    browser.visit(&shard, "/");
    let other_letter = if browser.cookie.starts_with("s=A") {
        "B"
    } else {
        "A"
    };
    browser.cookie.replace_range(2..3, other_letter);
    browser.visit(&shard, "/");
    assert_eq!(browser.cookies_set, 2);
    wait_for(|| {
        browser.visit(&shard, "/short");
        (browser.cookies_set >= 4).then_some(())
    });
}

#[test]
fn a_session_keeps_its_reference_to_a_service_although_a_filter_removes_the_cookie() {
    let rules = |weight| {
        let mut split = rule("/", &[("a", weight), ("a", 1)], session(1, None));
        split.filters.push(Filter::RequestHeaders(HeaderChanges {
            remove: vec!["cookie".into()],
            ..HeaderChanges::default()
        }));
        split.backends[0].filters.push(Filter::Fail(500));
        vec![split]
    };
    let (pods, mut browser) = (pods(), Browser::default());
    let first = browser.visit(&shard(rules(0), &pods), "/");
    assert_eq!(browser.visit(&shard(rules(1), &pods), "/"), first);
    assert_eq!(browser.cookies_set, 1);
}
