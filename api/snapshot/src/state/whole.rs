//! A Gateway together with its [parts](GatewayKey::part), as the translation sees it.
//!
//! An entry is in each table that needs it, with the same value. There are two exceptions: a part
//! has its own entry for the Gateway, and a front can have a closed copy of a part's listener.

use api::{GatewayKey, Name};

use super::RoutingSnapshot;
use crate::{EntrySet, GatewayChain, GatewayEntryKey, decode, encode};

/// The entries of a Gateway, whichever of its tables has them.
#[derive(Debug, Clone, Copy)]
pub struct WholeGateway<'a> {
    snapshot: &'a RoutingSnapshot,
    key: &'a GatewayKey,
    chain: &'a GatewayChain,
}

impl RoutingSnapshot {
    /// Returns a Gateway with its parts. Use [`RoutingSnapshot::gateway`] for revisions.
    pub fn whole<'a>(&'a self, key: &GatewayKey) -> Option<WholeGateway<'a>> {
        let (key, chain) = self.gateways.get_key_value(key)?;
        Some(WholeGateway {
            snapshot: self,
            key,
            chain,
        })
    }

    /// Returns all Gateways that are not parts, in canonical order.
    pub fn wholes(&self) -> impl Iterator<Item = (&GatewayKey, WholeGateway<'_>)> {
        let gateways = self.gateways().filter(|(key, _)| !key.is_part());
        gateways.map(|(key, chain)| {
            let whole = WholeGateway {
                snapshot: self,
                key,
                chain,
            };
            (key, whole)
        })
    }

    /// Returns the parts of a Gateway, also those whose removal is not active yet.
    pub fn parts_of<'a>(
        &'a self,
        gateway: &GatewayKey,
    ) -> impl Iterator<Item = (&'a GatewayKey, &'a GatewayChain)> + use<'a> {
        let parts = self.parts.get(gateway).into_iter().flatten();
        parts.filter_map(|part| Some((part, self.gateway(part)?)))
    }

    /// Returns the Gateways with parts. A part can outlast its Gateway.
    pub fn gateways_with_parts(&self) -> impl Iterator<Item = &GatewayKey> {
        self.parts.keys()
    }

    /// Whether a Gateway has parts.
    pub fn has_parts(&self, gateway: &GatewayKey) -> bool {
        self.parts.contains_key(gateway)
    }

    /// Returns the chain of the part of a Gateway for a namespace.
    pub fn part(&self, gateway: &GatewayKey, namespace: &Name) -> Option<&GatewayChain> {
        self.parts.get(gateway)?;
        self.gateway(&gateway.part(namespace))
    }

    /// Notes a new chain.
    pub(super) fn add_if_part(&mut self, key: &GatewayKey) {
        if key.is_part() {
            let parts = self.parts.entry(key.whole()).or_default();
            parts.insert(key.clone());
        }
    }

    /// Notes a chain that is gone.
    pub(super) fn remove_if_part(&mut self, key: &GatewayKey) {
        let whole = key.whole();
        if let Some(parts) = self.parts.get_mut(&whole) {
            parts.remove(key);
            if parts.is_empty() {
                self.parts.remove(&whole);
            }
        }
    }
}

impl<'a> WholeGateway<'a> {
    /// The active revision of the Gateway's own table.
    pub fn active(self) -> api::Revision {
        self.chain.active()
    }

    /// Whether any of its tables has a revision that is not active. Cost: O(parts).
    pub fn has_pending(self) -> bool {
        let mut chains = self.parts().chain([self.chain]);
        chains.any(|chain| !chain.pending().is_empty())
    }

    /// Whether the newest committed revision removes the Gateway.
    pub fn removed_at_tip(self) -> bool {
        self.chain.removed_at_tip()
    }

    /// The active entries. Cost: O(entries of its parts).
    pub fn entries(self) -> EntrySet {
        let parts = self.parts().map(|part| part.entries().clone());
        merge(self.chain.entries().clone(), parts)
    }

    /// All entries at the newest committed revisions. Cost: O(entries).
    pub fn tip_entries(self) -> EntrySet {
        let parts = self.parts().map(GatewayChain::tip_entries);
        merge(self.chain.tip_entries(), parts)
    }

    /// The value of a key at the newest committed revisions. Cost: O(parts) for a rule or a policy
    /// that is neither in the table of the Gateway nor in the part of its own namespace.
    pub fn tip_value(self, key: &[u8]) -> Option<&'a [u8]> {
        let own = self.chain.tip_value(key);
        if !self.snapshot.has_parts(self.key) {
            return own;
        }
        let entry: GatewayEntryKey = decode("entry key", key).ok()?;
        let namespace = entry.foreign_namespace(self.key);
        let part = namespace.and_then(|namespace| self.snapshot.part(self.key, namespace));
        let near = part.and_then(|part| part.tip_value(key)).or(own);
        match entry {
            GatewayEntryKey::Gateway | GatewayEntryKey::Listener(_) => near,
            GatewayEntryKey::Rule(..) | GatewayEntryKey::Policy(..) => {
                near.or_else(|| self.parts().find_map(|part| part.tip_value(key)))
            }
        }
    }

    fn parts(self) -> impl Iterator<Item = &'a GatewayChain> {
        self.snapshot.parts_of(self.key).map(|(_, chain)| chain)
    }
}

fn merge(mut entries: EntrySet, parts: impl Iterator<Item = EntrySet>) -> EntrySet {
    let mut own = None;
    for part in parts {
        let own = own.get_or_insert_with(|| encode(&GatewayEntryKey::Gateway));
        for (key, value) in part.iter().filter(|(key, _)| key != own) {
            entries.set(key, Some(value));
        }
    }
    entries
}
