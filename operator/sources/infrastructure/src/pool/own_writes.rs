//! Reports the failed writes that each replica sends without a lease: the Secret of the CA, and the
//! ConfigMaps with the trust bundle and with the members.
//!
//! A leader has them in the status of the ShardPool. But a new installation gets no leader without
//! these objects, so any other replica reports them by itself.

use std::time::Duration;

use api::PoolKey;
use api_pool::ShardPool;
use http::{Method, Request, Response, StatusCode};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::api::{Patch, PatchParams};
use kube::client::Body;
use kube::core::Status;
use kube::{Api, Client, Resource};
use serde_json::json;
use tokio::sync::watch;
use tokio::time::Instant;

use super::events::EventRecorder;
use super::status::status_without_leader;
use crate::failures::FailedWrite;
use crate::requests::{FIELD_MANAGER, Failure, failure, with_timeout};
use crate::shared_failures::SharedFailures;
use crate::tasks::Tasks;

/// Interval at which a replica that does not lead looks for new failures.
const INTERVAL: Duration = Duration::from_secs(1);
/// Pause after a report has failed.
const RETRY_AFTER: Duration = Duration::from_secs(10);

/// A handle of the task that reports the failures. The task stops when the handle is dropped.
pub struct OwnWrites {
    client: Client,
    /// By resource and name.
    failures: SharedFailures<String>,
    leads: watch::Sender<bool>,
    _tasks: Tasks,
}

impl OwnWrites {
    /// Starts the task. `replica` is the name of this replica, for Kubernetes Events.
    pub fn start(client: Client, pool: PoolKey, replica: &str) -> Self {
        let (failures, leads) = (SharedFailures::default(), watch::Sender::new(false));
        let mut tasks = Tasks::default();
        let reporter = Reporter {
            recorder: EventRecorder::start(replica, &mut tasks),
            client: client.clone(),
            pool,
        };
        tasks.spawn(
            "own writes",
            reporter.run(failures.clone(), leads.subscribe()),
        );
        Self {
            client,
            failures,
            leads,
            _tasks: tasks,
        }
    }

    /// Returns a client whose failed writes are reported.
    pub fn client(&self) -> Client {
        let (client, failures) = (self.client.clone(), self.failures.clone());
        let service =
            tower::service_fn(move |request| send(client.clone(), failures.clone(), request));
        Client::new(service, self.client.default_namespace())
    }

    /// Sets whether this replica leads, and so reports [`OwnWrites::failures`] itself.
    pub fn lead(&self, leads: bool) {
        self.leads.send_replace(leads);
    }

    /// Returns the writes that keep failing.
    pub fn failures(&self) -> Vec<FailedWrite> {
        self.failures.failed(|_| None)
    }
}

/// A request without a response is not recorded: the health check reports an API server that is down.
async fn send(
    client: Client,
    failures: SharedFailures<String>,
    request: Request<Body>,
) -> Result<Response<Body>, kube::Error> {
    let (object, began) = (written_object(&request), Instant::now());
    let response = client.send(request).await?;
    let Some(object) = object else {
        return Ok(response);
    };
    // Another replica was faster, and the caller reads the object again.
    if response.status().is_success() || response.status() == StatusCode::CONFLICT {
        failures.note(object, began, None);
        return Ok(response);
    }
    let (head, body) = response.into_parts();
    let body = body.collect_bytes().await?;
    let mut status = serde_json::from_slice::<Status>(&body)
        .unwrap_or_else(|_| Status::failure(String::from_utf8_lossy(&body).trim(), ""));
    status.code = head.status.as_u16();
    let failure =
        failure(kube::Error::Api(Box::new(status))).during(format_args!("write {object}"));
    failures.note(object, began, Some(&failure));
    Ok(Response::from_parts(head, Body::from(body)))
}

/// Returns `configmaps/NAME` for a write of that object, and `configmaps` for a creation.
fn written_object(request: &Request<Body>) -> Option<String> {
    let (_, in_namespace) = request.uri().path().split_once("/namespaces/")?;
    let (_, object) = in_namespace.split_once('/')?;
    (request.method() != Method::GET).then(|| object.to_owned())
}

struct Reporter {
    client: Client,
    pool: PoolKey,
    recorder: EventRecorder,
}

impl Reporter {
    async fn run(mut self, failures: SharedFailures<String>, leads: watch::Receiver<bool>) {
        let mut reported = Vec::new();
        loop {
            api_progress::next_period(INTERVAL).await;
            failures.expire();
            let failed = failures.failed(|_| None);
            if *leads.borrow() || failed == reported {
                continue;
            }
            match Box::pin(self.report(&failed)).await {
                Ok(()) => reported = failed,
                Err(failure) => {
                    tracing::debug!(error = failure.error, "cannot report a failed write");
                    tokio::time::sleep(RETRY_AFTER).await;
                }
            }
        }
    }

    async fn report(&mut self, failed: &[FailedWrite]) -> Result<(), Failure> {
        let api: Api<ShardPool> = Api::namespaced(self.client.clone(), &self.pool.namespace);
        let pool = with_timeout(api.get(&self.pool.name)).await?;
        self.recorder
            .record_failures(&self.client, &pool, failed.iter());
        let Some(status) = status_without_leader(&pool, failed, &Time(Timestamp::now())) else {
            return Ok(());
        };
        // With the version, so that the first status of a leader is not replaced.
        let patch = Patch::Apply(json!({
            "apiVersion": ShardPool::api_version(&()), "kind": ShardPool::kind(&()),
            "metadata": {"resourceVersion": pool.metadata.resource_version},
            "status": status,
        }));
        let params = PatchParams::apply(FIELD_MANAGER).force();
        with_timeout(api.patch_status(&self.pool.name, &params, &patch)).await?;
        Ok(())
    }
}
