//! Hostnames of committed listeners whose objects cannot be read. Translate does not know these listeners, so it gives their hostnames to the
//! listeners that have lost against them so far.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerKey, ListenerOwner};
use api_snapshot::config::ListenerSpec;
use api_snapshot::tenancy::Sharing;
use api_snapshot::{GatewayEntry, GatewayEntryKey, RoutingSnapshot, decode};

use crate::committed::{committed_gateway, committed_listener};

/// For each Gateway that has an address, the kept listeners at this address, each with its Gateway.
#[derive(Debug, Default)]
pub(crate) struct KeptHostnames(BTreeMap<GatewayKey, Vec<(GatewayKey, ListenerSpec)>>);

impl KeptHostnames {
    /// Cost: O(entries of unreadable members of shared addresses, listeners of unreadable ListenerSets).
    pub(crate) fn of(
        committed: &RoutingSnapshot,
        gateways: &BTreeSet<GatewayKey>,
        listeners: &BTreeMap<GatewayKey, BTreeSet<ListenerKey>>,
    ) -> Self {
        let front = |gateway| {
            committed_gateway(committed, gateway)?
                .sharing?
                .front()
                .cloned()
        };
        let mut held: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for gateway in gateways {
            let Some((front, chain)) = front(gateway).zip(committed.whole(gateway)) else {
                continue;
            };
            let held = held.entry(front).or_default();
            for (_, value) in chain.tip_entries().iter() {
                if let Ok(GatewayEntry::Listener(listener)) = decode("entry", value) {
                    held.push((gateway.clone(), listener));
                }
            }
        }
        for (gateway, keys) in listeners {
            let listeners = keys
                .iter()
                .filter_map(|key| committed_listener(committed, gateway, key));
            let address = front(gateway).unwrap_or_else(|| gateway.clone());
            let held = held.entry(address).or_default();
            held.extend(listeners.map(|listener| (gateway.clone(), listener)));
        }
        Self(held)
    }

    /// The kept listeners at the address of a Gateway.
    pub(crate) fn beside(
        &self,
        gateway: &GatewayKey,
        sharing: Option<&Sharing>,
    ) -> &[(GatewayKey, ListenerSpec)] {
        let address = sharing.and_then(Sharing::front).unwrap_or(gateway);
        self.0.get(address).map_or(&[], Vec::as_slice)
    }
}

/// Removes the translated listeners of a Gateway that conflict with `held` ones. The Gateway's own listeners win against its ListenerSets.
pub(crate) fn remove_displaced(
    entries: &mut BTreeMap<GatewayEntryKey, GatewayEntry>,
    gateway: &GatewayKey,
    held: &[(GatewayKey, ListenerSpec)],
) {
    entries.retain(|key, entry| {
        let (GatewayEntryKey::Listener(key), GatewayEntry::Listener(listener)) = (key, entry)
        else {
            return true;
        };
        let wins_against =
            |holder: &GatewayKey| holder == gateway && key.owner == ListenerOwner::Gateway;
        held.iter()
            .all(|(holder, other)| wins_against(holder) || !conflict(listener, other))
    });
}

/// Whether a table can contain only one of two listeners.
pub(crate) fn conflict(one: &ListenerSpec, other: &ListenerSpec) -> bool {
    one.port_key() == other.port_key()
        && (one.hostname == other.hostname
            || one.protocol.port_protocol() != other.protocol.port_protocol())
}
