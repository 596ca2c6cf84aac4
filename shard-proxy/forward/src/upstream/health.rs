//! Active health checks. One worker of each shard runs them, only for backends that have had traffic.
//!
//! An endpoint that fails is ejected until a check succeeds. If all endpoints fail, all are used, as after other ejections.

use std::collections::{HashMap, HashSet};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_snapshot::backend_settings::{HealthCheck, Probe};
use api_snapshot::facts::{BackendProtocol, EndpointAddress};
use bytes::{BufMut, Bytes};
use http::header::{CONTENT_TYPE, HOST, TE, USER_AGENT};
use http::{Method, Request};
use shard_proxy_table::head::request::Parts;

use super::choose::Endpoints;
use super::endpoint::{Endpoint, now_ms};
use super::message::{convert_to_http2, receive};
use super::{BackendHandle, Backends, Pools, Reuse};
use crate::base::policy_events::{Event, Events};
use crate::protocol::request_body::{Buffer, RequestBody};
use crate::tenancy::quota::{Quota, QuotaPart};

/// Time between two searches for checks that are due.
const TICK: Duration = Duration::from_millis(250);
/// Checks that one namespace can begin in a tick: 200 each second.
const STARTS_MAX: usize = 50;
/// Checks in progress. A namespace can have half of those that are free.
const RUNNING_MAX: usize = 1024;
/// A backend without a request for this long is not checked, milliseconds.
const UNUSED_MS_MAX: u64 = 10 * 60 * 1000;
/// `HealthCheckResponse` with the status SERVING, in a frame of gRPC.
const SERVING: [u8; 7] = [0, 0, 0, 0, 2, 8, 1];

/// The checks of all backends, with the connections of one worker.
pub(crate) struct HealthChecks {
    pub(crate) pools: Rc<Pools>,
    pub(crate) backends: Arc<Backends>,
    pub(crate) events: Arc<Events>,
    /// For the responses of gRPC, bytes.
    pub(crate) memory: Arc<Quota>,
}

impl HealthChecks {
    /// Runs them until the worker ends.
    pub(crate) fn start(self) {
        tokio::task::spawn_local(check_endpoints(Rc::new(self)));
    }
}

impl BackendHandle {
    /// While checks run, a new endpoint gets no request before its first good check, unless all others are ejected too.
    pub(super) fn replace_endpoints(&self, new: Endpoints) {
        let policy = new.policy.as_ref();
        if policy.is_some_and(|policy| policy.settings.health_check.is_some()) && self.is_in_use() {
            let old = self.0.endpoints.load();
            let known = HashSet::<u64>::from_iter(old.usable.iter().map(|endpoint| endpoint.id));
            for endpoint in new.usable.iter().filter(|new| !known.contains(&new.id)) {
                endpoint.await_check();
            }
        }
        self.0.endpoints.swap(Arc::new(new)).report_use();
    }

    fn is_in_use(&self) -> bool {
        let used_at = self.0.used_at_ms.load(Relaxed);
        used_at > 0 && now_ms() <= used_at + UNUSED_MS_MAX
    }
}

async fn check_endpoints(checks: Rc<HealthChecks>) {
    let running = Quota::new(RUNNING_MAX);
    loop {
        checks.backends.has_health_checks().await;
        tokio::time::sleep(TICK).await;
        let mut starts: HashMap<String, usize> = HashMap::new();
        for backend in checks.backends.with_health_checks() {
            let (endpoints, now) = (backend.0.endpoints.load(), now_ms());
            let Some(check) = endpoints
                .policy
                .as_ref()
                .and_then(|policy| policy.settings.health_check.as_ref())
            else {
                continue;
            };
            if !backend.is_in_use() {
                continue;
            }
            let namespace = &backend.key().namespace;
            let started = starts.entry(namespace.to_string()).or_default();
            // The longest overdue first, so that all get their turn in a namespace that is at its limit.
            let mut due = Vec::from_iter(
                endpoints
                    .usable
                    .iter()
                    .filter(|endpoint| endpoint.checks.due_at_ms.load(Relaxed) <= now),
            );
            due.sort_by_key(|endpoint| endpoint.checks.due_at_ms.load(Relaxed));
            for endpoint in due {
                let mut place = running.part(namespace);
                if *started >= STARTS_MAX || !place.grow(1) {
                    checks.events.count(Event::HealthCheckSkipped);
                    break;
                }
                *started += 1;
                endpoint
                    .checks
                    .due_at_ms
                    .store(now + u64::from(check.interval_ms), Relaxed);
                tokio::task::spawn_local(run(
                    Rc::clone(&checks),
                    backend.clone(),
                    Arc::clone(endpoint),
                    check.clone(),
                    place,
                ));
            }
        }
    }
}

