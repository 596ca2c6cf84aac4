//! The current connections to the API server, which the client and all watches follow.

use std::collections::BTreeMap;
use std::sync::Arc;

use kube::Client;

/// Resource versions by the name of their watch. Only versions of the same watch can be compared (KEP-5504).
pub type WatchVersions = BTreeMap<String, u64>;

/// What all watches use. They react to each change.
#[derive(Clone)]
pub(crate) struct Session {
    /// The current connections.
    pub(crate) client: Client,
    /// Number of calls of `ApiServer::reconnect`.
    pub(crate) reconnects: u64,
    /// Number of calls of `ApiServer::catch_up`.
    pub(crate) round: u64,
    pub(crate) committed: Arc<WatchVersions>,
}
