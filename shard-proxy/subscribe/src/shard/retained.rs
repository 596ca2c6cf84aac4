//! Facts that stay in the data plane for the connections of Gateways that have moved. [pure]
//!
//! The operator removes a fact only when no Gateway of this shard refers to it, and revokes a credential with a new value. A later removal
//! therefore changes nothing for the Gateways that the shard still serves.

use std::collections::HashMap;
use std::time::Instant;

use api::GatewayKey;
use api_snapshot::config::GatewayEntry;
use api_snapshot::{FactKey, Op, decode};

/// Removed facts, with the time of their removal. Bound: the removals within the longest drain.
#[derive(Default)]
pub(super) struct RetainedFacts(HashMap<FactKey, Instant>);

impl RetainedFacts {
    /// Whether handshakes or requests look up this kind of fact. Tables hold their backends and tenants themselves.
    pub(super) fn is_needed_in_drain(key: &FactKey) -> bool {
        matches!(
            key,
            FactKey::Certificate(_)
                | FactKey::TrustBundle(_)
                | FactKey::PolicyData(_)
                | FactKey::GatewaySecret(_)
        )
    }

    pub(super) fn insert(&mut self, key: FactKey, removed_at: Instant) {
        self.0.insert(key, removed_at);
    }

    /// The fact has a value again.
    pub(super) fn cancel(&mut self, key: &FactKey) {
        self.0.remove(key);
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Takes the facts that were removed before the oldest open drain began.
    pub(super) fn take_unused(&mut self, draining_since: Option<Instant>) -> Vec<FactKey> {
        let unused = self
            .0
            .extract_if(|_, removed_at| draining_since.is_none_or(|since| *removed_at < since));
        unused.map(|(key, _)| key).collect()
    }

    /// Takes the facts to which new entries refer. The operator has deleted these facts, so a retained value must not authenticate a client.
    pub(super) fn take_referenced(&mut self, gateway: &GatewayKey, ops: &[Op]) -> Vec<FactKey> {
        if self.0.is_empty() {
            return Vec::new();
        }
        ops.iter()
            .filter_map(|op| decode::<GatewayEntry>("entry", op.value.as_ref()?).ok())
            .flat_map(|entry| entry.facts(gateway))
            .filter(|key| self.0.remove(key).is_some())
            .collect()
    }
}
