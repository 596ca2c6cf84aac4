//! A fake API server in memory. It supports lists, watches, deletions, merge patches, and applying without a merge. Tests can make it
//! fail, and give it an admission rule.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full, StreamBody};
use hyper::body::{Bytes, Frame};
use kube::Client;
use kube::client::Body;
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::sync::{Notify, mpsc};

/// Capacity of the queue of a watch.
const EVENTS_MAX: usize = 4096;

type Response = http::Response<UnsyncBoxBody<Bytes, std::io::Error>>;

/// A write that an admission rule sees. The rule can change each field but the first two.
pub(super) struct Review<'a> {
    pub(super) kind: &'a str,
    pub(super) is_deletion: bool,
    pub(super) object: Value,
    pub(super) delay: Duration,
    /// A status code. The message is `denied by the test`.
    pub(super) refusal: Option<u16>,
}

type Rule = Box<dyn Fn(&mut Review<'_>) + Send>;

#[derive(Default)]
pub(super) struct FakeApiServer {
    state: Mutex<State>,
    changed: Notify,
}

#[derive(Default)]
struct State {
    version: u64,
    /// Objects by kind and name.
    objects: BTreeMap<(String, String), Value>,
    /// Objects without our labels, which are not in our lists and watches.
    unlabelled: BTreeSet<(String, String)>,
    watches: Vec<(String, mpsc::Sender<Bytes>)>,
    writes: Vec<String>,
    /// Status codes and messages for the next writes.
    failures: Vec<(u16, String)>,
    /// Kinds whose lists are not answered.
    held: BTreeSet<String>,
    /// Kinds that were listed.
    listed: BTreeSet<String>,
    rule: Option<Rule>,
    events: Vec<Value>,
}

impl FakeApiServer {
    pub(super) fn new() -> Arc<Self> {
        let fake = Arc::new(Self::default());
        let labels = json!({"topology.kubernetes.io/zone": "zone-a"});
        fake.put(
            "nodes",
            json!({"metadata": {"name": "node-1", "labels": labels}}),
        );
        fake
    }

    pub(super) fn client(self: &Arc<Self>) -> Client {
        let fake = Arc::clone(self);
        let service = tower::service_fn(move |request: http::Request<Body>| {
            let fake = Arc::clone(&fake);
            async move { Ok::<_, std::io::Error>(fake.respond(request).await) }
        });
        Client::new(service, "default")
    }

    /// Writes an object as another client.
    pub(super) fn put(&self, kind: &str, object: Value) {
        let mut state = self.state.lock();
        state.put(kind, object);
        drop(state);
        self.changed.notify_waiters();
    }

    /// Writes an object that our selectors do not match.
    pub(super) fn put_unlabelled(&self, kind: &str, object: Value) {
        let name = object["metadata"]["name"].as_str().unwrap().to_owned();
        self.state.lock().unlabelled.insert((kind.to_owned(), name));
        self.put(kind, object);
    }

    pub(super) fn get(&self, kind: &str, name: &str) -> Value {
        let state = self.state.lock();
        state.objects[&(kind.to_owned(), name.to_owned())].clone()
    }

    /// Assigns an address to a Service, as a load balancer does.
    pub(super) fn assign_address(&self, service: &str, ip: &str) {
        let mut object = self.get("services", service);
        object["status"] = json!({"loadBalancer": {"ingress": [{"ip": ip}]}});
        self.put("services", object);
    }

    /// Deletes an object as another client.
    pub(super) fn remove(&self, kind: &str, name: &str) {
        self.state
            .lock()
            .delete(&(kind.to_owned(), name.to_owned()));
    }

    /// Replaces the admission rule.
    pub(super) fn admit(&self, rule: impl Fn(&mut Review<'_>) + Send + 'static) {
        self.state.lock().rule = Some(Box::new(rule));
    }

    pub(super) fn events(&self) -> Vec<Value> {
        self.state.lock().events.clone()
    }

    /// Makes the next writes fail.
    pub(super) fn fail(&self, code: u16, message: &str, times: usize) {
        let failures = std::iter::repeat_n((code, message.to_owned()), times);
        self.state.lock().failures.extend(failures);
    }

    /// Delays the responses to lists of a kind while `held` is true. `kind` can include a namespace: `NAMESPACE/KIND`.
    pub(super) fn hold(&self, kind: &str, held: bool) {
        let mut state = self.state.lock();
        if held {
            state.held.insert(kind.to_owned());
        } else {
            state.held.remove(kind);
        }
        drop(state);
        self.changed.notify_waiters();
    }

    pub(super) async fn wait_for_list(&self, kind: &str) {
        self.until(|state| state.listed.contains(kind)).await;
    }

    pub(super) async fn wait_for_deletion(&self, kind: &str, name: &str) {
        let key = (kind.to_owned(), name.to_owned());
        self.until(|state| !state.objects.contains_key(&key)).await;
    }

    async fn until(&self, check: impl Fn(&State) -> bool) {
        let waiting = async {
            loop {
                let changed = self.changed.notified();
                if check(&self.state.lock()) {
                    return;
                }
                changed.await;
            }
        };
        tokio::time::timeout(super::TIMEOUT, waiting).await.unwrap();
    }

    /// Returns all requested writes, including those that failed.
    pub(super) fn writes(&self) -> Vec<String> {
        self.state.lock().writes.clone()
    }

    /// Answers the creation of an object whose name is taken.
    fn dry_run(&self, kind: &str, object: Value) -> Response {
        let mut review = Review {
            kind,
            is_deletion: false,
            object,
            delay: Duration::ZERO,
            refusal: None,
        };
        if let Some(rule) = &self.state.lock().rule {
            rule(&mut review);
        }
        review.refusal.map_or_else(
            || status(409, "already exists"),
            |code| status(code, "denied by the test"),
        )
    }

    async fn respond(&self, request: http::Request<Body>) -> Response {
        let (parts, body) = request.into_parts();
        let path = parts.uri.path().to_owned();
        let query = parts.uri.query().unwrap_or_default();
        let names: Vec<&str> = path.split('/').collect();
        let is_list = KINDS.contains(names.last().unwrap());
        if query.contains("sendInitialEvents") {
            return status(400, "lists are not streamed");
        }
        if is_list && parts.method == http::Method::POST {
            assert!(query.contains("dryRun=All"), "{query}");
            let object = serde_json::from_slice(&body.collect_bytes().await.unwrap()).unwrap();
            return self.dry_run(names.last().unwrap(), object);
        }
        if is_list {
            let kind = *names.last().unwrap();
            self.state.lock().listed.insert(kind.to_owned());
            self.changed.notify_waiters();
            let in_namespace = names[names.len().saturating_sub(2)..].join("/");
            let is_held =
                |state: &State| state.held.contains(kind) || state.held.contains(&in_namespace);
            self.until(|state| !is_held(state)).await;
            return if query.contains("watch=true") {
                self.state.lock().watch(kind)
            } else {
                self.state.lock().list(kind)
            };
        }
        let body = body.collect_bytes().await.unwrap();
        let object: Value = serde_json::from_slice(&body).unwrap_or_default();
        let (kind, name, is_status) = match *names.as_slice() {
            [.., "events"] => {
                self.state.lock().events.push(object.clone());
                return ok(&object);
            }
            [.., kind, name, "status"] => (kind, name, true),
            [.., kind, name] => (kind, name, false),
            _ => return status(404, "no such path"),
        };
        let key = (kind.to_owned(), name.to_owned());
        let mut review = Review {
            kind,
            is_deletion: parts.method == http::Method::DELETE,
            object,
            delay: Duration::ZERO,
            refusal: None,
        };
        {
            let mut state = self.state.lock();
            if parts.method == http::Method::GET {
                return match state.objects.get(&key) {
                    Some(object) => ok(object),
                    None => status(404, "not found"),
                };
            }
            state.writes.push(format!("{} {kind}/{name}", parts.method));
            if !state.failures.is_empty() {
                let (code, message) = state.failures.remove(0);
                return status(code, &message);
            }
            if let Some(rule) = &state.rule {
                rule(&mut review);
            }
        }
        if !review.delay.is_zero() {
            tokio::time::sleep(review.delay).await;
        }
        if let Some(code) = review.refusal {
            return status(code, "denied by the test");
        }
        let mut state = self.state.lock();
        let response = if review.is_deletion {
            state.delete(&key)
        } else if is_status || parts.headers["content-type"] == "application/merge-patch+json" {
            let Some(mut object) = state.objects.get(&key).cloned() else {
                return status(404, "not found");
            };
            if kind == "pods" && is_status {
                // The gate is the second condition, and a kubelet derives the first from it.
                let gate = review.object["status"]["conditions"][0].take();
                object["status"]["conditions"][0]["status"] = gate["status"].clone();
                object["status"]["conditions"][1] = gate;
            } else {
                merge(&mut object, review.object);
            }
            ok(&state.put(kind, object))
        } else {
            ok(&state.put(kind, review.object))
        };
        drop(state);
        self.changed.notify_waiters();
        response
    }
}

fn merge(object: &mut Value, patch: Value) {
    match patch {
        Value::Object(fields) => {
            for (name, value) in fields {
                merge(&mut object[name], value);
            }
        }
        value => *object = value,
    }
}

/// Kinds that support lists.
const KINDS: [&str; 7] = [
    "networkpolicies",
    "poddisruptionbudgets",
    "services",
    "endpointslices",
    "pods",
    "shardpools",
    "statefulsets",
];

impl State {
    fn put(&mut self, kind: &str, mut object: Value) -> Value {
        self.version += 1;
        let name = object["metadata"]["name"].as_str().unwrap().to_owned();
        let key = (kind.to_owned(), name);
        let before = self.objects.get(&key);
        let uid = before.map_or(json!(self.version.to_string()), |of| {
            of["metadata"]["uid"].clone()
        });
        object["metadata"]["uid"] = uid;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        if kind == "services" && object["spec"]["ipFamilies"].is_null() {
            object["spec"]["ipFamilies"] = json!(["IPv4"]);
        }
        let event = if before.is_some() {
            "MODIFIED"
        } else {
            "ADDED"
        };
        self.objects.insert(key.clone(), object.clone());
        if !self.unlabelled.contains(&key) {
            self.notify(kind, event, &object);
        }
        object
    }

    fn delete(&mut self, key: &(String, String)) -> Response {
        let Some(mut object) = self.objects.remove(key) else {
            return status(404, "not found");
        };
        self.version += 1;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        self.notify(&key.0, "DELETED", &object);
        status(200, "")
    }

    fn notify(&mut self, kind: &str, event: &str, object: &Value) {
        let line = json!({"type": event, "object": object}).to_string() + "\n";
        self.watches.retain(|(_, watch)| !watch.is_closed());
        let watches = self.watches.iter().filter(|(of, _)| of == kind);
        for (_, watch) in watches {
            watch.try_send(Bytes::from(line.clone())).unwrap();
        }
    }

    fn list(&self, kind: &str) -> Response {
        let objects = self.objects.iter();
        let items: Vec<&Value> = objects
            .filter(|(key, _)| key.0 == kind && !self.unlabelled.contains(key))
            .map(|(_, object)| object)
            .collect();
        ok(&json!({
            "metadata": {"resourceVersion": self.version.to_string()},
            "items": items,
        }))
    }

    fn watch(&mut self, kind: &str) -> Response {
        let (send, receive) = mpsc::channel(EVENTS_MAX);
        self.watches.push((kind.to_owned(), send));
        let lines = futures::stream::unfold(receive, |mut receive| async move {
            let line = receive.recv().await?;
            Some((line, receive))
        });
        let frames = lines.map(|line| Ok::<_, std::io::Error>(Frame::data(line)));
        http::Response::new(StreamBody::new(frames).boxed_unsync())
    }
}

fn ok(object: &Value) -> Response {
    let body = Full::new(Bytes::from(object.to_string()));
    http::Response::new(body.map_err(std::io::Error::other).boxed_unsync())
}

fn status(code: u16, message: &str) -> Response {
    let text = if code == 200 { "Success" } else { "Failure" };
    // kube-rs checks the reason, not the status code.
    let reason = if code == 404 { "NotFound" } else { "" };
    let body = json!({
        "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": text,
        "message": message, "reason": reason, "code": code,
    });
    let mut response = ok(&body);
    *response.status_mut() = http::StatusCode::from_u16(code).unwrap();
    response
}
