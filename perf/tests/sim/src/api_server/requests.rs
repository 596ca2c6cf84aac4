//! The HTTP of the API server, without a socket.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use http::request::Parts;
use http::{Method, Request, Response, StatusCode};
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tower::BoxError;

use super::{ApiServer, Key, Selector, Watch, key};
use crate::determinism::now;
use crate::network::{Host, Network};

/// The client of one operator. It must be created in the runtime of that process.
pub(crate) fn client(
    server: Arc<Mutex<ApiServer>>,
    network: Arc<Network>,
    ordinal: usize,
) -> kube::Client {
    let service = tower::service_fn(move |request: Request<kube::client::Body>| {
        let (server, network) = (Arc::clone(&server), Arc::clone(&network));
        async move {
            if network.is_cut(Host::Operator(ordinal), Host::ApiServer) {
                tokio::time::sleep(Duration::from_secs(5)).await;
                return Err(BoxError::from("the connection has timed out"));
            }
            let (head, body) = request.into_parts();
            let body =
                serde_json::from_slice(&body.collect().await?.to_bytes()).unwrap_or_default();
            #[allow(clippy::disallowed_methods)] // a run has a few hundred changes
            let (mut server, (lines, received)) = (server.lock(), mpsc::unbounded_channel());
            // Any replica may write the table of members.
            if head.method != Method::GET
                && !head.uri.path().contains("configmaps")
                && let Some(writer) = network.endpoint(ordinal)
            {
                server.writers.push((
                    writer.cluster_id.clone(),
                    writer.node.leadership().borrow().term,
                ));
            }
            let (status, body) = match server.answer(ordinal, &head, body, &lines) {
                Ok(body) => (StatusCode::OK, body),
                Err(status) => {
                    let reason = status
                        .canonical_reason()
                        .unwrap_or_default()
                        .replace(' ', "");
                    (
                        status,
                        Some(
                            json!({"kind": "Status", "status": "Failure", "reason": reason, "message": reason, "code": status.as_u16()}),
                        ),
                    )
                }
            };
            if let Some(body) = body {
                lines.send(body.to_string().into())?;
            }
            let frames = UnboundedReceiverStream::new(received)
                .map(|line| Ok::<_, Infallible>(Frame::data(line)));
            Ok(Response::builder()
                .status(status)
                .body(StreamBody::new(frames))?)
        }
    });
    kube::Client::new(service, "default")
}

