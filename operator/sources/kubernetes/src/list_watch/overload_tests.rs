//! A watch of an API server that delays or rejects new requests, but keeps open watches working.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::convert::Infallible;

use futures::StreamExt;
use http::{Request, Response};
use http_body_util::{BodyStream, StreamBody};
use k8s_openapi::api::core::v1::Pod;
use kube::Client;
use kube::client::Body;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout_at};

use super::*;

/// An API server without bookmarks, as with an old etcd. Its pods have the versions from 1.
#[derive(Default)]
struct Server {
    pods: watch::Sender<u64>,
    /// How long each new request waits.
    delay: Duration,
    /// The code with which new requests are rejected.
    rejection: Option<u16>,
    /// Watches that began earlier get no more events.
    silenced_at: Option<Instant>,
    /// A watch that begins before this version gets 410.
    oldest_version: u64,
    requests: usize,
    /// What the receiver of the watch has got.
    lists: usize,
    changes: u64,
}

type Shared = Arc<Mutex<Server>>;

fn pod(version: u64) -> Value {
    json!({"metadata": {"name": version.to_string(), "resourceVersion": version.to_string()}})
}

async fn answer(
    server: Shared,
    query: String,
) -> (u16, futures::stream::BoxStream<'static, Value>) {
    let once = |body| futures::stream::iter([body]).boxed();
    let delay = server.lock().delay;
    sleep(delay).await;
    server.lock().requests += 1;
    if let Some(code) = server.lock().rejection {
        return (code, once(json!({"kind": "Status", "code": code})));
    }
    let number = |name: &str| {
        let mut parameters = query.split('&');
        parameters.find_map(|parameter| parameter.strip_prefix(name)?.parse::<u64>().ok())
    };
    let pods = server.lock().pods.subscribe();
    let newest = *pods.borrow();
    let Some(seconds) = number("timeoutSeconds=") else {
        let items: Vec<Value> = (1..=newest).map(pod).collect();
        // Other kinds change too.
        let metadata = json!({"resourceVersion": (newest + 1).to_string()});
        return (200, once(json!({"metadata": metadata, "items": items})));
    };
    if number("resourceVersion=").is_some_and(|version| version < server.lock().oldest_version) {
        let expired = json!({"kind": "Status", "code": 410});
        return (200, once(json!({"type": "ERROR", "object": expired})));
    }
    let added = |version| json!({"type": "ADDED", "object": pod(version)});
    let mut initial = Vec::new();
    if query.contains("sendInitialEvents") {
        initial.extend((1..=newest).map(added));
        let annotations = json!({"k8s.io/initial-events-end": "true"});
        let metadata = json!({"resourceVersion": newest.to_string(), "annotations": annotations});
        let object = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata});
        initial.push(json!({"type": "BOOKMARK", "object": object}));
    }
    let (began, sent) = (Instant::now(), number("resourceVersion=").unwrap_or(newest));
    let changes = futures::stream::unfold((pods, sent), move |(mut pods, sent)| {
        let server = Arc::clone(&server);
        async move {
            let end = began + Duration::from_secs(seconds);
            let has_ended = timeout_at(end, pods.wait_for(|newest| *newest > sent))
                .await
                .is_err();
            if server.lock().silenced_at > Some(began) {
                std::future::pending::<()>().await;
            }
            (!has_ended).then(|| (added(sent + 1), (pods, sent + 1)))
        }
    });
    (200, futures::stream::iter(initial).chain(changes).boxed())
}

/// Starts a watch that has listed one pod.
async fn start() -> (ApiServer, Shared) {
    let server = Shared::default();
    server.lock().pods.send_replace(1);
    let shared = Arc::clone(&server);
    let service = tower::service_fn(move |request: Request<Body>| {
        let query = request.uri().query().unwrap_or_default().to_owned();
        let answer = answer(Arc::clone(&shared), query);
        async move {
            let (code, lines) = answer.await;
            let frames = lines
                .flat_map(|line| BodyStream::new(Body::from(format!("{line}\n").into_bytes())));
            let response = Response::builder().status(code);
            Ok::<_, Infallible>(response.body(StreamBody::new(frames)).unwrap())
        }
    });
    let api_server = ApiServer::with_client(Client::new(service, "default"));
    let (mut watch, shared) = (
        ListWatch::new(&api_server, "pods".into()),
        Arc::clone(&server),
    );
    api_telemetry::task::spawn("watch", async move {
        let count = |update: Update<Pod>| {
            if let Update::Event(event) = update {
                shared.lock().lists += usize::from(matches!(*event, Event::InitDone));
                shared.lock().changes += u64::from(matches!(*event, Event::Apply(_)));
            }
        };
        let (queue, _) = mpsc::channel(1);
        let collection = Collection {
            path: Pod::url_path(&(), None),
            selectors: &ListParams::default(),
            message: &count,
            queue: &queue,
        };
        loop {
            watch.run(&collection).await;
            watch.back_off().await;
        }
    });
    pass(1).await;
    assert_eq!(server.lock().requests, 1, "the list continues as the watch");
    (api_server, server)
}

