//! Sends the same requests to two gateways. It connects only to their addresses, sends no credentials, and follows no redirect.

mod backend;

use std::collections::BTreeMap;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::StreamExt;
use http::{Request, Response};
use hyper::body::{Bytes, Incoming};
use operator_client::http1::{self, Stream};
use operator_ingress::{Sample, Samples};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::server::ParsedCertificate;
use serde::Serialize;
use serde_json::json;
use tokio::net::TcpStream;

use crate::output::Output;
use crate::terminal::{line, print, report};
use crate::unverified_tls;

const TIMEOUT: Duration = Duration::from_secs(10);
/// Requests in progress at each address. Both gateways may serve production.
const PARALLEL: usize = 4;
/// A difference in the parts of a backend counts if both gateways repeat it this many times.
const REPETITIONS: usize = 3;
/// Headers that gateways set, and that are equal in all responses for a URL.
const HEADERS: [&str; 5] = [
    "location",
    "www-authenticate",
    "x-frame-options",
    "x-content-type-options",
    "x-robots-tag",
];

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Address {
    host: String,
    http_port: u16,
    https_port: u16,
}

impl FromStr for Address {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FIX: &str =
            "write HOST or HOST:HTTP_PORT,HTTPS_PORT, with an IPv6 address in brackets";
        let (host, ports) = text
            .rsplit_once(':')
            .filter(|_| !text.ends_with(']'))
            .unwrap_or((text, "80,443"));
        let (http, https) = ports
            .split_once(',')
            .filter(|_| !host.is_empty() && !host.contains('/'))
            .ok_or(FIX)?;
        Ok(Self {
            host: host.trim_matches(['[', ']']).to_owned(),
            http_port: http.parse().map_err(|_| FIX)?,
            https_port: https.parse().map_err(|_| FIX)?,
        })
    }
}

impl Address {
    async fn connect(&self, is_tls: bool) -> anyhow::Result<TcpStream> {
        let port = if is_tls {
            self.https_port
        } else {
            self.http_port
        };
        let connecting =
            tokio::time::timeout(TIMEOUT, TcpStream::connect((self.host.as_str(), port)));
        let connected = connecting.await.unwrap_or_else(|late| Err(late.into()));
        connected.with_context(|| format!("connect to port {port} of {}", self.host))
    }
}

/// The compared parts of a response, by their names.
type Answer = BTreeMap<&'static str, String>;

#[derive(Serialize)]
struct Difference {
    url: String,
    part: &'static str,
    old: String,
    new: String,
}

/// The result for one sample.
#[derive(Default)]
struct Comparison {
    differences: Vec<Difference>,
    /// Whether the old gateway knows the URL.
    is_found: bool,
    /// Whether both gateways have refused the request, or redirected it.
    is_stopped: bool,
    /// Whether both have answered with a success, but no constant part shows from which backend.
    is_backend_unknown: bool,
}

