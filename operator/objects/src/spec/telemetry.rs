//! XTelemetryPolicy (GEP-4768).

use std::collections::BTreeSet;

use api::{GatewayKey, Kind, ObjectKey};
use api_snapshot::config::Tracing;

use super::meta::Meta;
use super::references::BackendRef;

/// An XTelemetryPolicy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TelemetryPolicy {
    /// Its metadata.
    pub meta: Meta,
    /// The Gateways among its `targetRefs`.
    pub gateways: BTreeSet<GatewayKey>,
    /// `tracing.provider.backendRef`; only in the mode Enabled.
    pub collector: Option<BackendRef>,
    /// The other fields of `tracing`; `None` in the mode ImplementationDefault.
    pub tracing: Option<Tracing>,
}

impl TelemetryPolicy {
    /// Its key.
    pub fn key(&self) -> ObjectKey {
        Kind::TelemetryPolicy.object(&self.meta.namespace, &self.meta.name)
    }
}
