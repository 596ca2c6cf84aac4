#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use http::Method;
use tokio::time::Instant;

use super::*;
use crate::fake::{self, Request, client};

fn key(name: &str) -> ObjectKey {
    Kind::Gateway.object("team-a", name)
}

fn change(name: &str, accepted: &str, generation: i64) -> Change {
    Change {
        object: key(name),
        status: Some(
            json!({"conditions": [{"type": "Accepted", "status": accepted, "reason": "Accepted",
            "message": "yes", "observedGeneration": generation}]}),
        ),
    }
}

/// A Gateway in the API server, and the requests for it.
#[derive(Default)]
struct Server {
    status: Value,
    version: u64,
    generation: i64,
    /// Error codes for the next patches; the last one is used first.
    errors: Vec<u16>,
    requests: Vec<Request>,
}

impl Server {
    fn object(&self) -> Value {
        json!({"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway",
            "metadata": {"name": "web", "namespace": "team-a", "uid": "uid-1", "generation": self.generation,
                "resourceVersion": self.version.to_string()},
            "spec": {}, "status": self.status})
    }

    fn handle(&mut self, request: &Request) -> fake::Reply {
        let (method, _, body) = request;
        self.requests.push(request.clone());
        if *method == Method::PATCH {
            if let Some(code) = self.errors.pop() {
                return fake::error(code, "Rejected");
            }
            assert_eq!(
                body["metadata"]["resourceVersion"],
                self.version.to_string()
            );
            self.status = body["status"].clone();
            self.version += 1;
        }
        if *method == Method::POST {
            return Some((201, body.clone()));
        }
        Some((200, self.object()))
    }

    fn count(&self, method: &Method) -> usize {
        self.requests
            .iter()
            .filter(|(of, _, _)| of == method)
            .count()
    }
}

/// A server whose Gateway has this generation, and a writer for it.
fn server(generation: i64) -> (Arc<Mutex<Server>>, StatusWriter) {
    let server = Arc::new(Mutex::new(Server {
        generation,
        ..Server::default()
    }));
    let handler = Arc::clone(&server);
    let client = client(move |request| handler.lock().handle(request));
    (server, leading(client))
}

