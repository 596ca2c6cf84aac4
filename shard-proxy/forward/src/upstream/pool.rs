//! Connections to endpoints, kept by each worker for itself.
//!
//! Limits: open connections to each endpoint ([`OpenError::Overflow`] beyond that), and idle ones. The idle connection that was used last is
//! taken first. Idle connections are closed earlier than most servers do this, so that few requests meet a closed one.

pub(super) mod login;

use std::cell::RefCell;
use std::collections::HashMap;
use std::net::IpAddr;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use api_snapshot::facts::EndpointAddress;
use foldhash::fast::FixedState;
use shard_proxy_table::{Footprint, prefetch};
use tokio::net::UdpSocket;

use self::login::Login;
use super::connect::{Connected, connect, connect_datagrams};
use super::connect_error::{ConnectError, OpenError};
use super::endpoint::{Endpoint, InFlight};
use super::keep_alive::usable_time;
use super::proxy_header::Addresses;
use super::resolve::Resolver;
use super::shared::SharedConnections;
use super::tls::{ApplicationProtocol, ClientConfigs};
use crate::base::config::ForwardConfig;
use crate::base::log_pause::LogPause;
use crate::base::stats::WorkerStats;
use crate::protocol::transport::Transport;
use crate::tenancy::quota::Quota;
use crate::tenancy::shares::OpenShare;

/// Minimum time between two warnings of a worker about its connections.
const WARNING_PAUSE: Duration = Duration::from_secs(10);

/// While an endpoint has fewer connections, one that is too old for a request is not closed.
const OBSERVED_MAX: usize = 2;

/// The idle connections that a request can use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reuse {
    /// As [`Reuse::Never`], and the request is the first on a new HTTP/2 connection.
    NotEvenShared,
    Never,
    /// Only those that the endpoint is unlikely to close now, because the request cannot be repeated.
    Safe,
    Any,
}

/// Connections of one worker.
pub(crate) struct Pools {
    endpoints: RefCell<HashMap<u64, EndpointPool, FixedState>>,
    resolver: Rc<Resolver>,
    config: Arc<ForwardConfig>,
    stats: Arc<WorkerStats>,
    warned: LogPause,
    /// That of the worker.
    pub(super) window_bytes: Arc<Quota>,
}

#[derive(Default)]
struct EndpointPool {
    /// Tells whether the endpoint has left its backend, and no request is on its way to it.
    endpoint: Weak<Endpoint>,
    idle: Vec<Idle>,
    /// HTTP/2 connections are shared, not leased.
    shared: SharedConnections,
    open: usize,
    /// It follows the longest time for which the endpoint has kept an idle connection, since it last closed one earlier.
    unrepeatable_idle_max: Duration,
    /// The addresses of the endpoint's name at the last sweep. Connections to others are not used again.
    addresses: Option<Rc<[IpAddr]>>,
}

struct Idle {
    connection: EndpointConnection,
    since: Instant,
}

/// Counts an open connection while it lasts.
pub(crate) struct ConnectionPermit {
    pools: Rc<Pools>,
    endpoint: u64,
    established: bool,
    _share: OpenShare,
}

impl ConnectionPermit {
    /// It is no longer only an attempt.
    pub(super) fn established(&mut self) {
        self.established = true;
        let opened = &self.pools.stats.upstream_opened;
        opened.fetch_add(1, Ordering::Relaxed);
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        if self.established {
            let closed = &self.pools.stats.upstream_closed;
            closed.fetch_add(1, Ordering::Relaxed);
        }
        // Callers drop connections only after their borrow of the pools has ended.
        if let Ok(mut endpoints) = self.pools.endpoints.try_borrow_mut()
            && let Some(pool) = endpoints.get_mut(&self.endpoint)
        {
            pool.open = pool.open.saturating_sub(1);
        }
    }
}

