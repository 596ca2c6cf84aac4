//! XBackend (GEP-4894), XBackendTrafficPolicy (GEP-3388) and session persistence (GEP-1619).

use std::collections::BTreeMap;

use api_snapshot::facts::RetryConstraint;
use serde::{Deserialize, Serialize};

use super::core::Service;
use super::meta::Meta;
use super::object_ref::ObjectRef;
use super::tls::{PolicyTargetRef, TlsValidation};

/// XBackend.
#[derive(Debug, Clone, PartialEq)]
pub struct XBackend {
    /// Metadata.
    pub meta: Meta,
    /// `spec.port.number`.
    pub port: u16,
    /// The equivalent Service. With a selector, the operator creates a Service of this name, so that Kubernetes writes EndpointSlices.
    pub service: Service,
    /// `spec.endpointSelector.matchLabels`; empty for the type ExternalHostname.
    pub selector: BTreeMap<String, String>,
    /// `spec.tls.validation`; `None` in the mode None.
    pub tls: Option<TlsValidation>,
    /// `spec.tls.clientCertificateRef`.
    pub client_certificate: Option<ObjectRef>,
    /// `spec.sessionPersistence`.
    pub session: Option<Box<SessionPersistence>>,
}

impl XBackend {
    /// Shows whether the Service is up to date. Until it is, the XBackend has `ResolvedRefs` False with the reason `Pending`.
    ///
    /// - Label on: Service that Shardway creates for the selector of an XBackend
    /// - Set by: Shardway
    /// - Value: `metadata.generation` of the XBackend
    pub const GENERATION_LABEL: &str = "shardway.dev/backend-generation";
}

/// XBackendTrafficPolicy.
#[derive(Debug, Clone, PartialEq)]
pub struct BackendTrafficPolicy {
    /// Metadata.
    pub meta: Meta,
    /// `spec.targetRefs`.
    pub targets: Vec<PolicyTargetRef>,
    /// `spec.retryConstraint`.
    pub retry_constraint: Option<RetryConstraint>,
    /// `spec.sessionPersistence`.
    pub session: Option<Box<SessionPersistence>>,
}

/// `sessionPersistence`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SessionPersistence {
    /// Name of the cookie or the header.
    pub name: Option<String>,
    /// `cookie.path`; `None` for the type Header.
    pub cookie_path: Option<String>,
    /// Whether `cookie.lifetimeType` is Permanent.
    pub is_permanent: bool,
    /// `absoluteTimeout`, milliseconds.
    pub timeout_ms: Option<u64>,
}
