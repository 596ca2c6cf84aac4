//! The state that all parts of a transport share.

use std::sync::Arc;

use api_wire::peer::Hello;
use operator_identity::Credentials;

use crate::config::Config;
use crate::directory::Directory;
use crate::inbox::Inbox;
use crate::links::Links;
use crate::metrics::Metrics;
use crate::remote_addresses::RemoteAddresses;

/// The state of a running transport.
pub(crate) struct Shared {
    pub(crate) config: Config,
    /// `None` without TLS; then only loopback addresses are used.
    pub(crate) credentials: Option<Credentials>,
    pub(crate) directory: Directory,
    pub(crate) inbox: Arc<dyn Inbox>,
    pub(crate) links: Arc<Links>,
    pub(crate) remote_addresses: RemoteAddresses,
    pub(crate) metrics: Arc<Metrics>,
}

impl Shared {
    /// The first message of a call to the peer `to`.
    pub(crate) fn hello(&self, to: u64) -> Hello {
        Hello {
            cluster: self.config.cluster.clone(),
            from: self.config.id,
            to,
            ordinal: self.config.ordinal,
        }
    }
}
