//! Validation of certificates: BackendTLSPolicy, and `spec.tls` of a Gateway.

use std::collections::BTreeMap;

use api::{BackendTlsPolicyKey, Kind, ObjectKey};

use super::group_kind::GroupKind;
use super::meta::Meta;
use super::object_ref::ObjectRef;
use crate::selector::LabelSelector;
use crate::stored::StoredTarget;

/// BackendTLSPolicy.
#[derive(Debug, Clone, PartialEq)]
pub struct BackendTlsPolicy {
    /// Metadata.
    pub meta: Meta,
    /// `spec.targetRefs`.
    pub targets: Vec<PolicyTargetRef>,
    /// `spec.validation`.
    pub validation: TlsValidation,
    /// The names of `spec.options`. None is supported.
    pub options: Vec<String>,
}

impl BackendTlsPolicy {
    /// The policy's key.
    pub fn key(&self) -> BackendTlsPolicyKey {
        BackendTlsPolicyKey::new(&self.meta.namespace, &self.meta.name)
    }

    /// The targets that are Services. Other kinds are ignored.
    pub fn services(&self) -> impl Iterator<Item = &PolicyTargetRef> {
        self.targets.iter().filter(|of| of.kind == Kind::Service)
    }
}

/// `validation` of a BackendTLSPolicy or an XBackend.
#[derive(Debug, Clone, PartialEq)]
pub struct TlsValidation {
    /// `caCertificateRefs`.
    pub ca_refs: Vec<ObjectRef>,
    /// `wellKnownCACertificates`.
    pub well_known: Option<String>,
    /// `hostname`, lower-case.
    pub hostname: String,
    /// `subjectAltNames`.
    pub names: Vec<SubjectAltName>,
}

/// One of `spec.targetRefs`: an object in the namespace of the policy.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PolicyTargetRef {
    /// API group and kind.
    pub kind: GroupKind,
    /// Name.
    pub name: String,
    /// `sectionName`: for a Service, the name of a port.
    pub section_name: Option<String>,
    /// For one of `targetSelectors`. Its name is empty.
    pub selector: Option<Box<LabelSelector>>,
}

impl PolicyTargetRef {
    /// Its name or its selector, as long as the name of an ancestor in a status can be.
    pub fn label(&self) -> String {
        match &self.selector {
            Some(selector) => crate::abridge(&selector.to_string(), 240).into_owned(),
            None => self.name.clone(),
        }
    }

    /// The key of the target in the namespace of its policy. A cluster-scoped target gets this namespace too, so that the policies of different
    /// namespaces stay separate.
    pub fn key_in(&self, namespace: &str) -> ObjectKey {
        ObjectKey::new(self.kind.group(), self.kind.kind(), namespace, &self.name)
    }
}

impl From<StoredTarget> for PolicyTargetRef {
    fn from(target: StoredTarget) -> Self {
        Self {
            kind: GroupKind::new(&target.group, &target.kind),
            name: target.name,
            section_name: target.section_name,
            selector: target.selector,
        }
    }
}

impl From<&PolicyTargetRef> for StoredTarget {
    fn from(target: &PolicyTargetRef) -> Self {
        Self {
            group: target.kind.group().into(),
            kind: target.kind.kind().into(),
            name: target.name.clone(),
            section_name: target.section_name.clone(),
            selector: target.selector.clone(),
        }
    }
}

/// One of `subjectAltNames`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SubjectAltName {
    /// `hostname`, lower-case.
    Hostname(String),
    /// `uri`
    Uri(String),
}

/// `spec.tls` of a Gateway.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct GatewayTls {
    /// `backend.clientCertificateRef`.
    pub client_certificate: Option<ObjectRef>,
    /// `frontend.default.validation`.
    pub default_validation: Option<FrontendValidation>,
    /// `frontend.perPort[].tls.validation`, by port. Replaces the default also if it is `None`.
    pub validation_by_port: BTreeMap<u16, Option<FrontendValidation>>,
}

impl GatewayTls {
    /// How the certificates of clients are validated on a port, and the field that says so.
    pub fn validation(&self, port: u16) -> Option<(&FrontendValidation, String)> {
        match self.validation_by_port.get(&port) {
            Some(validation) => {
                let at = format!("spec.tls.frontend.perPort[port={port}].tls.validation");
                Some((validation.as_ref()?, at))
            }
            None => {
                let at = "spec.tls.frontend.default.validation";
                Some((self.default_validation.as_ref()?, at.to_owned()))
            }
        }
    }

    /// All validations.
    pub fn validations(&self) -> impl Iterator<Item = &FrontendValidation> {
        let by_port = self.validation_by_port.values().flatten();
        self.default_validation.iter().chain(by_port)
    }
}

/// `validation` of `spec.tls.frontend`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FrontendValidation {
    /// `caCertificateRefs`.
    pub ca_refs: Vec<ObjectRef>,
    /// Whether `mode` is `AllowInsecureFallback`: clients without a valid certificate are accepted.
    pub allows_insecure: bool,
}
