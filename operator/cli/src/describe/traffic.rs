//! What the clients of routes, Ingresses and listeners have got, and the causes of their errors.

use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use api_admin::{
    Finding, GatewayDetail, Latency, ListenerResponses, Response, Responses, RouteDetail,
};
use api_snapshot::responses::Outcome;
use futures::{StreamExt, stream};
use jiff::Timestamp;

use super::sections::section;
use crate::client::Client;
use crate::health;
use crate::query::{Id, Objects};
use crate::table::or_none;
use crate::terminal::one_line;

/// Routes in one description. Each costs the operator a table.
const ROUTES_MAX: usize = 64;
/// Requests to the operator at the same time.
const REQUESTS_MAX: usize = 4;

/// The view of each route that has one, and a note if there are too many routes.
pub(super) async fn read(
    client: &Client,
    objects: &Objects,
) -> (BTreeMap<ObjectKey, RouteDetail>, Option<String>) {
    let is_route = |key: &ObjectKey| {
        Kind::of(key).is_some_and(|kind| kind == Kind::Ingress || kind.route().is_some())
    };
    let routes = Vec::from_iter(objects.keys().map(Id::key).filter(is_route));
    if routes.len() > ROUTES_MAX {
        let note = format!("the traffic of more than {ROUTES_MAX} routes is not shown; name fewer");
        return (BTreeMap::new(), Some(note));
    }
    let read = async |key: ObjectKey| {
        let path = format!("/api/v1/routes/{}/{}/{}", key.kind, key.namespace, key.name);
        (client.json_if_any::<RouteDetail>(&path).await, key)
    };
    let mut answers = stream::iter(routes).map(read).buffered(REQUESTS_MAX);
    let mut details = BTreeMap::new();
    while let Some((answer, key)) = answers.next().await {
        match answer {
            Ok(detail) => details.extend(detail.map(|detail| (key, detail))),
            // A tenant can describe its objects without the right to reach the operator.
            Err(error) => {
                return (
                    details,
                    Some(format!("the traffic is not shown: {error:#}")),
                );
            }
        }
    }
    (details, None)
}

/// What the clients of a Gateway or a ListenerSet have got before they reached a route.
#[derive(Default)]
pub(super) struct Listeners {
    pub(super) findings: Vec<Finding>,
    /// Only a Gateway has them, also those of its ListenerSets.
    pub(super) responses: Vec<ListenerResponses>,
}

/// Empty for more than [`ROUTES_MAX`] Gateways and ListenerSets.
pub(super) async fn read_listeners(
    client: &Client,
    objects: &Objects,
) -> BTreeMap<ObjectKey, Listeners> {
    let parents = objects
        .keys()
        .filter(|id| id.is(Kind::Gateway) || id.is(Kind::ListenerSet));
    let parents: Vec<_> = parents.map(Id::key).collect();
    if parents.len() > ROUTES_MAX {
        return BTreeMap::new();
    }
    let read = async |key: ObjectKey| {
        let mut listeners = Listeners::default();
        if Kind::of(&key) == Some(Kind::ListenerSet) {
            listeners.findings = health::findings(client, &key).await;
        } else {
            let path = format!("/api/v1/gateways/{}/{}?limit=1", key.namespace, key.name);
            if let Some(detail) = health::read::<GatewayDetail>(client, &path).await {
                let health = detail.gateway.health.into_iter();
                listeners.findings = health.flat_map(|health| health.findings).collect();
                listeners.responses = detail.responses;
            }
        }
        (key, listeners)
    };
    stream::iter(parents)
        .map(read)
        .buffered(REQUESTS_MAX)
        .collect()
        .await
}

impl Listeners {
    pub(super) fn sections(&self) -> Vec<String> {
        let all = self.responses.iter().flat_map(|listener| {
            let prefix = match &listener.listener {
                Some(name) => format!("listener {}: ", one_line(name)),
                None => "without a listener: ".to_owned(),
            };
            let sections = sections(&listener.responses).into_iter();
            sections.map(move |section| format!("{prefix}{section}"))
        });
        all.collect()
    }
}

/// None for a route without recent requests.
pub(super) fn sections(responses: &Responses) -> Vec<String> {
    let mut sections = Vec::new();
    if responses.requests > 0 {
        let counts = responses.counts.iter().map(|of| {
            let [status, flag, backend] = columns(&of.response);
            let cause = of.response.cause.clone().unwrap_or_default();
            vec![of.count.to_string(), status, flag, backend, cause]
        });
        let [p50, p90, p99] = percentiles(responses.latency);
        let title = match responses.latency {
            Some(_) => format!("responses in the last minute (p50 {p50}, p90 {p90}, p99 {p99})"),
            None => "connections in the last minute".to_owned(),
        };
        let headings = ["COUNT", "STATUS", "FLAG", "BACKEND", "CAUSE"];
        sections.push(section(&title, &headings, counts));
    }
    if !responses.backends.is_empty() {
        let backends = responses.backends.iter().map(|of| {
            let [p50, _, p99] = percentiles(of.latency);
            let ejected = Vec::from_iter(of.ejected.iter().map(|one| one.address.as_str()));
            vec![
                format!("{}/{}:{}", of.object.namespace, of.object.name, of.port),
                of.requests.to_string(),
                of.failed.to_string(),
                p50,
                p99,
                or_none(ejected.join(",")),
            ]
        });
        let headings = ["BACKEND", "REQUESTS", "FAILED", "P50", "P99", "EJECTED"];
        sections.push(section("backends in the last minute", &headings, backends));
    }
    if !responses.failed_requests.is_empty() {
        let requests = responses.failed_requests.iter().map(|of| {
            let at = Timestamp::from_second((of.at_ms / 1000).cast_signed());
            let [status, flag, _] = columns(&of.response);
            vec![
                at.unwrap_or_default().to_string(),
                status,
                flag,
                of.client.clone(),
                match &of.error {
                    Some(error) => format!("{} ({error})", of.url),
                    None => format!("{} {}", of.method, of.url).trim_start().to_owned(),
                },
            ]
        });
        let headings = ["TIME", "STATUS", "FLAG", "CLIENT IP", "REQUEST"];
        sections.push(section("last failed requests", &headings, requests));
    }
    sections
}

/// The status, the flag and the backend.
fn columns(response: &Response) -> [String; 3] {
    let status = match response.grpc_status {
        Some(code) => format!("gRPC {code}"),
        None if response.status == Outcome::CONNECTION => "-".to_owned(),
        None => response.status.to_string(),
    };
    let or_none = |text: &Option<String>| or_none(text.clone().unwrap_or_default());
    [status, or_none(&response.flag), or_none(&response.backend)]
}

fn percentiles(latency: Option<Latency>) -> [String; 3] {
    match latency {
        Some(Latency { p50, p90, p99 }) => [p50, p90, p99].map(|ms| format!("{ms} ms")),
        None => ["-"; 3].map(String::from),
    }
}
