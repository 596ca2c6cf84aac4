//! The parts of a response that tell which backend has answered, and for which path.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use http::Response;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use serde_json::Value;

pub(super) const USER_AGENT: &str = "shardway-migrate";
/// A body can be endless.
const BODY_BYTES_MAX: usize = 64 * 1024;
const BODY_TIME_MAX: Duration = Duration::from_secs(2);
const TEXT_BYTES_MAX: usize = 80;

/// Any of them can change with each request, so a difference counts only if it repeats.
pub(super) const PARTS: [&str; 5] = [
    "title",
    "JSON keys",
    "x-powered-by",
    "last-modified",
    "body",
];
/// The value of a part that a response lacks.
pub(super) const NONE: &str = "none";

pub(super) async fn parts(response: Response<Incoming>) -> BTreeMap<&'static str, String> {
    let (head, mut incoming) = response.into_parts();
    let mut body = Vec::new();
    let read = async {
        while body.len() < BODY_BYTES_MAX
            && let Some(Ok(frame)) = incoming.frame().await
        {
            body.extend_from_slice(frame.data_ref().map_or(&[], |data| data));
        }
    };
    // The start of a stream is still compared.
    let _ = tokio::time::timeout(BODY_TIME_MAX, read).await;
    body.truncate(BODY_BYTES_MAX);
    let text = String::from_utf8_lossy(&body);
    let title = text
        .split_once("<title>")
        .and_then(|(_, rest)| rest.split_once("</title>"));
    let json: Value = serde_json::from_slice(&body).unwrap_or_default();
    let keys = json
        .as_object()
        .map(|fields| fields.keys().cloned().collect::<Vec<_>>().join(","));
    let header = |name| Some(head.headers.get(name)?.to_str().ok()?.to_owned());
    let echoed = text
        .contains(USER_AGENT)
        .then(|| without_headers(&text, &json));
    let content = echoed.as_ref().map_or(&body[..], String::as_bytes);
    let values = [
        title.map(|(title, _)| title.trim().to_owned()),
        keys,
        header(PARTS[2]),
        header(PARTS[3]),
        (!content.is_empty()).then(|| blake3::hash(content).to_hex()[..12].to_owned()),
    ];
    let short = |value: Option<String>| {
        operator_objects::abridge(value.as_deref().unwrap_or(NONE), TEXT_BYTES_MAX).into_owned()
    };
    PARTS.into_iter().zip(values.map(short)).collect()
}

/// What remains of a body that repeats the request, because each gateway has its own headers and
/// addresses: the texts at the top of a JSON object, or else the paths.
fn without_headers(text: &str, json: &Value) -> String {
    let is_of_gateway = |word: &&str| {
        word.starts_with("HTTP/")
            || word.parse::<IpAddr>().is_ok()
            || word.parse::<SocketAddr>().is_ok()
    };
    let words: Vec<_> = match json.as_object() {
        Some(fields) => fields
            .values()
            .filter_map(Value::as_str)
            .filter(|word| !is_of_gateway(word))
            .collect(),
        None => text
            .split_whitespace()
            .filter(|word| word.starts_with('/'))
            .collect(),
    };
    words.join(" ")
}
