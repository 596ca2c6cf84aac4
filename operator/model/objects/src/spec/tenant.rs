//! Tenant.

use api_pool::TenantSpec;

use super::meta::Meta;
use crate::selector::LabelSelector;

/// Tenant.
#[derive(Debug, Clone, PartialEq)]
pub struct Tenant {
    /// Metadata.
    pub meta: Meta,
    /// `spec.namespaces`; `None` selects no namespace.
    pub selector: Option<LabelSelector>,
    /// The other fields of `spec`.
    pub spec: TenantSpec,
}
