#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use super::*;
use crate::fake::{client, error};

/// The answers of an API server, and what the receiver of the watch has got.
#[derive(Default)]
struct Script {
    version: u64,
    objects: usize,
    /// For the next watch.
    event: Value,
    is_forbidden: bool,
    /// Status and body of the answer to a streamed list; by default that of an API server without the feature.
    streamed: Option<(u16, Value)>,
    lists: usize,
    changes: usize,
}

fn event(kind: &str, version: u64) -> Value {
    json!({"type": kind, "object": {"apiVersion": "v1", "kind": "Pod", "metadata": {"resourceVersion": version.to_string()}}})
}

/// Lets the paused clock advance.
async fn pass(seconds: u64) {
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Starts the watch `team`, which follows the script and has listed version 10, and a healthy one.
async fn start(objects: usize) -> (ApiServer, Arc<Mutex<Script>>) {
    let (api_server, script) = start_with(Script {
        version: 10,
        objects,
        ..Script::default()
    });
    pass(1).await;
    assert_eq!(script.lock().lists, 1);
    (api_server, script)
}

fn start_with(script: Script) -> (ApiServer, Arc<Mutex<Script>>) {
    let script = Arc::new(Mutex::new(script));
    let shared = Arc::clone(&script);
    let api_server = ApiServer::with_client(client(move |(_, path, _)| {
        let (mut team, mut healthy) = (
            shared.lock(),
            Script {
                version: 10,
                ..Script::default()
            },
        );
        let script = if path.contains("/team/") {
            &mut *team
        } else {
            &mut healthy
        };
        assert!(
            !path.contains("resourceVersion=0"),
            "{path} accepts any age"
        );
        if script.is_forbidden {
            return error(403, "Forbidden");
        } else if path.contains("sendInitialEvents") {
            return script.streamed.clone().or(error(400, "BadRequest"));
        } else if path.contains("watch=true") {
            return Some((200, script.event.take()));
        }
        Some((
            200,
            json!({"metadata": {"resourceVersion": script.version.to_string()}, "items": vec![json!({}); script.objects]}),
        ))
    }));
    for (name, script) in [("team", Arc::clone(&script)), ("healthy", Arc::default())] {
        let mut watch = ListWatch::new(&api_server, name.into());
        api_telemetry::task::spawn("watch", async move {
            let count = |update: Update<Pod>| {
                if let Update::Event(event) = update {
                    script.lock().lists += usize::from(matches!(*event, Event::InitDone));
                    script.lock().changes += usize::from(matches!(*event, Event::Apply(_)));
                }
            };
            let (queue, _) = mpsc::channel(1);
            let collection = Collection {
                path: Pod::url_path(&(), Some(name)),
                selectors: &ListParams::default(),
                message: &count,
                queue: &queue,
            };
            loop {
                watch.run(&collection).await;
                watch.back_off().await;
            }
        });
    }
    (api_server, script)
}

async fn catches_up(api_server: &ApiServer, committed: u64) -> bool {
    api_server.catch_up([("team".into(), committed)].into());
    assert_eq!(api_server.watches_behind().len(), 2);
    pass(5).await;
    api_server.watches_behind().is_empty()
}

#[tokio::test(start_paused = true)]
async fn objects_are_listed_in_pages_however_a_streamed_list_fails() {
    let old_etcd = error(500, "InternalError").unwrap().1;
    for streamed in [
        error(422, "Invalid").unwrap(),
        error(501, "NotImplemented").unwrap(),
        (500, old_etcd.clone()),
        (200, json!({"type": "ERROR", "object": old_etcd})),
        // The parameter is ignored, so no bookmark ends the list.
        (200, event("ADDED", 10)),
        // A stream that is cut inside an event cannot be decoded either.
        (200, json!({"type": "BOOKMARK"})),
        // The watch cache never becomes ready.
        error(429, "TooManyRequests").unwrap(),
    ] {
        let (api_server, script) = start_with(Script {
            version: 10,
            streamed: Some(streamed.clone()),
            ..Script::default()
        });
        pass(60).await;
        assert_eq!(script.lock().lists, 1, "{streamed:?}");
        assert_eq!(api_server.failing_watch(), None, "{streamed:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_watch_is_known_until_it_lists() {
    let (api_server, script) = start_with(Script {
        version: 10,
        is_forbidden: true,
        ..Script::default()
    });
    pass(1).await;
    let (watch, error) = api_server.failing_watch().unwrap();
    assert_eq!(watch, "team");
    assert!(error.ends_with("(403)"), "{error}");
    script.lock().is_forbidden = false;
    pass(60).await;
    assert_eq!(api_server.failing_watch(), None);
}

#[tokio::test(start_paused = true)]
async fn older_events_are_ignored() {
    let (_api_server, script) = start(1).await;
    for (version, changes) in [(9, 0), (12, 1), (11, 1)] {
        script.lock().event = event("MODIFIED", version);
        pass(1).await;
        assert_eq!(script.lock().changes, changes);
    }
}

#[tokio::test(start_paused = true)]
async fn an_older_list_takes_effect_only_after_a_restore_of_etcd() {
    let (api_server, script) = start(1).await;
    script.lock().version = 5;
    script.lock().event = json!({"type": "ERROR", "object": error(410, "Expired").unwrap().1});
    pass(200).await;
    assert_eq!(script.lock().lists, 1, "the server is frozen");
    script.lock().version = 6;
    pass(30).await;
    assert_eq!(script.lock().lists, 2);
    assert_eq!(api_server.versions_to_commit(&[].into())["team"], 6);
}

#[tokio::test(start_paused = true)]
async fn a_watch_must_pass_the_committed_version() {
    let (api_server, script) = start(1).await;
    assert!(!catches_up(&api_server, 20).await);
    script.lock().version = 20;
    assert!(catches_up(&api_server, 20).await);
}

#[tokio::test(start_paused = true)]
async fn many_objects_are_listed_again_only_without_a_bookmark() {
    let (api_server, script) = start(FEW_OBJECTS + 1).await;
    script.lock().version = 20;
    script.lock().event = event("BOOKMARK", 20);
    assert!(catches_up(&api_server, 0).await);
    assert_eq!(script.lock().lists, 1);
    script.lock().version = 30;
    assert!(catches_up(&api_server, 0).await);
    assert_eq!(script.lock().lists, 2);
}

#[tokio::test(start_paused = true)]
async fn a_forbidden_watch_blocks_only_a_leader_that_has_missed_committed_changes() {
    let (api_server, script) = start(1).await;
    script.lock().is_forbidden = true;
    assert!(catches_up(&api_server, 10).await);
    assert_eq!(api_server.blocked_watch(), None);
    assert!(!catches_up(&api_server, 11).await);
    assert_eq!(api_server.blocked_watch().unwrap(), "team");
}

#[tokio::test(start_paused = true)]
async fn an_object_that_our_types_reject_does_not_stop_the_watch() {
    let (_api_server, script) = start(1).await;
    let deep = (0..200).fold(json!({}), |inner, _| json!({"f:\"}": inner}));
    for (version, entry) in [
        (11, json!({"fieldsV1": deep})),
        (12, json!({"time": "9999-12-31T23:59:59Z"})),
    ] {
        let mut event = event("MODIFIED", version);
        event["object"]["metadata"]["managedFields"] = json!([entry]);
        script.lock().event = event;
        pass(1).await;
    }
    assert_eq!(script.lock().changes, 2);
}

#[tokio::test(start_paused = true)]
async fn a_deletion_that_a_frozen_watch_cache_hides_causes_a_list() {
    let (api_server, script) = start(1).await;
    (script.lock().version, script.lock().objects) = (11, 0);
    pass(125).await;
    assert!(script.lock().lists == 2 && api_server.take_reconnect_request());
}

#[tokio::test(start_paused = true)]
async fn a_frozen_watch_cache_causes_a_list_on_new_connections() {
    let (api_server, script) = start(600).await;
    pass(300).await;
    assert!(script.lock().lists == 1 && !api_server.take_reconnect_request());
    // A quorum read shows the change, but no watch does.
    script.lock().version = 11;
    pass(125).await;
    assert!(script.lock().lists == 2 && api_server.take_reconnect_request());
}
