//! Backends, their endpoints, and connections to them.
//!
//! May use: `base`, `tenancy`, `protocol`.
//!
//! An endpoint is told apart by backend, address, port and protocol, so that its counters, its connections and whether it
//! is ejected survive updates of the endpoints beside it. Pools are keyed by endpoint: connections are never shared between
//! backends, and so never between tenants.

mod across;
mod balance;
mod budget;
mod choose;
mod connect;
mod connect_error;
mod endpoint;
mod endpoint_policy;
mod exchange;
mod external;
mod health;
mod http2;
mod keep_alive;
mod message;
mod opening;
mod outcome;
mod places;
mod pool;
mod proxy_header;
mod raw;
mod resolve;
mod retry_window;
mod send;
mod shared;
mod tls;
mod upload;
mod variants;
mod verifier;
mod wake;
mod zone_shares;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use api::{BackendKey, RouteKind, TenantId};
use api_snapshot::config::BackendTls;
use api_snapshot::facts::Backend;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use shard_proxy_table::Footprint;

use self::budget::RetryBudget;
use self::choose::{Endpoints, Place};
use self::endpoint_policy::EndpointPolicy;
use self::places::Places;
use self::retry_window::RetryWindow;
use self::variants::Variant;
use crate::base::config::ForwardConfig;
use crate::protocol::credentials::Credentials;
use crate::tenancy::shares::{Share, Shares};

pub(crate) use self::across::{choose_backend, fail_over};
pub(crate) use self::budget::RetryPermit;
pub(crate) use self::connect_error::{ConnectError, OpenError};
pub(crate) use self::endpoint::fingerprint;
pub(crate) use self::endpoint::{EjectionCounts, Endpoint, InFlight, PATIENCE_MIN};
pub(crate) use self::exchange::SwitchedEndpoint;
pub(crate) use self::health::HealthChecks;
pub(crate) use self::message::{convert_to_http2, receive};
pub(crate) use self::outcome::{EndpointBody, EndpointResponse, Received, SendError};
pub(crate) use self::pool::login::{Logins, continues_login};
pub(crate) use self::pool::{Pools, Reuse};
pub(crate) use self::proxy_header::{Addresses, V2_SIGNATURE};
pub(crate) use self::raw::RawConnection;
pub(crate) use self::resolve::ResolveError;
pub(crate) use self::send::is_upgrade;
pub(crate) use self::wake::WakeableBackends;

/// A backend as tables hold it: its endpoints are swapped in place.
#[derive(Debug, Clone)]
pub struct BackendHandle(Arc<BackendCell>);

#[derive(Debug)]
struct BackendCell {
    key: BackendKey,
    endpoints: ArcSwap<Endpoints>,
    retries: RetryBudget,
    places: Places,
    /// Only with a health check: when it last had a request, in milliseconds of `now_ms`; 0 for never.
    used_at_ms: AtomicU64,
}

impl BackendHandle {
    fn new(key: &BackendKey, endpoints: Endpoints) -> Self {
        Self(Arc::new(BackendCell {
            key: key.clone(),
            endpoints: ArcSwap::from_pointee(endpoints),
            retries: RetryBudget::default(),
            places: Places::default(),
            used_at_ms: AtomicU64::new(0),
        }))
    }

