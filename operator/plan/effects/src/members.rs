//! The Gateways of a shared address. If one has no listener for a host, the member with the next wider hostname gets the requests.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerKey};
use api_snapshot::config::ListenerSpec;
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use crate::areas::wider_hosts;
use crate::{Entries, State};

/// A hostname on a port of a shared address.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharedHost {
    /// The Gateway that has the address.
    pub front: GatewayKey,
    /// The port of the listener.
    pub port: u16,
    /// `None` stands for all hosts.
    pub hostname: Option<String>,
}

/// The members of one state, by their listeners.
pub(crate) struct Members<'a>(BTreeMap<SharedHost, &'a GatewayKey>);

impl SharedHost {
    /// The listeners of a Gateway. It has none here if it has its own address.
    pub fn all_of(entries: &Entries) -> BTreeSet<Self> {
        let front = match entries.get(&GatewayEntryKey::Gateway) {
            Some(GatewayEntry::Gateway(spec)) => {
                spec.sharing.as_ref().and_then(|sharing| sharing.front())
            }
            _ => None,
        };
        let hosts = listeners(entries).map_while(|(_, listener)| {
            Some(Self {
                front: front?.clone(),
                port: listener.port,
                hostname: listener.hostname.clone(),
            })
        });
        hosts.collect()
    }

    /// The listeners that a Gateway has in only some of the states. To compare their requests, the states need the other members that
    /// match these hostnames.
    pub fn changed<'a>(
        gateway: &GatewayKey,
        states: impl IntoIterator<Item = &'a State>,
    ) -> BTreeSet<Self> {
        let by_state = Vec::from_iter(
            states
                .into_iter()
                .map(|state| state.get(gateway).map(Self::all_of).unwrap_or_default()),
        );
        let changed = by_state
            .iter()
            .flatten()
            .filter(|host| !by_state.iter().all(|all| all.contains(host)));
        changed.cloned().collect()
    }
}

impl<'a> Members<'a> {
    pub(crate) fn of(state: &'a State) -> Self {
        let hosts = state.iter().flat_map(|(gateway, entries)| {
            SharedHost::all_of(entries)
                .into_iter()
                .map(move |host| (host, gateway))
        });
        Self(hosts.collect())
    }

    /// The member that gets the requests for a hostname.
    pub(crate) fn serving(&self, host: &SharedHost) -> Option<&'a GatewayKey> {
        wider_hosts(host.hostname.as_deref().unwrap_or_default()).find_map(|name| {
            let hostname = Some(name).filter(|name| !name.is_empty());
            self.0
                .get(&SharedHost {
                    hostname,
                    ..host.clone()
                })
                .copied()
        })
    }
}

pub(crate) fn listeners(entries: &Entries) -> impl Iterator<Item = (&ListenerKey, &ListenerSpec)> {
    let first = entries
        .iter()
        .take_while(|(key, _)| !matches!(key, GatewayEntryKey::Rule(..)));
    first.filter_map(|entry| match entry {
        (GatewayEntryKey::Listener(key), GatewayEntry::Listener(spec)) => Some((key, spec)),
        _ => None,
    })
}
