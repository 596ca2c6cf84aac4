#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use shard_proxy_table::head::Response;

use super::*;

const GET: RequestState = RequestState {
    is_idempotent: true,
    is_replayable: true,
    remaining: None,
    random: 0,
};
const POST: RequestState = RequestState {
    is_idempotent: false,
    ..GET
};

const UNSENT: Failure = Failure::Unsent { reused: true };
const UNSENT_FIRST: Failure = Failure::Unsent { reused: false };
const CLOSED: Failure = Failure::Closed { reused: false };
const CLOSED_REUSED: Failure = Failure::Closed { reused: true };
const STATUS: Failure = Failure::Status(StatusCode::SERVICE_UNAVAILABLE);

fn rule(attempts: u8, codes: &[u16], backoff_ms: Option<u64>) -> Retry {
    Retry {
        attempts,
        codes: codes.to_vec(),
        backoff_ms,
    }
}

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// How many times a request is sent again if each attempt fails in the same way.
fn retries(rule: Option<&Retry>, failure: Failure, request: RequestState) -> usize {
    let mut retries = Retries::new(rule);
    let is_retried = |_: &u8| matches!(retries.decide(failure, request), Decision::Retry(_));
    (0..100).take_while(is_retried).count()
}

#[test]
fn the_failure_and_the_method_decide_whether_a_request_is_sent_again() {
    let (some, with_502) = (rule(5, &[503], None), rule(5, &[502], None));
    // Without `retry`, with it, with code 502; each for GET and POST.
    for (failure, default, with_retry, with_code) in [
        (UNSENT, (4, 4), (7, 7), (7, 7)),
        (UNSENT_FIRST, (2, 2), (5, 5), (5, 5)),
        (Failure::NotConnected, (2, 2), (5, 5), (5, 5)),
        (Failure::Refused, (2, 2), (5, 5), (5, 5)),
        (Failure::GoAway, (22, 22), (25, 25), (25, 25)),
        (Failure::Unavailable, (0, 0), (5, 5), (5, 5)),
        (CLOSED, (2, 0), (0, 0), (5, 0)),
        (CLOSED_REUSED, (2, 0), (5, 0), (5, 0)),
        (Failure::TimedOut, (0, 0), (5, 0), (5, 0)),
        (STATUS, (0, 0), (5, 5), (5, 5)),
    ] {
        for (rule, (get, post)) in [
            (None, default),
            (Some(&some), with_retry),
            (Some(&with_502), with_code),
        ] {
            assert_eq!(retries(rule, failure, GET), get, "GET {failure:?} {rule:?}");
            assert_eq!(
                retries(rule, failure, POST),
                post,
                "POST {failure:?} {rule:?}"
            );
        }
    }
}

#[test]
fn attempts_count_from_the_second_one_and_0_disables_retries() {
    for attempts in [0, 1, 3, Retry::ATTEMPTS_MAX] {
        let rule = rule(attempts, &[503], None);
        for failure in [STATUS, Failure::NotConnected, Failure::Refused] {
            assert_eq!(retries(Some(&rule), failure, GET), usize::from(attempts));
        }
    }
    // No endpoint has received anything of the request, so this is not a retry.
    assert_eq!(retries(Some(&rule(0, &[], None)), UNSENT, POST), 2);
}