pub(super) async fn run(
    old: &Address,
    new: &Address,
    samples: &Samples,
    output: Output,
) -> anyhow::Result<()> {
    ensure!(
        !samples.requests.is_empty(),
        "the Ingresses have no valid rule"
    );
    // With a wrong address, each request would wait for its timeout.
    for address in [old, new] {
        if let Err(error) = address.connect(false).await {
            address.connect(true).await.map_err(|_| error)?;
        }
    }
    let has_https = old.connect(true).await.is_ok();
    let possible = samples
        .requests
        .iter()
        .filter(|sample| has_https || !sample.is_optional);
    let comparisons =
        futures::stream::iter(possible).map(|sample| Box::pin(compare(old, new, sample)));
    let results: Vec<_> = comparisons.buffered(PARALLEL).collect().await;
    let results: Vec<_> = results.into_iter().flatten().collect();
    let count =
        |is_counted: fn(&Comparison) -> bool| results.iter().filter(|one| is_counted(one)).count();
    let equal = count(|one| one.differences.is_empty());
    let differences: Vec<_> = results.iter().flat_map(|one| &one.differences).collect();
    let gaps = [
        (
            count(|one| one.is_stopped),
            "requests that both gateways refuse or redirect, so that nothing behind a login or an allowlist was seen",
        ),
        (
            count(|one| one.is_backend_unknown),
            "responses that do not show which backend has answered",
        ),
        (
            samples.requests.len() - results.len(),
            "requests that were left out, because the old gateway has no HTTPS for a host without tls",
        ),
    ];
    let gaps = gaps.iter().filter(|(count, _)| *count > 0);
    let unsampled = samples.unsampled.iter();
    let notes: Vec<_> = gaps
        .map(|(count, text)| format!("{text}: {count}"))
        .chain(unsampled.map(|regex| format!("no request was found for the expression {regex}")))
        .chain(["only GET was sent, without credentials and from this address; --replay examines real requests".to_owned()])
        .collect();
    let view = json!({"requests": results.len(), "equal": equal, "differences": differences, "notes": notes});
    print(&output.render(&view, || {
        let lines = differences.iter().map(
            |Difference {
                 url,
                 part,
                 old,
                 new,
             }| line("GET", &format!("{url}: {part}: {old} -> {new}")),
        );
        format!(
            "{}{equal} of {} requests have equal responses\n",
            String::from_iter(lines),
            results.len()
        )
    })?);
    report(
        &notes
            .iter()
            .map(|note| line("note:", note))
            .collect::<String>(),
    );
    ensure!(differences.is_empty(), "the responses differ");
    ensure!(
        count(|one| one.is_found) > 0,
        "all responses are 404; check both addresses"
    );
    Ok(())
}

/// `None` for an optional sample that the old gateway does not answer.
async fn compare(old: &Address, new: &Address, sample: &Sample) -> Option<Comparison> {
    let origin = format!(
        "{}://{}",
        if sample.is_tls { "https" } else { "http" },
        sample.host
    );
    let ask = async |address| {
        let answer = tokio::time::timeout(TIMEOUT, Box::pin(ask(address, sample, &origin))).await;
        answer.context("no response in time")?
    };
    let difference = |part, old, new| Difference {
        url: format!("{origin}{}", sample.path),
        part,
        old,
        new,
    };
    let before: anyhow::Result<Answer> = ask(old).await;
    if sample.is_optional && before.is_err() {
        return None;
    }
    let is_found = before.as_ref().is_ok_and(|parts| parts["status"] != "404");
    let (before, after) = match (before, ask(new).await) {
        (Ok(before), Ok(after)) if before["status"] == after["status"] => (before, after),
        // Two failures prove nothing, so they count as a difference too.
        (before, after) => {
            let status = |answer: anyhow::Result<Answer>| {
                answer.map_or_else(
                    |error| format!("{error:#}"),
                    |parts| parts["status"].clone(),
                )
            };
            return Some(Comparison {
                differences: vec![difference("status", status(before), status(after))],
                is_found,
                ..Comparison::default()
            });
        }
    };
    let differing = before
        .keys()
        .copied()
        .filter(|part| before[part] != after[part]);
    let (mut of_backend, of_gateway): (Vec<_>, Vec<_>) =
        differing.partition(|part| backend::PARTS.contains(part));
    for _ in 0..REPETITIONS {
        for (address, first) in [(old, &before), (new, &after)] {
            if !of_backend.is_empty() {
                let again = ask(address).await.unwrap_or_default();
                of_backend.retain(|part| again.get(part) == first.get(part));
            }
        }
    }
    let is_shown = |part: &&str| {
        before
            .get(part)
            .is_some_and(|value| value != backend::NONE && *value == after[part])
    };
    let status = before["status"].as_str();
    let parts = of_gateway.iter().chain(&of_backend);
    Some(Comparison {
        differences: parts
            .map(|part| difference(*part, before[part].clone(), after[part].clone()))
            .collect(),
        is_found,
        is_stopped: matches!(status, "302" | "303" | "401" | "403"),
        is_backend_unknown: status.starts_with('2')
            && of_backend.is_empty()
            && !backend::PARTS.iter().any(is_shown),
    })
}