/// A connection to an endpoint that serves one request at a time.
pub(super) struct EndpointConnection {
    pub(super) stream: Transport,
    /// `None` without TLS.
    tls: Option<Arc<ClientConfigs>>,
    pub(super) open: ConnectionPermit,
    /// The time after which the endpoint closes it while it is idle, if a response has announced one.
    pub(super) keep_alive: Option<Duration>,
    /// Set if it carries a login. It then never returns to the pool.
    pub(super) login: Option<Box<Login>>,
}

impl EndpointConnection {
    /// Keeps the connection for another request to its endpoint.
    pub(super) fn keep(mut self) {
        if let Some(login) = self.login.take() {
            return login.keep(self);
        }
        let pools = Rc::clone(&self.open.pools);
        let dropped = {
            let mut endpoints = pools.endpoints.borrow_mut();
            let Some(pool) = endpoints.get_mut(&self.open.endpoint) else {
                return;
            };
            if pool
                .addresses
                .as_ref()
                .is_some_and(|all| !self.leads_to(all))
            {
                drop(endpoints);
                return;
            }
            pool.idle.push(Idle {
                connection: self,
                since: Instant::now(),
            });
            // The oldest one. It is dropped after the borrow has ended, because this corrects the counts in the pool.
            (pool.idle.len() > pools.config.pool_idle_max).then(|| pool.idle.remove(0))
        };
        drop(dropped);
    }

    #[cold]
    fn leads_to(&self, addresses: &[IpAddr]) -> bool {
        let peer = self.stream.socket().peer_addr();
        peer.is_ok_and(|peer| addresses.contains(&peer.ip()))
    }

    /// Whether it can serve another request to its endpoint.
    pub(super) fn is_usable(&mut self, endpoint: &Endpoint) -> bool {
        endpoint.is_current(self.tls.as_ref()) && !self.stream.is_stale()
    }
}

impl Pools {
    pub(crate) fn new(
        config: Arc<ForwardConfig>,
        stats: Arc<WorkerStats>,
        window_bytes: Arc<Quota>,
    ) -> Rc<Self> {
        Rc::new(Self {
            endpoints: RefCell::default(),
            resolver: Rc::default(),
            config,
            stats,
            warned: LogPause::default(),
            window_bytes,
        })
    }

    /// Calls with the shared connections of an endpoint, whose entry is made when there is none.
    pub(super) fn with_shared<T>(
        &self,
        endpoint: &Arc<Endpoint>,
        call: impl FnOnce(&mut SharedConnections) -> T,
    ) -> T {
        let mut endpoints = self.endpoints.borrow_mut();
        call(&mut entry(&mut endpoints, endpoint).shared)
    }

    /// Whether a warning may be logged now. An endpoint could cause one for each request.
    pub(super) fn may_warn(&self) -> bool {
        self.warned.permits(WARNING_PAUSE)
    }

    pub(super) fn config(&self) -> &ForwardConfig {
        &self.config
    }

    /// Whether more than three quarters of the connections that an endpoint may have are open.
    fn is_nearly_full(&self, endpoint: u64) -> bool {
        let endpoints = self.endpoints.borrow();
        endpoints.get(&endpoint).is_some_and(|pool| {
            let max = pool
                .endpoint
                .upgrade()
                .map_or(self.config.endpoint_connections_max, |of| {
                    self.connections_max(&of)
                });
            pool.open > max - max / 4
        })
    }

    /// Adds what [`Pools::take_idle`] reads.
    pub(super) fn add_to_footprint(&self, endpoint: &Endpoint, footprint: &mut Footprint) {
        // A request can end while a connection is dropped.
        let Ok(endpoints) = self.endpoints.try_borrow() else {
            return;
        };
        if let Some(pool) = endpoints.get(&endpoint.id) {
            footprint.add(pool);
            if let Some(idle) = pool.idle.last() {
                footprint.add(idle);
            }
        }
    }