    /// Whether a table or a request refers to the backend.
    fn is_held(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    /// Which backend it is.
    pub fn key(&self) -> &BackendKey {
        &self.0.key
    }

    /// Chooses an endpoint for a request without a key for hashing.
    pub(crate) fn choose(&self, random: u64, tried: &[u64]) -> Option<InFlight> {
        self.choose_for(random, tried, |_| None)
    }

    /// The endpoint of a session, unless it is at its limit; see [`Endpoints::choose_pinned`].
    pub(crate) fn choose_pinned(&self, fingerprint: u64) -> Option<InFlight> {
        let endpoints = self.0.endpoints.load();
        let pinned = endpoints.choose_pinned(fingerprint)?;
        endpoints.count(match &endpoints.policy {
            Some(policy) => policy.within_limit(pinned),
            None => Some(pinned),
        })
    }

    /// Adds what a request reads until it has a connection. Only the first endpoint counts: a backend with many is rarely quiet.
    pub(crate) fn add_to_footprint(&self, pools: &Pools, footprint: &mut Footprint) {
        let (key, endpoints) = (self.key(), self.0.endpoints.load());
        footprint.add(&*self.0);
        footprint.add(&**endpoints);
        footprint.add(endpoints.usable.as_slice());
        if let Some(endpoint) = endpoints.usable.first() {
            footprint.add(&**endpoint);
            pools.add_to_footprint(endpoint, footprint);
        }
        footprint.add(key.namespace.as_str());
        footprint.add(key.name.as_str());
    }

    /// Whether an endpoint is ready and not ejected.
    pub(crate) fn has_ready_endpoints(&self) -> bool {
        self.0
            .endpoints
            .load()
            .all
            .iter()
            .any(|(endpoint, is_ready)| *is_ready && !endpoint.is_ejected())
    }

    /// The endpoints that were ejected and are not back yet, each as `HOST:PORT`. Cost: O(endpoints).
    pub(crate) fn ejected_endpoints(&self) -> Vec<String> {
        let endpoints = self.0.endpoints.load();
        let all = endpoints.all.iter().map(|(endpoint, _)| endpoint);
        let ejected = all.filter(|endpoint| endpoint.is_ejected_or_probing());
        Vec::from_iter(ejected.map(|endpoint| endpoint.label.to_string()))
    }

    /// Counts a retry if the XBackendTrafficPolicy permits it. True without one.
    pub(crate) fn constraint_permits_retry(&self) -> bool {
        self.0
            .endpoints
            .load()
            .retry_window
            .as_ref()
            .is_none_or(|window| window.take_retry(Instant::now()))
    }

    /// Whether an endpoint serves those that already use it. Cost: O(1) if the endpoints are those of the last call with `known`, otherwise
    /// O(endpoints).
    pub(crate) fn serves_known(&self, endpoint: u64, known: &mut KnownEndpoints) -> bool {
        let endpoints = self.0.endpoints.load();
        let is_known = |known: &Arc<Endpoints>| Arc::ptr_eq(known, &endpoints);
        if known.0.as_ref().is_some_and(is_known) {
            return true;
        }
        let is_usable = endpoints.serves_known(endpoint);
        if is_usable {
            known.0 = Some(Arc::clone(&endpoints));
        }
        is_usable
    }

    /// Whether there is any endpoint, also an ejected one.
    pub(crate) fn has_endpoints(&self) -> bool {
        !self.0.endpoints.load().all.is_empty()
    }

    /// Whether an endpoint was healthy until less than `time` ago.
    pub(crate) fn has_just_failed(&self, time: Duration) -> bool {
        let endpoints = self.0.endpoints.load();
        let mut all = endpoints.all.iter();
        all.any(|(endpoint, _)| endpoint.has_just_failed(time))
    }

    /// Permits a retry within the budget of the backend.
    pub(crate) fn retry_permit(&self) -> Option<RetryPermit<'_>> {
        self.0.retries.take(|| self.0.endpoints.load().in_flight())
    }

    /// An endpoint could not be connected to.
    ///
    /// All endpoints can be ejected for this: an endpoint that refuses connections cannot serve, and requests would wait for
    /// it in vain. The limit of connections protects the remaining endpoints from overload. Cost of this
    /// and of [`BackendHandle::unanswered`]: O(endpoints).
    pub(crate) fn connect_failed(&self, endpoint: u64, probe: bool) {
        if let Some(endpoint) = self.0.endpoints.load().find(endpoint)
            && endpoint.connect_failed(probe)
        {
            self.log_ejected(endpoint, "connect");
        }
    }

    /// An endpoint took a request and gave no answer: it broke the connection off, or did not answer in time. This may be the
    /// request's fault, so that at most half of the endpoints are ejected for it.
    pub(crate) fn unanswered(&self, endpoint: u64, probe: bool) {
        let endpoints = self.0.endpoints.load();
        if let Some(endpoint) = endpoints.find(endpoint)
            && endpoint.unanswered(probe, || endpoints.may_eject())
        {
            self.log_ejected(endpoint, "response");
        }
    }

