//! Connects the client of the delta stream to the data plane.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

use api::{
    BackendKey, CertificateKey, GatewayKey, PortKey, RouteKind, ShardId, TenantId, TrustBundleKey,
};
use api_snapshot::config::BackendTls;
use api_snapshot::facts::{Backend, Binding, Certificate, TrustBundle};
use api_snapshot::tenancy::{GuestFact, TenantFact};
use api_snapshot::usage::ShardUsage;
use api_snapshot::{Fact, FactKey};
use api_telemetry::Chain;
use api_telemetry::metrics::DurationHistogram;
use shard_proxy_forward::{BackendHandle, DataPlane, PrepareError, PreparedGateway};
use shard_proxy_subscribe::{Plane, PrepareFailure};
use shard_proxy_table::SubTable;

/// The data plane, and the time at which a table last changed.
pub(crate) struct ShardPlane {
    pub(crate) shard: ShardId,
    pub(crate) data: DataPlane,
    pub(crate) activated_at: ActivatedAt,
    pub(crate) table_builds: DurationHistogram,
    /// Set by the signal to stop.
    pub(crate) is_stopping: AtomicBool,
    pub(crate) report_now: tokio::sync::Notify,
}

/// Unix time of the last activation in microseconds; 0 before the first one.
#[derive(Debug, Default)]
pub(crate) struct ActivatedAt {
    micros: AtomicU64,
}

impl ActivatedAt {
    fn set_now(&self) {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default();
        self.micros.store(now.as_micros() as u64, Ordering::Relaxed);
    }

    pub(crate) fn seconds(&self) -> f64 {
        self.micros.load(Ordering::Relaxed) as f64 / 1e6
    }
}

impl Plane for ShardPlane {
    type Backend = BackendHandle;
    type Prepared = PreparedGateway;

    fn backend(
        &self,
        key: &BackendKey,
        kind: RouteKind,
        tls: Option<&BackendTls>,
    ) -> BackendHandle {
        self.data.backend_handle(key, kind, tls)
    }

    fn set_backend(&self, key: &BackendKey, backend: &Backend) {
        self.data.set_backend(key, backend);
    }

    fn remove_backend(&self, key: &BackendKey) {
        self.data.remove_backend(key);
    }

    fn change_certificates(
        &self,
        changes: Vec<(CertificateKey, Option<Certificate>)>,
    ) -> Vec<String> {
        let changes = changes.iter();
        let errors = self
            .data
            .change_certificates(changes.map(|(key, certificate)| (key, certificate.as_ref())));
        errors.iter().map(ToString::to_string).collect()
    }

    fn change_authorities(&self, changes: Vec<(TrustBundleKey, Option<TrustBundle>)>) {
        let changes = changes.iter();
        self.data
            .change_authorities(changes.map(|(key, bundle)| (key, bundle.as_ref())));
    }

    fn set_policy_fact(&self, key: &FactKey, fact: Option<Fact>) {
        self.data.set_policy_fact(key, fact);
    }

    fn change_directories(&self, changes: impl Iterator<Item = (FactKey, Option<Fact>)>) {
        self.data.change_directories(changes);
    }

    fn table_built(&self, took: Duration) {
        self.table_builds.record(took);
    }

    fn prepare(
        &self,
        table: SubTable<BackendHandle>,
        bindings: &BTreeMap<PortKey, Binding>,
    ) -> Result<PreparedGateway, PrepareFailure> {
        self.data
            .prepare(table, bindings)
            .map_err(|error| PrepareFailure {
                listener: error.listener().cloned(),
                port_unavailable: matches!(error, PrepareError::Bind { .. }),
                is_for_http3: matches!(
                    error,
                    PrepareError::Bind {
                        is_for_http3: true,
                        ..
                    }
                ),
                message: Chain(&error).to_string(),
            })
    }

    async fn activate(&self, prepared: Vec<PreparedGateway>) {
        self.data.activate_all(prepared).await;
        self.activated_at.set_now();
        // The acknowledgement follows, and speaks for all workers.
        api_progress::wait_while_worker_is_late().await;
    }

    async fn remove(&self, gateway: &GatewayKey) {
        self.data.remove(gateway).await;
        self.activated_at.set_now();
    }

    async fn leave(&self, gateway: &GatewayKey) {
        self.data.leave(gateway).await;
    }

    fn draining_since(&self) -> Option<Instant> {
        self.data.draining_since()
    }

    fn set_tenant(&self, tenant: &TenantId, fact: Option<&TenantFact>) {
        self.data.set_tenant(tenant, fact, self.shard);
    }

    fn set_guest(&self, gateway: &GatewayKey, namespace: &api::Name, fact: Option<&GuestFact>) {
        self.data.set_guest(gateway, namespace, fact, self.shard);
    }

    fn usage(&self) -> ShardUsage {
        ShardUsage {
            target_ports: self.data.target_ports(),
            peer_address: self.data.peer_address(),
            is_stopping: self.is_stopping.load(Ordering::Relaxed),
            ..self.data.usage()
        }
    }

    async fn waking(&self) {
        tokio::select! {
            () = self.data.waking() => {}
            () = self.report_now.notified() => {}
        }
    }

    async fn stuck(&self) -> String {
        api_progress::wait_for_verdict().await.thread.clone()
    }

    fn load(&self) -> (u64, u64, u64) {
        let load = self.data.load();
        (
            load.connections,
            load.requests_in_flight,
            load.requests_total,
        )
    }
}