async fn pass(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

/// Creates a pod. Returns whether each one has arrived exactly once after this time.
async fn arrives(server: &Shared, seconds: u64) -> bool {
    server.lock().pods.send_modify(|newest| *newest += 1);
    pass(seconds).await;
    let server = server.lock();
    let newest = *server.pods.borrow();
    server.changes + 1 == newest
}

#[tokio::test(start_paused = true)]
async fn each_change_arrives_at_once_while_new_requests_wait() {
    for delay in [7, 60] {
        let (api_server, server) = start().await;
        server.lock().delay = Duration::from_secs(delay);
        for second in 0..900 {
            if second == 30 {
                api_server.reconnect();
            }
            assert!(arrives(&server, 1).await, "at {second} s with {delay} s");
        }
        assert_eq!(server.lock().lists, 1);
        assert!(server.lock().requests <= 8);
    }
}

#[tokio::test(start_paused = true)]
async fn a_quiet_kind_is_not_listed_again_and_has_no_gap() {
    let (api_server, server) = start().await;
    server.lock().delay = Duration::from_secs(7);
    for quiet in (55..145).chain([4000]) {
        pass(quiet).await;
        assert!(arrives(&server, 1).await, "after {quiet} s");
    }
    assert_eq!(server.lock().lists, 1);
    assert!(!api_server.take_reconnect_request());
}

#[tokio::test(start_paused = true)]
async fn an_overloaded_server_keeps_the_watch_and_gets_few_requests_and_no_list() {
    let (api_server, server) = start().await;
    server.lock().rejection = Some(429);
    pass(280).await;
    assert!(arrives(&server, 1).await);
    // The server has ended the watch.
    pass(300).await;
    assert!(!arrives(&server, 1).await);
    assert!(api_server.failing_watch().is_some());
    assert!(server.lock().requests <= 55);
    server.lock().rejection = None;
    assert!(arrives(&server, 31).await);
    assert_eq!((server.lock().lists, api_server.failing_watch()), (1, None));
}

#[tokio::test(start_paused = true)]
async fn a_lost_connection_is_replaced_after_its_silence_or_a_reconnect() {
    let (api_server, server) = start().await;
    server.lock().silenced_at = Some(Instant::now());
    assert!(!arrives(&server, 60).await);
    assert!(arrives(&server, 15).await);
    pass(1).await;
    server.lock().silenced_at = Some(Instant::now());
    api_server.reconnect();
    assert!(arrives(&server, 3).await);
    assert_eq!(server.lock().lists, 1);
}

#[tokio::test(start_paused = true)]
async fn a_silent_watch_whose_successor_fails_is_reported() {
    let (api_server, server) = start().await;
    server.lock().silenced_at = Some(Instant::now());
    server.lock().rejection = Some(500);
    pass(76).await;
    assert!(api_server.failing_watch().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_catch_up_needs_one_request_of_a_slow_server() {
    let (api_server, server) = start().await;
    server.lock().delay = Duration::from_secs(7);
    api_server.end_check(Duration::from_secs(7));
    api_server.catch_up([].into());
    pass(8).await;
    assert_eq!(api_server.watches_behind(), [""; 0]);
    assert!(arrives(&server, 1).await);
    assert_eq!(server.lock().requests, 2);
}

#[tokio::test(start_paused = true)]
async fn a_successor_whose_version_expires_while_it_waits_causes_no_list() {
    let (api_server, server) = start().await;
    server.lock().delay = Duration::from_secs(20);
    api_server.reconnect();
    pass(5).await;
    assert!(arrives(&server, 1).await);
    server.lock().oldest_version = 2;
    pass(60).await;
    assert!(arrives(&server, 1).await);
    assert_eq!(server.lock().lists, 1);
}