#[tokio::test(start_paused = true)]
async fn a_conflict_is_retried_and_an_unchanged_status_is_not_written() {
    let (server, writer) = server(1);
    server.lock().errors = vec![409, 409];
    let (errors, waiting) = writer.write(vec![change("web", "True", 1)]).await;
    assert!(errors.is_empty() && waiting.is_empty());
    assert_eq!(server.lock().count(&Method::PATCH), 3);
    assert_eq!(server.lock().status["conditions"][0]["status"], "True");
    let next = leading(writer.client.lock().clone().unwrap());
    let (errors, waiting) = next.write(vec![change("web", "True", 1)]).await;
    assert!(errors.is_empty() && waiting.is_empty());
    assert_eq!(server.lock().count(&Method::PATCH), 3);
    let path = &server.lock().requests[1].1;
    assert!(
        path.contains("/gateways/web/status") && path.contains("fieldManager=shardway"),
        "{path}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_status_of_an_old_generation_is_not_written() {
    let (server, writer) = server(2);
    writer.write(vec![change("web", "True", 1)]).await;
    assert_eq!(server.lock().count(&Method::PATCH), 0);
    writer.write(vec![change("web", "True", 2)]).await;
    assert_eq!(server.lock().count(&Method::PATCH), 1);
}

#[tokio::test(start_paused = true)]
async fn a_paused_writer_writes_nothing_and_returns_all_objects() {
    let (server, writer) = server(1);
    let client = writer.client.lock().clone();
    writer.lead(None);
    let (errors, waiting) = writer.write(vec![change("web", "True", 1)]).await;
    assert!(errors.is_empty());
    assert_eq!(waiting, [key("web")]);
    assert!(server.lock().requests.is_empty());
    writer.lead(client);
    let (_, waiting) = writer.write(vec![change("web", "True", 1)]).await;
    assert!(waiting.is_empty());
    assert_eq!(server.lock().count(&Method::PATCH), 1);
}

#[tokio::test(start_paused = true)]
async fn a_failed_write_can_be_repeated_without_delay() {
    let (server, writer) = server(1);
    server.lock().errors = vec![500];
    let (errors, _) = writer.write(vec![change("web", "True", 1)]).await;
    assert_eq!(errors.len(), 1);
    let (errors, waiting) = writer.write(vec![change("web", "True", 1)]).await;
    assert!(errors.is_empty() && waiting.is_empty());
    assert_eq!(server.lock().status["conditions"][0]["status"], "True");
}

#[tokio::test(start_paused = true)]
async fn writes_stop_when_the_api_server_is_unreachable() {
    let requests = Arc::new(AtomicU64::new(0));
    let counter = Arc::clone(&requests);
    let client = client(move |_| {
        counter.fetch_add(1, Ordering::SeqCst);
        None
    });
    let writer = leading(client);
    let changes = (0..200).map(|name| change(&name.to_string(), "True", 1));
    let (errors, waiting) = writer.write(changes.collect()).await;
    assert!(!errors.is_empty());
    assert_eq!(errors.len() + waiting.len(), 200);
    assert!(requests.load(Ordering::SeqCst) <= CONCURRENCY as u64);
}

#[tokio::test(start_paused = true)]
async fn fields_that_the_crd_does_not_have_are_not_written() {
    let (server, writer) = server(1);
    let schemas = Schemas::default();
    let status = |fields: Value| json!({"properties": {"status": {"properties": fields}}});
    let conditions =
        json!({"items": {"properties": {"type": {}, "status": {}, "observedGeneration": {}}}});
    let fields = status(json!({"conditions": conditions}));
    schemas.apply(&operator_objects::spec::Crd {
        meta: operator_objects::spec::Meta::default(),
        kind: Kind::Gateway,
        bundle_version: None,
        channel: None,
        versions: [("v1".to_owned(), operator_objects::spec::Fields::of(&fields))].into(),
    });
    let writer = writer.with_schemas(schemas);
    let mut change = change("web", "True", 1);
    if let Some(status) = &mut change.status {
        status["attachedListenerSets"] = json!(1);
    }
    writer.write(vec![change]).await;
    assert_eq!(
        server.lock().status,
        json!({"conditions": [{"type": "Accepted", "status": "True", "observedGeneration": 1}]})
    );
}

#[tokio::test(start_paused = true)]
async fn each_status_transition_is_one_event() {
    let (server, writer) = server(1);
    let events = EventRecorder::start(
        writer.client.lock().clone().unwrap(),
        "operator-0",
        api::TenantDirectory::default(),
    );
    let writer = writer.with_events(events.clone());
    writer.write(vec![change("web", "True", 1)]).await;
    writer.write(vec![change("web", "False", 1)]).await;
    writer.write(vec![change("web", "True", 1)]).await;
    let deadline = Instant::now() + std::time::Duration::from_secs(10);
    let posted = || server.lock().count(&Method::POST);
    while posted() < 2 {
        assert!(Instant::now() < deadline, "{} events", posted());
        tokio::task::yield_now().await;
    }
    let server = server.lock();
    let posts = server
        .requests
        .iter()
        .filter(|(of, _, _)| of == Method::POST);
    let events: Vec<(&str, &str)> = posts
        .map(|(_, path, event)| {
            assert!(path.starts_with("/apis/events.k8s.io/v1/namespaces/team-a/events"));
            assert_eq!(event["regarding"]["uid"], "uid-1");
            let text = |field: &str| event[field].as_str().unwrap();
            (text("type"), text("reason"))
        })
        .collect();
    assert_eq!(events, [("Normal", "Accepted"), ("Warning", "Accepted")]);
}

fn leading(client: Client) -> StatusWriter {
    let writer = StatusWriter::default();
    writer.lead(Some(client));
    writer
}

#[tokio::test(start_paused = true)]
async fn a_watched_object_is_read_only_after_a_conflict() {
    let (server, writer) = server(1);
    let watched = serde_json::from_value(server.lock().object()).unwrap();
    writer
        .recent
        .watched(&key("web"), Some(StoredStatus::of(&watched)));
    for (accepted, errors, reads) in [
        ("True", vec![], 0),
        ("False", vec![], 0),
        ("True", vec![409], 1),
    ] {
        server.lock().errors = errors;
        writer.write(vec![change("web", accepted, 1)]).await;
        assert_eq!(server.lock().status["conditions"][0]["status"], accepted);
        assert_eq!(server.lock().count(&Method::GET), reads);
    }
}

#[tokio::test(start_paused = true)]
async fn a_refused_object_waits_alone() {
    let (server, writer) = server(1);
    for (code, is_refusal) in [(403, true), (422, true), (429, false), (500, false)] {
        server.lock().errors = vec![code];
        let (errors, _) = writer.write(vec![change("web", "True", 1)]).await;
        assert_eq!(errors[0].is_refusal(), is_refusal, "{code}");
        let mut backlog = vec![key("web"), key("other")];
        assert!(writer.shortlist(&mut backlog).contains(&key("other")));
        assert_eq!(backlog.len(), usize::from(is_refusal), "{code}");
        tokio::time::advance(Duration::from_secs(60)).await;
        writer.shortlist(&mut backlog);
        assert!(backlog.is_empty());
    }
}

fn change_in(namespace: &str, name: usize) -> Change {
    Change {
        object: Kind::Gateway.object(namespace, &name.to_string()),
        ..change("", "True", 1)
    }
}

/// A writer with Events. `trouble` has the delay and the error code for each write in the namespace
/// `troubled`. Also returns the writes that were not rejected.
fn troubled(trouble: (u64, Option<u16>)) -> (StatusWriter, Arc<Mutex<Vec<Request>>>) {
    let writes = Arc::<Mutex<Vec<Request>>>::default();
    let seen = Arc::clone(&writes);
    let client = fake::slow_client(move |request| {
        let (method, path, body) = request;
        let is_troubled = *method != Method::GET && path.contains("/troubled/");
        let (seconds, code) = if is_troubled { trouble } else { (0, None) };
        let reply = match code {
            Some(code) => fake::error(code, "no room"),
            None if *method == Method::POST => Some((201, body.clone())),
            None => Some((200, Server::default().object())),
        };
        if *method != Method::GET && code.is_none() {
            seen.lock().push(request.clone());
        }
        (Duration::from_secs(seconds), reply)
    });
    let events = EventRecorder::start(client.clone(), "operator-0", Default::default());
    (leading(client).with_events(events), writes)
}

#[tokio::test(start_paused = true)]
async fn a_webhook_that_holds_the_writes_of_one_tenant_delays_no_other() {
    let (writer, writes) = troubled((30, None));
    let began = Instant::now();
    let (errors, mut backlog) = writer
        .write((0..100).map(|name| change_in("troubled", name)).collect())
        .await;
    assert_eq!((errors.len(), backlog.len()), (0, 100 - CONCURRENCY));
    assert!(writer.shortlist(&mut backlog).is_empty());
    writer.write(vec![change_in("other", 0)]).await;
    assert!(began.elapsed() < Duration::from_secs(2));
    assert!(
        writes
            .lock()
            .iter()
            .any(|(_, path, _)| path.contains("/other/"))
    );
    tokio::time::sleep(Duration::from_secs(30)).await;
    assert_eq!(
        writer.counts.written.load(Ordering::Relaxed),
        1 + CONCURRENCY as u64
    );
    assert_eq!(writer.shortlist(&mut backlog).len(), 100 - CONCURRENCY);
}

#[tokio::test(start_paused = true)]
async fn a_write_that_fails_late_is_reported_and_repeated() {
    let (writer, _) = troubled((30, Some(504)));
    let (errors, mut backlog) = writer.write(vec![change_in("troubled", 0)]).await;
    assert!(errors.is_empty() && backlog.is_empty());
    tokio::time::sleep(Duration::from_secs(32)).await;
    assert_eq!(
        writer.shortlist(&mut backlog),
        [change_in("troubled", 0).object]
    );
    assert_eq!(writer.counts.failed.load(Ordering::Relaxed), 1);
    let problems = writer.problems();
    assert!(problems[0].is_error && problems[0].message.contains("no room (504)"));
    let deleted = Change {
        status: None,
        ..change_in("troubled", 0)
    };
    writer.write(vec![deleted]).await;
    assert_eq!(writer.problems(), []);
}

#[tokio::test(start_paused = true)]
async fn an_object_that_fails_while_others_are_written_waits_alone() {
    let (writer, _) = troubled((0, Some(500)));
    let failing = || vec![change_in("troubled", 0)];
    for _ in 0..2 {
        assert!(!writer.write(failing()).await.0[0].is_refusal());
    }
    writer.write(vec![change_in("other", 0)]).await;
    assert!(writer.write(failing()).await.0[0].is_refusal());
}

#[tokio::test(start_paused = true)]
async fn a_refused_status_is_an_event() {
    let (server, writer) = server(1);
    let client = writer.client.lock().clone().unwrap();
    let writer = writer.with_events(EventRecorder::start(client, "0", Default::default()));
    let watched = serde_json::from_value(server.lock().object()).unwrap();
    writer
        .recent
        .watched(&key("web"), Some(StoredStatus::of(&watched)));
    server.lock().errors = vec![403];
    writer.write(vec![change("web", "True", 1)]).await;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let (_, _, event) = server.lock().requests.pop().unwrap();
    assert_eq!(event["reason"], "WriteFailed");
    assert_eq!(
        event["note"],
        "the API server refuses the status: Rejected (403)"
    );
}

#[tokio::test(start_paused = true)]
async fn failed_events_of_one_namespace_delay_no_other_and_are_reported_for_a_while() {
    let (writer, writes) = troubled((30, Some(403)));
    for (namespace, name) in [("troubled", 0), ("troubled", 1), ("other", 0)] {
        let regarding = Regarding {
            object: change_in(namespace, name).object,
            version: "v1".into(),
            uid: format!("{namespace}-{name}"),
        };
        let events = writer.events.as_ref().unwrap();
        events.record(regarding, EventType::Warning, &Reason::Invalid.into(), "no");
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert_eq!(writes.lock().len(), 1);
    tokio::time::sleep(Duration::from_secs(60)).await;
    let problems = writer.problems();
    assert!(matches!(&problems[..], [note] if !note.is_error && note.message.contains("no room")));
    tokio::time::sleep(Duration::from_mins(11)).await;
    assert_eq!(writer.problems(), []);
}
