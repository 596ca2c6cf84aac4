//! The rules of TLSRoutes and TCPRoutes, which have the same fields. They forward connections, not requests.

use serde::{Deserialize, Serialize};

use super::references::BackendRef;

/// One of `spec.rules`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StreamRouteRule {
    /// Name.
    pub name: Option<String>,
    /// Backends.
    pub backend_refs: Vec<BackendRef>,
}