#[test]
fn only_listed_statuses_and_unavailable_grpc_servers_are_failures() {
    let rule = rule(1, &[500, 503, 508], None);
    let failure = |rule, status: u16, grpc: Option<&str>| {
        let mut response = Response::new(());
        *response.status_mut() = StatusCode::from_u16(status).unwrap();
        if let Some(grpc) = grpc {
            let grpc = http::HeaderValue::try_from(grpc).unwrap();
            response.headers_mut().insert("grpc-status", grpc);
        }
        Retries::new(rule).failure_of(&response.into_parts().0)
    };
    let listed = |status| Some(Failure::Status(StatusCode::from_u16(status).unwrap()));
    for (status, grpc, expected) in [
        (500, None, listed(500)),
        (503, None, listed(503)),
        (502, None, None),
        // A loop does not end by itself.
        (508, None, None),
        (404, None, None),
        (200, None, None),
        (200, Some("0"), None),
        (200, Some("13"), None),
        (200, Some("14"), Some(Failure::Unavailable)),
    ] {
        assert_eq!(
            failure(Some(&rule), status, grpc),
            expected,
            "{status} {grpc:?}"
        );
        assert_eq!(failure(None, status, grpc), None);
    }
}

#[test]
fn waits_grow_and_are_never_shorter_than_the_backoff() {
    let waits = |rule: Option<&Retry>, failure, random| {
        let mut retries = Retries::new(rule);
        let request = RequestState { random, ..GET };
        std::iter::from_fn(move || match retries.decide(failure, request) {
            Decision::Retry(next) => Some(next.wait),
            _ => None,
        })
        .collect::<Vec<_>>()
    };
    let set = rule(6, &[503], Some(100));
    let expected = [100, 200, 400, 800, 1000, 1000].map(ms);
    assert_eq!(waits(Some(&set), STATUS, 0), expected);
    assert_eq!(waits(Some(&set), Failure::NotConnected, 0), expected);
    for (shortest, longest) in expected.iter().zip(waits(Some(&set), STATUS, 511)) {
        assert!(longest > *shortest * 149 / 100 && longest < *shortest * 3 / 2);
    }
    let long = rule(3, &[503], Some(40_000));
    assert_eq!(
        waits(Some(&long), STATUS, 0),
        [40_000, 60_000, 60_000].map(ms)
    );
    let unset = rule(3, &[503], None);
    assert_eq!(waits(Some(&unset), STATUS, 0), [25, 50, 100].map(ms));
    // Another endpoint gets the request at once.
    let first_at_once = [0, 50, 100].map(ms);
    assert_eq!(waits(Some(&unset), Failure::NotConnected, 0), first_at_once);
    assert_eq!(waits(None, Failure::NotConnected, 0), [ms(0); 2]);
    let none = rule(2, &[503], Some(0));
    assert_eq!(waits(Some(&none), Failure::Refused, 511), [ms(0); 2]);
    // After a response, there is always a wait.
    for failure in [STATUS, Failure::Unavailable] {
        assert_eq!(waits(Some(&none), failure, 0), [25, 50].map(ms));
    }
}

#[test]
fn a_request_is_not_sent_again_without_its_body_or_without_time() {
    let rule = rule(1, &[503], Some(100));
    for (request, expected) in [
        (
            RequestState {
                is_replayable: false,
                ..POST
            },
            Decision::BodyLost,
        ),
        (
            RequestState {
                remaining: Some(ms(100)),
                ..GET
            },
            Decision::Stop,
        ),
    ] {
        let mut retries = Retries::new(Some(&rule));
        assert_eq!(retries.decide(STATUS, request), expected);
        assert_eq!(retries.count(), 0);
        assert!(matches!(retries.decide(STATUS, GET), Decision::Retry(_)));
    }
}

#[test]
fn an_endpoint_is_chosen_again_if_the_failure_was_not_its_fault() {
    let rule = rule(1, &[502, 503], None);
    for (failure, expected) in [
        (UNSENT, true),
        (UNSENT_FIRST, true),
        (Failure::Refused, true),
        (Failure::Unavailable, false),
        (CLOSED_REUSED, true),
        (CLOSED, false),
        (Failure::NotConnected, false),
        (Failure::TimedOut, false),
        (STATUS, false),
    ] {
        let Decision::Retry(next) = Retries::new(Some(&rule)).decide(failure, GET) else {
            panic!("{failure:?}");
        };
        assert_eq!(next.same_endpoint, expected, "{failure:?}");
    }
}