/// Answers for one sample with the same status have the same parts.
async fn ask(address: &Address, sample: &Sample, origin: &str) -> anyhow::Result<Answer> {
    let stream = address.connect(sample.is_tls).await?;
    let mut answer = Answer::new();
    let stream: Box<dyn Stream> = if sample.is_tls {
        let stream = unverified_tls::connect(stream, &sample.host).await?;
        let leaf = stream
            .get_ref()
            .1
            .peer_certificates()
            .and_then(<[_]>::first)
            .context("no certificate")?;
        answer.insert("certificate", certificate_label(leaf, &sample.host));
        Box::new(stream)
    } else {
        Box::new(stream)
    };
    let response = get(stream, sample).await?;
    answer.insert("status", response.status().as_str().to_owned());
    // The error pages of gateways differ.
    let is_success = response.status().is_success();
    let others = [
        is_success.then_some("content-type"),
        (is_success && sample.is_tls).then_some("strict-transport-security"),
    ];
    for name in HEADERS.into_iter().chain(others.into_iter().flatten()) {
        let values = response
            .headers()
            .get_all(name)
            .iter()
            .map(|value| String::from_utf8_lossy(value.as_bytes()));
        answer.insert(
            name,
            comparable(name, &Vec::from_iter(values).join(", "), origin),
        );
    }
    if is_success {
        answer.extend(backend::parts(response).await);
    }
    Ok(answer)
}

/// Removes the parts of a header that can differ between equivalent responses.
fn comparable(name: &str, value: &str, origin: &str) -> String {
    match name {
        _ if value.is_empty() => "none".to_owned(),
        // The query of a login has random values, and ingress-nginx removes a trailing slash.
        "location" => {
            let page = value
                .split('?')
                .next()
                .unwrap_or_default()
                .trim_end_matches('/');
            format!("{}{page}", if value.starts_with('/') { origin } else { "" })
        }
        "www-authenticate" | "content-type" => value
            .split([',', ';'])
            .next()
            .unwrap_or_default()
            .to_owned(),
        _ => value.to_owned(),
    }
}

async fn get(stream: Box<dyn Stream>, sample: &Sample) -> anyhow::Result<Response<Incoming>> {
    let request = Request::get(&sample.path)
        .header("host", &sample.host)
        .header("accept", "text/html,*/*")
        .header("user-agent", backend::USER_AGENT)
        .body(http1::full(Bytes::new()))?;
    Ok(http1::send_once(stream, request).await?)
}

/// Each gateway has its own self-signed certificate for unknown hosts. No client that verifies names
/// accepts either of them, so they count as equal.
fn certificate_label(leaf: &CertificateDer<'_>, host: &str) -> String {
    let parsed = ParsedCertificate::try_from(leaf)
        .ok()
        .zip(ServerName::try_from(host).ok());
    if parsed.is_some_and(|(certificate, name)| verify_server_name(&certificate, &name).is_err()) {
        "for other names".into()
    } else {
        blake3::hash(leaf).to_hex()[..12].to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_both_ports_or_none() {
        for (text, expected) in [
            ("lb.test", Some(("lb.test", 80, 443))),
            ("[::1]", Some(("::1", 80, 443))),
            ("[::1]:8080,8443", Some(("::1", 8080, 8443))),
            ("lb.test:8080", None),
            ("https://lb.test", None),
            ("", None),
        ] {
            let expected = expected.map(|(host, http_port, https_port)| Address {
                host: host.into(),
                http_port,
                https_port,
            });
            assert_eq!(text.parse().ok(), expected, "{text}");
        }
    }
}