    /// An endpoint did not answer within the time limit of a request. If it was not silent for long, it is at fault only if it has
    /// not answered any request since the first such timeout, and only for routes in its own `namespace`: the owner of another route can choose
    /// a limit that no endpoint can meet.
    pub(crate) fn timed_out(&self, endpoint: u64, probe: bool, is_silent: bool, namespace: &str) {
        let endpoints = self.0.endpoints.load();
        let stays_silent = || {
            let found = endpoints.find(endpoint);
            found.is_some_and(|endpoint| endpoint.timed_out_early())
        };
        if is_silent || namespace == self.key().namespace && stays_silent() {
            self.unanswered(endpoint, probe);
        }
    }

    /// Logs an ejection. The caller does not report repeated ones.
    fn log_ejected(&self, endpoint: &Endpoint, cause: &str) {
        tracing::info!(backend = %self.key(), endpoint = &*endpoint.label, cause, "endpoint ejected");
    }
}

/// The endpoints of a backend among which one was last found; see [`BackendHandle::serves_known`].
#[derive(Debug, Default)]
pub(crate) struct KnownEndpoints(Option<Arc<Endpoints>>);

/// All backends of this proxy. Written by the control side only.
#[derive(Debug)]
pub(crate) struct Backends {
    cells: Mutex<HashMap<BackendKey, BackendHandle>>,
    /// The same backends with another protocol or TLS.
    variants: Mutex<HashMap<BackendKey, Vec<Variant>>>,
    /// Backends without a fact that requests may still hold.
    retired: Mutex<HashSet<BackendKey>>,
    /// Backends with a health check.
    checked: Mutex<HashSet<BackendKey>>,
    checks_begin: tokio::sync::Notify,
    next_id: AtomicU64,
    pub(crate) wakeables: Arc<WakeableBackends>,
    place: Mutex<Place>,
    ejections: Arc<EjectionCounts>,
    /// Connections to endpoints, by the namespace of the Service. Each needs an open file, and so does each client.
    connections: Arc<Shares>,
    credentials: Arc<Credentials>,
}

impl Backends {
    pub(crate) fn new(config: &ForwardConfig, credentials: Arc<Credentials>) -> Self {
        Self {
            cells: Mutex::default(),
            variants: Mutex::default(),
            retired: Mutex::default(),
            checked: Mutex::default(),
            checks_begin: tokio::sync::Notify::new(),
            next_id: AtomicU64::default(),
            wakeables: WakeableBackends::new(),
            place: Mutex::new(Place {
                zone: known(&config.zone),
                node: known(&config.node),
                awaiting_zone: HashMap::new(),
            }),
            ejections: Arc::default(),
            connections: Shares::new(config.connections_max),
            credentials,
        }
    }

    /// What is counted of all their endpoints.
    pub(crate) fn ejections(&self) -> &Arc<EjectionCounts> {
        &self.ejections
    }

    /// The cell of a backend for routes of a kind and with these TLS settings, made without endpoints when its fact has not come yet.
    pub(crate) fn handle(
        &self,
        key: &BackendKey,
        kind: RouteKind,
        tls: Option<&BackendTls>,
    ) -> BackendHandle {
        let handle = self.http_handle(key);
        // GRPCRoutes always use HTTP/2: the protocol in the fact only applies to HTTPRoutes.
        let is_grpc = kind == RouteKind::GrpcRoute;
        if !is_grpc && tls.is_none() {
            return handle;
        }
        self.variant(&handle, is_grpc, tls)
    }

    fn http_handle(&self, key: &BackendKey) -> BackendHandle {
        let mut cells = self.cells.lock();
        if let Some(handle) = cells.get(key) {
            return handle.clone();
        }
        let handle = BackendHandle::new(key, Endpoints::default());
        cells.insert(key.clone(), handle.clone());
        handle
    }

    /// Swaps the endpoints of a backend. Endpoints that stay keep their counters and connections, and stay ejected; one that
    /// has become ready meanwhile is not: its own probe says more than the last request. Cost: O(endpoints).
    pub(crate) fn set(&self, key: &BackendKey, backend: &Backend) {
        let mut place = self.place.lock();
        let mut hints = backend.endpoints.iter().flat_map(|fact| &fact.for_zones);
        if place.zone.is_none() && hints.next().is_some() {
            place.awaiting_zone.insert(key.clone(), backend.clone());
        } else {
            place.awaiting_zone.remove(key);
        }
        self.swap_endpoints(key, backend, &place);
    }

