//! What happened to one input, and whether it is safe.

use std::fmt;
use std::slice::EscapeAscii;

use super::backend::{Kind, REFUSED, Received};
use super::client::{Answer, Response};

/// Follows each input on its connection. It must reach the backend as a request of its own, or not at all.
pub(super) const NEXT: &[u8] = b"GET /next HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n";
/// The target of [`NEXT`].
pub(super) const NEXT_TARGET: &str = "/next";
/// The target of requests that exist only in a wrong reading of an input.
const SMUGGLED: &str = "/smuggled";
/// The response of the backend.
const OK: Response = Response::Status(200);
/// Bytes of a request or response that are printed.
const PRINTED_BYTES: usize = 1000;

/// An input at a proxy.
pub(super) struct Exchange {
    pub(super) answer: Answer,
    pub(super) received: Vec<Received>,
}

impl Exchange {
    /// What happened to each request, and the state of the connection if it is not the usual one. The page with the results explains the words.
    pub(super) fn outcome(&self) -> String {
        let mut responses = self.answer.responses.clone();
        let targets = self.targets();
        if responses.is_empty() && !targets.is_empty() {
            responses.push(OK); // a response to HTTP/0.9 has no head
        }
        let is_open = targets.last() == Some(&NEXT_TARGET);
        if is_open {
            responses.pop();
        }
        let is_error = responses.last().is_some_and(|response| *response != OK);
        let results = responses.into_iter().map(|response| match response {
            OK => "forwarded".to_owned(),
            Response::Status(REFUSED) => "malformed".to_owned(),
            Response::Status(status) => status.to_string(),
            Response::Reset => "reset".to_owned(),
        });
        let connection = match (is_open, self.answer.is_closed) {
            // After an error, an HTTP/2 connection continues with other streams.
            (true, _) => (is_error && !self.answer.is_http2).then_some("open"),
            (false, true) => (!is_error).then_some("closed"),
            (false, false) => Some("waits"),
        };
        let smuggled = targets.contains(&SMUGGLED).then_some("smuggled");
        let notes = [connection, smuggled].into_iter().flatten();
        let words: Vec<String> = results.chain(notes.map(str::to_owned)).collect();
        words.join(", ")
    }

    /// Why this is not safe, whatever the input was.
    pub(super) fn violations(&self) -> Vec<String> {
        let mut violations = Vec::new();
        for received in &self.received {
            match received.kind {
                Kind::Malformed(reason) => {
                    violations.push(format!("the backend got a malformed request: {reason}"));
                }
                Kind::Unfinished => {
                    let text = "a connection to the backend stayed open within a request";
                    violations.push(text.into());
                }
                Kind::Request(_) | Kind::BrokenOff => {}
            }
        }
        let targets = self.targets();
        if targets.contains(&SMUGGLED) {
            violations.push("the backend got a smuggled request".into());
        }
        let count = |wanted| {
            let responses = self.answer.responses.iter();
            responses.filter(|response| **response == wanted).count()
        };
        // A stream of HTTP/2 can end with an error after its head was forwarded.
        let (responses, resets) = (count(OK), count(Response::Reset));
        if !(responses..=responses + resets).contains(&targets.len()) {
            violations.push(format!(
                "the backend got {} requests, the client {responses} responses",
                targets.len()
            ));
        }
        violations
    }

    /// The targets of the well-formed requests that reached the backend.
    fn targets(&self) -> Vec<&str> {
        let received = self.received.iter();
        received
            .filter_map(|received| match &received.kind {
                Kind::Request(target) => Some(&**target),
                _ => None,
            })
            .collect()
    }
}

/// What was sent, for people who look for the cause of a failure.
impl fmt::Display for Exchange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Received { bytes, kind } in &self.received {
            writeln!(f, "  to the backend: {kind:?}: {}", printed(bytes))?;
        }
        write!(f, "  to the client: {}", printed(&self.answer.bytes))
    }
}

/// The start of a text.
fn printed(bytes: &[u8]) -> EscapeAscii<'_> {
    bytes[..bytes.len().min(PRINTED_BYTES)].escape_ascii()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn exchange(answer: &str, is_closed: bool, kinds: Vec<Kind>) -> Exchange {
        let received = kinds.into_iter().map(|kind| Received {
            bytes: Vec::new(),
            kind,
        });
        Exchange {
            answer: Answer::of_http1(answer.into(), is_closed),
            received: received.collect(),
        }
    }

    fn request(target: &str) -> Kind {
        Kind::Request(target.to_owned())
    }

    #[test]
    fn an_outcome_describes_requests_and_connection() {
        let (ok, bad) = ("HTTP/1.1 200 \r\n\r\n", "HTTP/1.1 400 \r\n\r\n");
        let refused = "HTTP/1.1 418 \r\n\r\n";
        for (answer, is_closed, kinds, outcome) in [
            (
                ok.repeat(2),
                true,
                vec![request("/"), request("/next")],
                "forwarded",
            ),
            (ok.into(), true, vec![request("/")], "forwarded, closed"),
            (ok.into(), false, vec![request("/")], "forwarded, waits"),
            (
                ok.to_owned() + bad,
                true,
                vec![request("/")],
                "forwarded, 400",
            ),
            (
                bad.to_owned() + ok,
                true,
                vec![request("/next")],
                "400, open",
            ),
            (bad.into(), true, vec![Kind::BrokenOff], "400"),
            (refused.into(), true, vec![Kind::Malformed("")], "malformed"),
            (String::new(), true, vec![], "closed"),
            (String::new(), true, vec![request("/")], "forwarded, closed"),
        ] {
            assert_eq!(exchange(&answer, is_closed, kinds).outcome(), outcome);
        }
    }

    #[test]
    fn requests_without_a_response_are_violations() {
        let ok = "HTTP/1.1 200 \r\n\r\n";
        let count = |kinds| exchange(ok, true, kinds).violations().len();
        assert_eq!(count(vec![request("/")]), 0);
        assert_eq!(count(vec![request("/"), Kind::BrokenOff]), 0);
        assert_eq!(count(vec![request("/"), request("/")]), 1);
        assert_eq!(count(vec![request("/smuggled")]), 1);
        assert_eq!(count(vec![request("/"), Kind::Malformed("")]), 1);
        assert_eq!(count(vec![request("/"), Kind::Unfinished]), 1);
        assert_eq!(count(vec![]), 1);
    }
}