impl ApiServer {
    /// `None` if the body goes to `lines`.
    fn answer(
        &mut self,
        client: usize,
        head: &Parts,
        body: Value,
        lines: &mpsc::UnboundedSender<Bytes>,
    ) -> Result<Option<Value>, StatusCode> {
        let path = head.uri.path();
        let segments =
            Vec::from_iter(
                path.split('/')
                    .skip(if path.starts_with("/apis") { 4 } else { 3 }),
            );
        let (namespace, rest) = match &segments[..] {
            ["namespaces", namespace, rest @ ..] if !rest.is_empty() => (*namespace, rest),
            rest => ("", rest),
        };
        match (&head.method, rest) {
            (&Method::GET, []) => {
                let kinds = api::Kind::ALL
                    .iter()
                    .filter(|kind| path.split('/').nth(2) == Some(kind.info().group));
                let resources = Vec::from_iter(
                    kinds.map(|kind| format!(r#"{{"name":"{}"}}"#, kind.info().plural)),
                );
                let _ = lines.send(format!(r#"{{"resources":[{}]}}"#, resources.join(",")).into());
                Ok(None)
            }
            (&Method::GET, [plural]) => {
                let query = BTreeMap::from_iter(
                    form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes())
                        .into_owned(),
                );
                let name = query
                    .get("fieldSelector")
                    .and_then(|text| text.strip_prefix("metadata.name="))
                    .map(str::to_owned);
                let selector = Selector {
                    plural: (*plural).into(),
                    namespace: namespace.into(),
                    name,
                    labels: query.get("labelSelector").cloned().unwrap_or_default(),
                };
                Ok(self.list_or_watch(client, selector, &query, lines))
            }
            (&Method::GET, [plural, name, ..]) => self
                .get(&key(plural, namespace, name))
                .cloned()
                .map(Some)
                .ok_or(StatusCode::NOT_FOUND),
            (_, [plural, ..]) if self.refused_plural == Some(*plural) => {
                Err(StatusCode::INTERNAL_SERVER_ERROR)
            }
            (_, [plural, rest @ ..]) => {
                let name = rest
                    .first()
                    .copied()
                    .or(body["metadata"]["name"].as_str())
                    .unwrap_or_default();
                self.write(&key(plural, namespace, name), head, rest.len() > 1, body)
                    .map(Some)
            }
            _ => Err(StatusCode::NOT_FOUND),
        }
    }

    fn list_or_watch(
        &mut self,
        client: usize,
        selector: Selector,
        query: &BTreeMap<String, String>,
        lines: &mpsc::UnboundedSender<Bytes>,
    ) -> Option<Value> {
        let objects = Vec::from_iter(
            self.all(&selector.plural)
                .filter(|(key, object)| selector.selects(key, object))
                .map(|(_, object)| Arc::clone(object)),
        );
        if !query.contains_key("watch") {
            return Some(
                json!({"metadata": {"resourceVersion": self.changes.len().to_string()}, "items": Value::from_iter(objects.into_iter().map(Arc::unwrap_or_clone))}),
            );
        }
        let number = |name: &str| query.get(name)?.parse::<usize>().ok();
        let seconds = number("timeoutSeconds").unwrap_or(300) as u64;
        // A real server sends a bookmark shortly before the end.
        let watch = Watch {
            client,
            selector,
            version: number("resourceVersion").unwrap_or(self.changes.len()),
            ends_at: now() + Duration::from_secs(seconds),
            needs_bookmark: seconds < 10,
            lines: lines.clone(),
        };
        if query.contains_key("sendInitialEvents") {
            objects
                .iter()
                .for_each(|object| watch.send("ADDED", object));
            watch.send_bookmark(r#""k8s.io/initial-events-end":"true""#);
        }
        self.watches.push(watch);
        self.flushed = None;
        None
    }

    fn write(
        &mut self,
        key: &Key,
        head: &Parts,
        is_status: bool,
        body: Value,
    ) -> Result<Value, StatusCode> {
        tracing::info!(method = %head.method, ?key, is_status, "write");
        let mut object = self.get(key).cloned().unwrap_or_default();
        let is_apply = head
            .headers
            .get("content-type")
            .is_some_and(|value| value == "application/apply-patch+yaml");
        let can_create = head.method == Method::POST || is_apply && !is_status;
        if object.is_null() && !can_create {
            return Err(StatusCode::NOT_FOUND);
        }
        let expected = body.get("preconditions").unwrap_or(&body["metadata"]);
        let differs = |field: &str| {
            !expected[field].is_null() && expected[field] != object["metadata"][field]
        };
        if differs("uid")
            || differs("resourceVersion")
            || head.method == Method::POST && !object.is_null()
        {
            return Err(StatusCode::CONFLICT);
        }
        if head.method == Method::DELETE {
            self.delete(key);
            return Ok(object);
        }
        match can_create {
            true => object = body,
            false if is_apply => object["status"] = body["status"].clone(),
            false => merge(&mut object, body),
        }
        self.put(key.clone(), object.clone());
        // The removal of the last finalizer deletes it.
        Ok(self.get(key).cloned().unwrap_or(object))
    }
}

/// RFC 7386.
fn merge(target: &mut Value, patch: Value) {
    match (target, patch) {
        (Value::Object(fields), Value::Object(changes)) => {
            for (name, change) in changes {
                merge(fields.entry(name).or_insert(Value::Null), change);
            }
            fields.retain(|_, value| !value.is_null());
        }
        (target, patch) => *target = patch,
    }
}