    /// Sets the zone, which a shard can learn after its start.
    pub(crate) fn set_zone(&self, zone: &str) {
        let mut place = self.place.lock();
        place.zone = Some(zone.to_owned());
        for (key, backend) in std::mem::take(&mut place.awaiting_zone) {
            self.swap_endpoints(&key, &backend, &place);
        }
    }

    pub(crate) fn zone(&self) -> Option<String> {
        self.place.lock().zone.clone()
    }

    fn swap_endpoints(&self, key: &BackendKey, backend: &Backend, place: &Place) {
        self.retired.lock().remove(key);
        let handle = self.http_handle(key);
        let old = handle.0.endpoints.load_full();
        let known: HashMap<_, _> = old
            .all
            .iter()
            .filter(|(endpoint, _)| endpoint.protocol == backend.protocol)
            .map(|(endpoint, ready)| ((&endpoint.address, endpoint.port), (endpoint, *ready)))
            .collect();
        let tenant = TenantId::Namespace(key.namespace.to_string());
        let share = Share::new(&self.connections, &tenant);
        let endpoint = |fact: &api_snapshot::facts::Endpoint| {
            if let Some((endpoint, ready)) = known.get(&(&fact.address, fact.port)) {
                if fact.ready && !ready {
                    endpoint.restore();
                    endpoint.begin_slow_start();
                }
                return Arc::clone(endpoint);
            }
            let endpoint = Endpoint::new(
                self.next_id.fetch_add(1, Ordering::Relaxed),
                fact.address.clone(),
                fact.port,
                backend.protocol,
                share.clone(),
                Arc::clone(&self.ejections),
            );
            // Those in the first fact have served other shards before.
            if !old.all.is_empty() {
                endpoint.begin_slow_start();
            }
            endpoint
        };
        let all: Vec<Arc<Endpoint>> = backend.endpoints.iter().map(endpoint).collect();
        let keep_alive = backend
            .keep_alive_ms
            .map(|ms| Duration::from_millis(ms.into()));
        let policy = backend.settings.as_deref().map(|settings| {
            let unchanged = old
                .policy
                .clone()
                .filter(|policy| policy.settings == *settings);
            unchanged.unwrap_or_else(|| EndpointPolicy::new(settings.clone()))
        });
        for endpoint in &all {
            endpoint.set_keep_alive(keep_alive);
            endpoint.set_policy(policy.clone());
        }
        self.set_checked(
            key,
            policy
                .as_ref()
                .is_some_and(|policy| policy.settings.health_check.is_some()),
        );
        let shard_zones = backend.shard_zones.as_ref();
        let mut endpoints = Endpoints::new(&backend.endpoints, all, place, shard_zones);
        endpoints.policy = policy;
        endpoints.wakeable = self.wakeables.set(key, backend.wake_timeout_ms);
        endpoints.retry_window = backend.retry_constraint.map(|constraint| {
            let unchanged = old
                .retry_window
                .clone()
                .filter(|window| window.constraint == constraint);
            unchanged.unwrap_or_else(|| Arc::new(RetryWindow::new(constraint, Instant::now())))
        });
        handle.replace_endpoints(endpoints);
        self.update_variants(&handle);
        if let Some(wakeable) = &old.wakeable {
            wakeable.endpoints_changed(!old.all.is_empty() || handle.has_endpoints());
        }
        if let Some(policy) = &old.policy {
            policy.freed.notify_waiters();
        }
    }

    fn set_checked(&self, key: &BackendKey, is_checked: bool) {
        let mut checked = self.checked.lock();
        if !is_checked {
            checked.remove(key);
        } else if checked.insert(key.clone()) {
            self.checks_begin.notify_one();
        }
    }

    /// Waits until a backend has a health check.
    async fn has_health_checks(&self) {
        while self.checked.lock().is_empty() {
            self.checks_begin.notified().await;
        }
    }