    /// Takes the connection that was used last.
    pub(super) fn take_idle(
        &self,
        endpoint: &Endpoint,
        reuse: Reuse,
    ) -> Option<EndpointConnection> {
        if matches!(reuse, Reuse::NotEvenShared | Reuse::Never) {
            return None;
        }
        loop {
            // Stale ones are dropped after the borrow has ended, because this corrects the counts in the pool.
            let mut endpoints = self.endpoints.borrow_mut();
            let pool = endpoints.get_mut(&endpoint.id)?;
            let mut idle = pool.idle.pop()?;
            let limit = match endpoint.keep_alive().or(idle.connection.keep_alive) {
                Some(keep_alive) => Some(usable_time(keep_alive)),
                None if reuse == Reuse::Safe => Some(
                    pool.unrepeatable_idle_max
                        .max(self.config.unrepeatable_idle_max),
                ),
                None => None,
            };
            if limit.is_some_and(|limit| idle.since.elapsed() >= limit) {
                // The others are older, so a new one replaces this one. The first few stay, and show how long the endpoint keeps them.
                if pool.open < self.connections_max(endpoint).min(OBSERVED_MAX) {
                    pool.idle.push(idle);
                } else {
                    drop(endpoints);
                }
                return None;
            }
            drop(endpoints);
            if idle.connection.is_usable(endpoint) {
                return Some(idle.connection);
            }
        }
    }

    /// Counts a connection that is about to be opened.
    ///
    /// # Errors
    /// [`OpenError::Overflow`] when the endpoint or its namespace has as many as it may.
    pub(super) fn acquire_permit(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
    ) -> Result<ConnectionPermit, OpenError> {
        self.permit(endpoint, self.connections_max(endpoint))
    }

    /// This worker's part of `limits.connections`.
    fn connections_max(&self, endpoint: &Endpoint) -> usize {
        let of_shard = endpoint.setting(|settings| settings.connections_max);
        of_shard.map_or(self.config.endpoint_connections_max, |max| {
            (max as usize / self.config.workers.max(1)).max(1)
        })
    }

    /// The time for a connection to an endpoint.
    pub(super) fn connect_timeout(&self, endpoint: &Endpoint) -> Duration {
        let own = endpoint.setting(|settings| settings.connect_timeout_ms);
        own.map_or(self.config.connect_timeout, |ms| {
            Duration::from_millis(ms.into())
        })
    }

    /// The same with another limit for the endpoint.
    fn permit(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
        endpoint_max: usize,
    ) -> Result<ConnectionPermit, OpenError> {
        let share = endpoint.share.open().or_else(|| {
            self.close_unused();
            endpoint.share.open()
        });
        let share = share.ok_or(OpenError::Overflow)?;
        let mut endpoints = self.endpoints.borrow_mut();
        let pool = entry(&mut endpoints, endpoint);
        if pool.open >= endpoint_max {
            return Err(OpenError::Overflow);
        }
        pool.open += 1;
        Ok(ConnectionPermit {
            pools: Rc::clone(self),
            endpoint: endpoint.id,
            established: false,
            _share: share,
        })
    }

    /// Closes the oldest unused connection to each endpoint.
    fn close_unused(&self) {
        let mut endpoints = self.endpoints.borrow_mut();
        let pools = endpoints.values_mut().filter(|pool| !pool.idle.is_empty());
        let unused: Vec<Idle> = pools.map(|pool| pool.idle.remove(0)).collect();
        // Dropping them corrects the counts in the pools.
        drop(endpoints);
        drop(unused);
    }

    /// Opens a connection that serves one request at a time, or a tunnel. Without `protocol`, no TLS is used.
    pub(super) async fn open(
        self: &Rc<Self>,
        endpoint: &Arc<Endpoint>,
        protocol: Option<ApplicationProtocol>,
        client: Option<Addresses>,
    ) -> Result<EndpointConnection, OpenError> {
        let mut open = self.acquire_permit(endpoint)?;
        let (stream, tls) = self.connect(endpoint, protocol, client).await?;
        open.established();
        Ok(EndpointConnection {
            stream,
            tls,
            open,
            keep_alive: None,
            login: None,
        })
    }

