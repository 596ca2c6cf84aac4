//! Sends the same requests to two gateways. It connects only to their addresses, sends no credentials, and follows no redirect.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::StreamExt;
use http::{Request, Response};
use hyper::body::Bytes;
use operator_client::http1::{self, Stream};
use operator_ingress::Sample;
use serde::Serialize;
use serde_json::json;
use tokio::net::TcpStream;

use crate::output::Output;
use crate::terminal::{line, print};
use crate::unverified_tls;

const TIMEOUT: Duration = Duration::from_secs(10);
/// Requests in progress at each address. Both gateways may serve production.
const PARALLEL: usize = 4;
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

pub(super) async fn run(
    old: &Address,
    new: &Address,
    samples: &BTreeSet<Sample>,
    output: Output,
) -> anyhow::Result<()> {
    ensure!(!samples.is_empty(), "the Ingresses have no valid rule");
    // With a wrong address, each request would wait for its timeout.
    for address in [old, new] {
        if let Err(error) = address.connect(false).await {
            address.connect(true).await.map_err(|_| error)?;
        }
    }
    let comparisons =
        futures::stream::iter(samples).map(|sample| Box::pin(compare(old, new, sample)));
    let (results, found): (Vec<_>, Vec<_>) = comparisons.buffered(PARALLEL).unzip().await;
    let equal = results
        .iter()
        .filter(|differences| differences.is_empty())
        .count();
    let differences = Vec::from_iter(results.into_iter().flatten());
    let view = json!({"requests": samples.len(), "equal": equal, "differences": differences});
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
            samples.len()
        )
    })?);
    ensure!(differences.is_empty(), "the responses differ");
    ensure!(
        found.contains(&true),
        "all responses are 404; check both addresses"
    );
    Ok(())
}

/// Also returns whether the old gateway knows the URL.
async fn compare(old: &Address, new: &Address, sample: &Sample) -> (Vec<Difference>, bool) {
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
    let (old, new) = (ask(old).await, ask(new).await);
    let is_found = old
        .as_ref()
        .is_ok_and(|parts: &Answer| parts["status"] != "404");
    let differences = match (old, new) {
        (Ok(old), Ok(new)) if old["status"] == new["status"] => {
            let pairs = old.into_iter().zip(new.into_values());
            pairs
                .filter(|((_, old), new)| old != new)
                .map(|((part, old), new)| difference(part, old, new))
                .collect()
        }
        // Two failures prove nothing, so they count as a difference too.
        (old, new) => {
            let status = |answer: anyhow::Result<Answer>| {
                answer.map_or_else(
                    |error| format!("{error:#}"),
                    |parts| parts["status"].clone(),
                )
            };
            vec![difference("status", status(old), status(new))]
        }
    };
    (differences, is_found)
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
        answer.insert("certificate", blake3::hash(leaf).to_hex()[..12].to_owned());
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

/// The body is not read, because it can be endless.
async fn get(stream: Box<dyn Stream>, sample: &Sample) -> anyhow::Result<Response<()>> {
    let request = Request::get(&sample.path)
        .header("host", &sample.host)
        .header("accept", "text/html,*/*")
        .header("user-agent", "shardway-migrate")
        .body(http1::full(Bytes::new()))?;
    Ok(http1::send_once(stream, request).await?.map(drop))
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