    /// The backends with a health check, and their variants.
    fn with_health_checks(&self) -> Vec<BackendHandle> {
        let keys = Vec::from_iter(self.checked.lock().iter().cloned());
        let plain = keys
            .iter()
            .filter_map(|key| self.cells.lock().get(key).cloned());
        plain
            .chain(keys.iter().flat_map(|key| self.variants_of(key)))
            .collect()
    }

    /// A backend's fact is gone: no table that serves refers to it any more. Requests that were routed by an earlier table
    /// and have not chosen an endpoint yet still find the last ones; a later call removes the cell when no table holds it.
    pub(crate) fn remove(&self, key: &BackendKey) {
        self.place.lock().awaiting_zone.remove(key);
        self.set_checked(key, false);
        let mut retired = self.retired.lock();
        retired.insert(key.clone());
        retired.retain(|key| {
            let has_variants = self.remove_variants(key);
            let mut cells = self.cells.lock();
            if cells.get(key).is_some_and(|handle| !handle.is_held()) {
                cells.remove(key);
            }
            let is_held = has_variants || cells.contains_key(key);
            drop(cells);
            // Until then, its requests in progress keep the workload awake.
            if !is_held {
                self.wakeables.set(key, None);
            }
            is_held
        });
    }
}

/// A label that a pod does not have comes as an empty variable.
fn known(place: &Option<String>) -> Option<String> {
    place.clone().filter(|place| !place.is_empty())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use api_snapshot::facts::{BackendProtocol, Endpoint as EndpointFact, EndpointAddress};

    use super::*;

    fn backends() -> Backends {
        let config = ForwardConfig::new("127.0.0.1".parse().unwrap());
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        Backends::new(&config, Credentials::new(provider))
    }

    fn of(ports: impl IntoIterator<Item = u16>) -> Backend {
        let address = EndpointAddress::Ip("127.0.0.1".parse().unwrap());
        let endpoints = ports
            .into_iter()
            .map(|port| EndpointFact::new(address.clone(), port));
        Backend {
            retry_constraint: None,
            protocol: BackendProtocol::Http1,
            endpoints: endpoints.collect(),
            wake_timeout_ms: None,
            keep_alive_ms: None,
            shard_zones: None,
            settings: None,
        }
    }

    #[test]
    fn a_request_that_holds_a_backend_still_finds_its_endpoints_after_the_fact_is_gone() {
        let backends = backends();
        let key = BackendKey::new("team", "one", 80);
        backends.set(&key, &of([9000]));
        let pinned = backends.handle(&key, RouteKind::HttpRoute, None);
        backends.remove(&key);
        assert!(pinned.choose(7, &[]).is_some());
        // It is in use again: tables that refer to it see the new endpoints.
        backends.set(&key, &of([]));
        assert!(
            backends
                .handle(&key, RouteKind::HttpRoute, None)
                .choose(7, &[])
                .is_none()
        );
        drop(pinned);
        backends.remove(&key);
        assert!(backends.cells.lock().is_empty());
    }

    #[test]
    fn an_endpoint_stays_ejected_when_others_come_and_go_until_its_own_probe_calls_it_ready() {
        let backends = backends();
        let key = BackendKey::new("team", "one", 80);
        let ejected = || backends.ejections().now();
        let chosen = |backend: &BackendHandle| backend.choose(0, &[]).unwrap().endpoint.clone();
        backends.set(&key, &of([9000]));
        let handle = backends.handle(&key, RouteKind::HttpRoute, None);
        let first = chosen(&handle);
        handle.connect_failed(first.id, false);
        for ports in [vec![9000, 9001], vec![9001, 9000, 9002]] {
            backends.set(&key, &of(ports));
            assert_eq!(ejected(), 1);
            assert!(first.is_ejected());
            assert_ne!(chosen(&handle).id, first.id);
        }
        let mut not_ready = of([9000, 9001]);
        not_ready.endpoints[0].ready = false;
        backends.set(&key, &not_ready);
        assert!(first.is_ejected());
        backends.set(&key, &of([9000, 9001]));
        assert!(!first.is_ejected());
        // One that leaves is counted no more.
        handle.connect_failed(first.id, false);
        assert_eq!(ejected(), 1);
        backends.set(&key, &of([9001]));
        handle.connect_failed(first.id, false);
        drop(first);
        assert_eq!(ejected(), 0);
    }
}