    /// Opens a socket for datagrams to an endpoint. Such sockets cost the endpoint nothing, so only the share of its namespace limits them.
    /// The caller reports a failure to the backend.
    pub(crate) async fn open_datagrams(
        self: &Rc<Self>,
        in_flight: &InFlight,
    ) -> Result<(UdpSocket, ConnectionPermit), OpenError> {
        let endpoint = &in_flight.endpoint;
        let mut open = self.permit(endpoint, usize::MAX)?;
        let Self {
            resolver, config, ..
        } = &**self;
        let limit = self.connect_timeout(endpoint);
        let socket = connect_datagrams(endpoint, resolver, &config.destinations, limit).await?;
        open.established();
        Ok((socket, open))
    }

    /// Connects. The caller reports a failure to the backend.
    pub(super) async fn connect(
        &self,
        endpoint: &Endpoint,
        protocol: Option<ApplicationProtocol>,
        client: Option<Addresses>,
    ) -> Result<Connected, ConnectError> {
        let connected = connect(
            endpoint,
            protocol,
            client,
            &self.resolver,
            &self.config.destinations,
            self.connect_timeout(endpoint),
        )
        .await;
        match &connected {
            Ok(_) => endpoint.connected(),
            Err(_) => {
                self.stats.upstream_failed.fetch_add(1, Ordering::Relaxed);
            }
        }
        connected
    }

    /// The current addresses of an endpoint that has a name.
    fn addresses(&self, endpoint: &Endpoint) -> Option<Rc<[IpAddr]>> {
        let EndpointAddress::Host(host) = &endpoint.address else {
            return None;
        };
        self.resolver.current(host, endpoint.share.tenant())
    }

    /// Closes connections that were unused for too long, those to endpoints that have left, and forgets endpoints without
    /// any. Called once a second.
    pub(crate) fn sweep(&self) {
        let (mut old, now) = (Vec::new(), Instant::now());
        let mut endpoints = self.endpoints.borrow_mut();
        // The atomic operation in `upgrade` keeps the CPU from loading the next endpoint early.
        for pool in endpoints.values() {
            prefetch(pool.endpoint.as_ptr());
            if let Some(oldest) = pool.idle.first() {
                prefetch(oldest);
            }
        }
        endpoints.retain(|_, pool| {
            let endpoint = pool.endpoint.upgrade();
            let (gone, endpoint) = (endpoint.is_none(), endpoint.as_deref());
            let own = endpoint.and_then(|of| of.setting(|settings| settings.idle_timeout_ms));
            let limit = own.map_or(self.config.pool_idle_timeout, |ms| {
                Duration::from_millis(ms.into())
            });
            pool.addresses = endpoint.and_then(|of| self.addresses(of));
            let addresses = pool.addresses.as_deref();
            old.extend(pool.idle.extract_if(.., |idle| {
                let (age, is_stale) = (now - idle.since, idle.connection.stream.is_stale());
                let known = &mut pool.unrepeatable_idle_max;
                *known = match is_stale {
                    // It was open at the last sweep.
                    true => usable_time(age.saturating_sub(Duration::from_secs(1))).min(*known),
                    false => usable_time(age).max(*known),
                };
                gone || age >= limit
                    || is_stale
                    || addresses.is_some_and(|all| !idle.connection.leads_to(all))
            }));
            pool.shared.sweep(limit, gone, addresses);
            pool.open > 0 || pool.shared.is_used()
        });
        drop(endpoints);
        drop(old);
        self.resolver.sweep();
    }
}

fn entry<'a>(
    endpoints: &'a mut HashMap<u64, EndpointPool, FixedState>,
    endpoint: &Arc<Endpoint>,
) -> &'a mut EndpointPool {
    endpoints
        .entry(endpoint.id)
        .or_insert_with(|| EndpointPool {
            endpoint: Arc::downgrade(endpoint),
            ..EndpointPool::default()
        })
}