async fn run(
    checks: Rc<HealthChecks>,
    backend: BackendHandle,
    endpoint: Arc<Endpoint>,
    check: HealthCheck,
    _place: QuotaPart,
) {
    let timeout = Duration::from_millis(check.timeout_ms.into());
    let probing = tokio::time::timeout(timeout, probe(&checks, &backend, &endpoint, &check.probe));
    let Err(reason) = probing.await.unwrap_or(Err(Unhealthy::Timeout)) else {
        return endpoint.check_passed();
    };
    checks.events.count(Event::HealthCheckFailed);
    if endpoint.check_failed(check.failures) {
        backend.log_ejected(&endpoint, "check");
        tracing::warn!(backend = %backend.key(), endpoint = %endpoint.label, probe = ?check.probe, %reason, "a health check has failed");
    }
    // If the check was removed meanwhile, nothing else would end the ejection.
    if endpoint
        .setting(|settings| settings.health_check.as_ref().map(drop))
        .is_none()
    {
        endpoint.check_passed();
    }
}

#[derive(Debug, thiserror::Error)]
enum Unhealthy {
    #[error("timeout")]
    Timeout,
    #[error("no connection")]
    NoConnection,
    #[error("no response")]
    NoResponse,
    #[error("status {0}")]
    Status(u16),
    #[error("the gRPC service is not SERVING")]
    NotServing,
}

/// Each probe of HTTP/1.1 has a new connection, as that of the kubelet.
async fn probe(
    checks: &HealthChecks,
    backend: &BackendHandle,
    endpoint: &Arc<Endpoint>,
    probe: &Probe,
) -> Result<(), Unhealthy> {
    let (key, is_http2) = (backend.key(), endpoint.protocol == BackendProtocol::H2c);
    let own_host = match &endpoint.address {
        EndpointAddress::Host(host) => host.clone(),
        _ => format!("{}.{}", key.name, key.namespace),
    };
    let request = Request::builder().header(USER_AGENT, "shardway-health-check");
    let (request, body) = match probe {
        Probe::Http { target, host } => (
            request
                .uri(target)
                .header(HOST, host.as_ref().unwrap_or(&own_host)),
            RequestBody::Empty,
        ),
        Probe::Grpc(service) if is_http2 => {
            let request = request
                .method(Method::POST)
                .uri("/grpc.health.v1.Health/Check")
                .header(HOST, own_host);
            (
                request
                    .header(CONTENT_TYPE, "application/grpc")
                    .header(TE, "trailers"),
                RequestBody::Full(grpc_request(service)),
            )
        }
        // The routes that use HTTP/1.1 on this port cannot carry gRPC.
        Probe::Tcp | Probe::Grpc(_) => {
            return checks
                .pools
                .connect(endpoint, None, None)
                .await
                .map(drop)
                .or(Err(Unhealthy::NoConnection));
        }
    };
    let mut parts = Parts::from(
        request
            .body(())
            .or(Err(Unhealthy::NoResponse))?
            .into_parts()
            .0,
    );
    if is_http2 {
        convert_to_http2(&mut parts).or(Err(Unhealthy::NoResponse))?;
    }
    let mut body = Some(body);
    let sent = checks
        .pools
        .send(
            endpoint.take_for_check(),
            &parts,
            &mut body,
            Reuse::Never,
            None,
            drop,
        )
        .await;
    let response = match sent {
        Ok(response) => response,
        // The shard's own limit says nothing about the endpoint.
        Err(super::SendError::Overflow) if !endpoint.is_ejected() => return Ok(()),
        Err(_) => return Err(Unhealthy::NoResponse),
    };
    if let Probe::Http { .. } = probe {
        return match response.head.status.as_u16() {
            200..400 => Ok(()),
            status => Err(Unhealthy::Status(status)),
        };
    }
    let buffer = Buffer::new(checks.memory.part(&key.namespace), 1024);
    let (response, _) = receive(response, buffer)
        .await
        .or(Err(Unhealthy::NoResponse))?;
    (response.body()[..] == SERVING)
        .then_some(())
        .ok_or(Unhealthy::NotServing)
}

/// `HealthCheckRequest` in a frame of gRPC.
fn grpc_request(service: &str) -> Bytes {
    let mut message = Vec::new();
    prost::encoding::string::encode(1, &service.to_owned(), &mut message);
    let mut frame = vec![0];
    frame.put_u32(message.len() as u32);
    frame.extend(message);
    frame.into()
}
