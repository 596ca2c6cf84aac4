//! References of routes to their parents and backends.

use serde::{Deserialize, Serialize};

use super::group_kind::GroupKind;

/// One of `spec.parentRefs`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ParentRef {
    /// API group and kind.
    pub kind: GroupKind,
    /// Namespace; by default the route's.
    pub namespace: Option<String>,
    /// Name.
    pub name: String,
    /// `sectionName`.
    pub section_name: Option<String>,
    /// `port`.
    pub port: Option<u16>,
}

/// One of `rules[].backendRefs`, without the fields that only some kinds of routes have.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackendRef {
    /// API group and kind.
    pub kind: GroupKind,
    /// Namespace; by default the route's.
    pub namespace: Option<String>,
    /// Name.
    pub name: String,
    /// Port.
    pub port: Option<u16>,
    /// Weight; by default 1.
    pub weight: u32,
}
