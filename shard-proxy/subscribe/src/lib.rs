//! The shard's end of the delta stream: it converts messages to tables, and stores a copy of the active state on disk.
//!
//! ```text
//!   operator --ToShard--> client --> Shard (facts, tables, revisions) --> Plane (sockets, endpoints)
//!                            ^----FromShard----'   `--changes--> disk writer --> redb file --boot--> Shard
//! ```
//!
//! **Invariants**
//! - A delta is applied only to the revision that it names as its base. Otherwise the shard requests all entries.
//! - The hash of the applied entries must be the one that the operator sent.
//! - The active table changes only with `Activate`. Prepared tables exist beside it.
//! - Revisions can only be compared within one epoch. A table of another epoch keeps serving until the operator activates a
//!   revision.
//! - The file on disk contains only activated revisions. Serving never waits for it. The shard requests again whatever the
//!   file has lost.
//! - No secret is on the disk in clear text.
//! - Without an operator, or with an expired certificate, the shard keeps serving.
//!
//! It deliberately does not know: HTTP, TLS to clients, how a Gateway is served (see [`Plane`]).

mod client;
mod disk;
mod shard;

use std::collections::BTreeMap;

use api::{
    BackendKey, CertificateKey, GatewayKey, ListenerKey, PortKey, RouteKind, TenantId,
    TrustBundleKey,
};
use api_snapshot::config::BackendTls;
use api_snapshot::facts::{Backend, Binding, Certificate, TrustBundle};
use api_snapshot::tenancy::{GuestFact, TenantFact};
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey};
use shard_proxy_table::SubTable;

pub use client::{
    Certificates, ClientConfig, ClientTls, FileTls, Network, TokenTls, resident_bytes, run,
};
pub use disk::{Disk, DiskError, KeyError, MemoryDisk, TableKey, Writer};
pub use shard::{ServedGateways, Shard, ShardStatus};

/// The data plane that serves Gateways. Called by one task.
pub trait Plane: Send + Sync + 'static {
    /// A table's reference to a backend.
    type Backend: Clone + Send + Sync + 'static;
    /// A table whose sockets are bound and that is not active.
    type Prepared: Send;

    /// The reference to a backend for routes of a kind, and for connections with these TLS settings. [`Plane::set_backend`] sets its
    /// endpoints.
    fn backend(&self, key: &BackendKey, kind: RouteKind, tls: Option<&BackendTls>)
    -> Self::Backend;
    /// Replaces a backend's endpoints.
    fn set_backend(&self, key: &BackendKey, backend: &Backend);
    /// Removes a backend's endpoints.
    fn remove_backend(&self, key: &BackendKey);
    /// Sets certificates, and removes those without a value, in one step. Returns an error message for each certificate that
    /// cannot be used; the previous one then stays.
    fn change_certificates(
        &self,
        changes: Vec<(CertificateKey, Option<Certificate>)>,
    ) -> Vec<String>;
    /// Sets trusted certificate authorities, and removes those without a value.
    fn change_authorities(&self, changes: Vec<(TrustBundleKey, Option<TrustBundle>)>);
    /// Sets or removes a fact that only policies or stages use.
    fn set_policy_fact(&self, key: &FactKey, fact: Option<Fact>);
    /// Sets and removes members and names of sharded fronts. Requests should see all changes at
    /// once, so that no wildcard gets a name that passes from one member to another.
    fn change_directories(&self, changes: impl Iterator<Item = (FactKey, Option<Fact>)>) {
        for (key, fact) in changes {
            self.set_policy_fact(&key, fact);
        }
    }
    /// Reports the time that building a table took.
    fn table_built(&self, _took: std::time::Duration) {}
    /// Binds the sockets of a table.
    ///
    /// # Errors
    /// [`PrepareFailure`]; then nothing has changed.
    fn prepare(
        &self,
        table: SubTable<Self::Backend>,
        bindings: &BTreeMap<PortKey, Binding>,
    ) -> Result<Self::Prepared, PrepareFailure>;
    /// Activates prepared tables in one step, because an address can move from one Gateway to another.
    fn activate(&self, prepared: Vec<Self::Prepared>) -> impl Future<Output = ()> + Send;
    /// Stops serving a removed Gateway.
    fn remove(&self, gateway: &GatewayKey) -> impl Future<Output = ()> + Send;
    /// Stops accepting connections for a Gateway that moved to other shards. Open connections are drained.
    fn leave(&self, gateway: &GatewayKey) -> impl Future<Output = ()> + Send;
    /// The time of the earliest [`Plane::leave`] whose Gateway still has connections.
    fn draining_since(&self) -> Option<std::time::Instant> {
        None
    }
    /// Current load: connections, requests in flight, requests since the start.
    fn load(&self) -> (u64, u64, u64);
    /// The load of the shard and its tenants since the last call.
    fn usage(&self) -> ShardUsage;
    /// Waits until a request begins to wait for a backend at zero. Must be cancel safe.
    fn waking(&self) -> impl Future<Output = ()> + Send;
    /// Waits until a thread of the shard is stuck, and returns its name.
    fn stuck(&self) -> impl Future<Output = String> + Send {
        std::future::pending()
    }
    /// Sets or removes the limits of a tenant.
    fn set_tenant(&self, tenant: &TenantId, fact: Option<&TenantFact>);
    /// Sets or removes the tenant of a namespace on the Gateway of another tenant.
    fn set_guest(&self, _gateway: &GatewayKey, _namespace: &api::Name, _fact: Option<&GuestFact>) {}
}

/// The reason why a table cannot be served.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PrepareFailure {
    /// The faulty listener; `None` if the reason concerns the whole Gateway.
    pub listener: Option<ListenerKey>,
    /// Whether a socket could not be bound.
    pub port_unavailable: bool,
    /// Whether that socket is the listener's UDP socket for HTTP/3.
    pub is_for_http3: bool,
    /// Error message for users.
    pub message: String,
}
