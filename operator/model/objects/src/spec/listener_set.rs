//! ListenerSet.

use api::{GatewayKey, ListenerSetKey};

use super::gateway::Listener;
use super::meta::Meta;

/// ListenerSet.
#[derive(Debug, Clone, PartialEq)]
pub struct ListenerSet {
    /// Metadata.
    pub meta: Meta,
    /// `spec.parentRef`; `None` if it is not a Gateway.
    pub gateway: Option<GatewayKey>,
    /// `spec.listeners`.
    pub listeners: Vec<Listener>,
}

impl ListenerSet {
    /// The ListenerSet's key.
    pub fn key(&self) -> ListenerSetKey {
        ListenerSetKey::new(&self.meta.namespace, &self.meta.name)
    }
}
