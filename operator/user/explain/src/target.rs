//! The type that stands for a backend in the tables of `explain`.

use api::BackendKey;
use api_snapshot::config::BackendTls;

/// A backend in a table.
#[derive(Debug, Clone)]
pub(crate) struct Target {
    pub(crate) key: BackendKey,
    pub(crate) tls: Option<BackendTls>,
}
