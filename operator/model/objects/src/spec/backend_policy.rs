//! BackendPolicy.

use api_snapshot::backend_settings::BackendSettings;

use super::meta::Meta;
use super::tls::PolicyTargetRef;

/// BackendPolicy.
#[derive(Debug, Clone, PartialEq)]
pub struct BackendPolicy {
    /// Metadata.
    pub meta: Meta,
    /// `spec.targetRefs`, without duplicates. All are Services.
    pub targets: Vec<PolicyTargetRef>,
    /// `spec.tls`.
    pub tls: Option<UnverifiedTls>,
    /// The other fields.
    pub settings: BackendSettings,
}

/// TLS that accepts any certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnverifiedTls {
    /// `serverName`.
    pub server_name: Option<String>,
}
