//! ClientPolicy.

use api_snapshot::config::ClientField;

use super::meta::Meta;
use super::tls::PolicyTargetRef;

/// ClientPolicy.
#[derive(Debug, Clone, PartialEq)]
pub struct ClientPolicy {
    /// Metadata.
    pub meta: Meta,
    /// `spec.targetRefs`, without duplicates.
    pub targets: Vec<PolicyTargetRef>,
    /// Whether `spec.strategy` is Overrides.
    pub overrides: bool,
    /// `spec.disable`.
    pub disabled: Vec<String>,
    /// The valid fields.
    pub fields: Vec<ClientField>,
    /// Why the other fields are omitted.
    pub mistakes: Vec<String>,
}

impl ClientPolicy {
    /// The value of a field, by its name in the spec.
    pub fn field(&self, name: &str) -> Option<&ClientField> {
        self.fields.iter().find(|field| field.name() == name)
    }
}
