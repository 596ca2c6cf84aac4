//! XTelemetryPolicy (GEP-4768).

use api::{Kind, ObjectKey};
use api_snapshot::config::Tracing;

use super::meta::Meta;
use super::references::BackendRef;
use super::tls::PolicyTargetRef;

/// An XTelemetryPolicy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TelemetryPolicy {
    /// Its metadata.
    pub meta: Meta,
    /// The Gateways among its `targetRefs`, in the order of their names.
    pub targets: Vec<PolicyTargetRef>,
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
