#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::atomic::{AtomicBool, Ordering};

use http::{Method, Request, Response, StatusCode};
use kube::client::Body;
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::*;
use crate::TokenReviewer;

/// An API server that stores Secrets and ConfigMaps by path.
#[derive(Default)]
struct FakeApi {
    objects: Mutex<BTreeMap<String, Value>>,
    down: AtomicBool,
    /// How long each request waits.
    delay: Duration,
    /// The next read of the Secret does not find it, as if another replica created it right after.
    race: AtomicBool,
    writes: Mutex<Vec<String>>,
}

impl FakeApi {
    fn client(self: &Arc<Self>) -> Client {
        let api = Arc::clone(self);
        let service = tower::service_fn(move |request: Request<Body>| {
            let api = Arc::clone(&api);
            async move { Ok::<_, Infallible>(api.respond(request).await) }
        });
        Client::new(service, "shardway-system")
    }

    async fn respond(&self, request: Request<Body>) -> Response<Body> {
        tokio::time::sleep(self.delay).await;
        let (head, body) = request.into_parts();
        let body = body.collect_bytes().await.unwrap();
        let path = head.uri.path().to_owned();
        let failed = |code: StatusCode, reason: &str| {
            let status = json!({"kind": "Status", "apiVersion": "v1", "status": "Failure",
                "message": path, "reason": reason, "code": code.as_u16()});
            (code, status)
        };
        let mut objects = self.objects.lock();
        let (code, response) = if self.down.load(Ordering::Relaxed) {
            failed(StatusCode::SERVICE_UNAVAILABLE, "ServiceUnavailable")
        } else if head.method == Method::GET {
            let hidden = path.ends_with("/shardway-ca") && self.race.swap(false, Ordering::Relaxed);
            match objects.get(&path) {
                Some(found) if !hidden => (StatusCode::OK, found.clone()),
                _ => failed(StatusCode::NOT_FOUND, "NotFound"),
            }
        } else {
            let object: Value = serde_json::from_slice(&body).unwrap();
            let path = match object["metadata"]["name"].as_str() {
                Some(name) if head.method == Method::POST => format!("{path}/{name}"),
                _ => path.clone(),
            };
            if head.method == Method::POST && objects.contains_key(&path) {
                failed(StatusCode::CONFLICT, "AlreadyExists")
            } else {
                self.writes.lock().push(path.clone());
                objects.insert(path, object.clone());
                (StatusCode::CREATED, object)
            }
        };
        let body = Body::from(response.to_string().into_bytes());
        Response::builder().status(code).body(body).unwrap()
    }

    /// Waits until the ConfigMap contains this trust bundle.
    async fn wait_for_trust(&self, expected: &str) {
        let path = "/api/v1/namespaces/shardway-system/configmaps/shardway-trust";
        let deadline = std::time::Instant::now() + Duration::from_secs(20);
        loop {
            let config_map = self.objects.lock().get(path).cloned().unwrap_or_default();
            if config_map["data"]["ca.pem"] == expected {
                return;
            }
            assert!(std::time::Instant::now() < deadline, "{config_map}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

fn settings(ordinal: u64, folder: &Path) -> Settings {
    Settings::new("shardway-system", ordinal, folder.join("identity"))
}

async fn start(api: &Arc<FakeApi>, settings: &Settings) -> Opened {
    let opened = open(api.client(), settings);
    let opened = tokio::time::timeout(Duration::from_secs(20), opened);
    opened.await.unwrap().unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_first_start_waits_for_a_slow_api_server() {
    let api = Arc::new(FakeApi {
        delay: Duration::from_secs(6),
        ..FakeApi::default()
    });
    let folder = tempfile::tempdir().unwrap();
    start(&api, &settings(0, folder.path())).await;
    assert!(api.writes.lock()[0].ends_with("/shardway-ca"));
}

#[tokio::test]
async fn replicas_that_start_together_use_the_same_ca() {
    let api = Arc::new(FakeApi::default());
    let folders = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
    let first = start(&api, &settings(0, folders[0].path())).await;
    api.race.store(true, Ordering::Relaxed);
    let second = start(&api, &settings(1, folders[1].path())).await;
    assert_eq!(
        first.authority.trust_bundle(),
        second.authority.trust_bundle()
    );
    assert_eq!(first.authority.key_pem(), second.authority.key_pem());
    api.wait_for_trust(&first.authority.trust_bundle_pem())
        .await;
    let secrets = |path: &&String| path.contains("/secrets/");
    assert_eq!(api.writes.lock().iter().filter(secrets).count(), 1);
}

#[tokio::test]
async fn a_restart_needs_no_api_server_and_a_deleted_secret_is_restored() {
    let api = Arc::new(FakeApi::default());
    let folder = tempfile::tempdir().unwrap();
    let settings = settings(0, folder.path());
    let first = start(&api, &settings).await;
    let trust_bundle = first.authority.trust_bundle_pem();

    api.down.store(true, Ordering::Relaxed);
    let again = start(&api, &settings).await;
    assert_eq!(again.authority.trust_bundle_pem(), trust_bundle);

    api.down.store(false, Ordering::Relaxed);
    api.objects.lock().clear();
    let again = start(&api, &settings).await;
    assert_eq!(again.authority.trust_bundle_pem(), trust_bundle);
    api.wait_for_trust(&trust_bundle).await;

    // Without a copy on disk it waits for the API server.
    api.down.store(true, Ordering::Relaxed);
    // Not the old folder: the earlier replicas still write to it.
    let empty = tempfile::tempdir().unwrap();
    let settings = self::settings(0, empty.path());
    let waiting = start(&api, &settings);
    let up = async {
        tokio::time::sleep(Duration::from_millis(300)).await;
        api.down.store(false, Ordering::Relaxed);
    };
    let (opened, ()) = tokio::join!(waiting, up);
    assert_eq!(opened.authority.trust_bundle_pem(), trust_bundle);
}

#[tokio::test]
async fn an_invalid_secret_does_not_replace_the_current_ca() {
    let api = Arc::new(FakeApi::default());
    let folder = tempfile::tempdir().unwrap();
    let settings = settings(0, folder.path());
    let first = start(&api, &settings).await;
    let path = "/api/v1/namespaces/shardway-system/secrets/shardway-ca";
    let broken = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "shardway-ca"},
        "data": {"ca.pem": "eA==", "ca.key": "eA=="}});
    api.objects.lock().insert(path.into(), broken.clone());
    let again = start(&api, &settings).await;
    assert_eq!(
        again.authority.trust_bundle(),
        first.authority.trust_bundle()
    );
    assert_eq!(api.objects.lock()[path], broken, "not overwritten");
}

#[tokio::test]
async fn a_failed_token_review_does_not_reject_the_token() {
    let api = Arc::new(FakeApi::default());
    api.down.store(true, Ordering::Relaxed);
    let error = KubeReviewer::new(api.client())
        .review("t")
        .await
        .unwrap_err();
    assert!(
        matches!(error, crate::ReviewError::Unavailable(_)),
        "{error}"
    );
}
