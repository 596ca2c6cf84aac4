//! The listeners that keep hosts from the routes of wider listeners.
//!
//! Source: gateway-api v1 `GatewaySpec.listeners`, listener isolation.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{GatewayKey, ListenerKey, ListenerOwner, TenantId};
use api_compact::{SortedMap, SortedSet};
use api_snapshot::config::HostOwners;
use operator_index::{Index, Parent};

use super::demand::{Demand, hash};
use crate::hostname::{covers, wider};
use crate::translation::TranslatedGateway;

/// A wildcard with more labels finds its hosts by the last ones. Otherwise, one long hostname would
/// need over a hundred entries.
const SUFFIX_LABELS_MAX: usize = 8;

/// A listener that gets the clients for its hostname, or refuses them.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Holder {
    pub(super) gateway: GatewayKey,
    pub(super) key: ListenerKey,
    /// The Gateway itself, or the front of a member.
    address: GatewayKey,
    port: u16,
    hostname: Option<Box<str>>,
    pub(super) is_served: bool,
    /// `None` for the host of Ingresses, which no user has written.
    pub(super) tenant: Option<TenantId>,
}

/// Holders by a hash. `None` is only the start of a search.
#[derive(Debug, Default)]
struct Holders(SortedSet<(u64, Option<Arc<Holder>>)>);

/// Bound: one [`Holder`] for each listener, and [`SUFFIX_LABELS_MAX`] + 2 entries of 12 bytes for
/// each hostname of a route on a listener.
#[derive(Debug, Default)]
pub(super) struct Isolation {
    by_object: Holders,
    by_hostname: Holders,
    /// The hash of a listener and of a name that covers a host of its routes, then
    /// [`Demand::host_hash`]. The value is the number of these routes.
    hosts: SortedMap<(u32, u32), u32>,
}

/// The listener that gets the requests of a demand instead of its own one.
#[derive(Default)]
pub(super) struct Hider<'a> {
    pub(super) holder: Option<&'a Holder>,
    /// Whether the owners of hostnames can change the result.
    pub(super) depends_on_owners: bool,
}

impl Holder {
    /// The listeners of a Gateway itself, or of one ListenerSet, that shards can have.
    pub(super) fn all_of(
        view: &Index,
        key: &GatewayKey,
        gateway: &TranslatedGateway,
        owner: &ListenerOwner,
    ) -> Vec<Self> {
        let (Some(spec), Some(group)) = (&gateway.output.spec, gateway.group(owner)) else {
            return Vec::new();
        };
        let front = spec.sharing.as_ref().and_then(|sharing| sharing.front());
        let parent = Parent::of_owner(key, owner);
        let is_written = !view.is_derived(&parent.object());
        let listeners = group.attachable.iter().filter(|listener| {
            group.waiting.contains(&listener.key)
                || group.entries.iter().any(|(key, _)| *key == listener.key)
        });
        listeners
            .map(|listener| Self {
                gateway: key.clone(),
                key: listener.key.clone(),
                address: front.unwrap_or(key).clone(),
                port: listener.port,
                hostname: listener.hostname.as_deref().map(Into::into),
                is_served: listener.not_served.is_none(),
                tenant: is_written.then(|| view.tenant_of(parent.namespace())),
            })
            .collect()
    }

    pub(super) fn parent(&self) -> Parent {
        Parent::of_owner(&self.gateway, &self.key.owner)
    }

    /// Equal for the listeners with a hostname on its port of its address.
    fn hash_with(&self, hostname: Option<&str>) -> u64 {
        hash((&self.address, self.port, hostname))
    }
}

impl Holders {
    fn get(&self, hash: u64) -> impl Iterator<Item = &Arc<Holder>> {
        let later = self.0.range((hash, None)..);
        later.map_while(move |(other, holder)| holder.as_ref().filter(|_| *other == hash))
    }
}

impl Isolation {
    /// Replaces the listeners of one object. Returns the hosts whose [`Hider`] may have changed,
    /// each as its Gateway and its [`Demand::host_hash`].
    ///
    /// Cost: O(listeners of the object), and O(hosts that a changed one covers).
    pub(super) fn replace_listeners(
        &mut self,
        gateway: &GatewayKey,
        owner: &ListenerOwner,
        mut new: Vec<Holder>,
    ) -> Vec<(GatewayKey, u32)> {
        let object = hash((gateway, owner));
        let mut old: Vec<_> = self.by_object.get(object).cloned().collect();
        old.retain(|holder| {
            let unchanged = new.iter().position(|other| *other == **holder);
            unchanged.map(|at| new.swap_remove(at)).is_none()
        });
        let mut affected = Vec::new();
        // The routes of a removed listener are translated again in any case.
        for holder in old {
            self.add_covered_hosts(&holder, &mut affected);
            let name = holder.hash_with(holder.hostname.as_deref());
            self.by_hostname.0.remove(&(name, Some(holder.clone())));
            self.by_object.0.remove(&(object, Some(holder)));
        }
        for holder in new.into_iter().map(Arc::new) {
            self.add_covered_hosts(&holder, &mut affected);
            affected.extend(self.hosts_on(&holder, ""));
            let name = holder.hash_with(holder.hostname.as_deref());
            self.by_hostname.0.insert((name, Some(holder.clone())));
            self.by_object.0.insert((object, Some(holder)));
        }
        affected
    }

    /// Replaces the hosts of one route.
    pub(super) fn replace_hosts(&mut self, gateway: &GatewayKey, versions: [&[Demand<'_>]; 2]) {
        let [old, new] = versions.map(|demands| host_entries(gateway, demands));
        for entry in new.difference(&old) {
            *self.hosts.entry(*entry).or_default() += 1;
        }
        for entry in old.difference(&new) {
            if let Some(routes) = self.hosts.get_mut(entry) {
                *routes -= 1;
                if *routes == 0 {
                    self.hosts.remove(entry);
                }
            }
        }
    }

    /// Follows the choice of a shard: first the member of a shared address, then the most specific
    /// listener of that Gateway that `owners` permit.
    pub(super) fn hider(
        &self,
        gateway: &GatewayKey,
        demand: &Demand<'_>,
        owners: Option<&HostOwners>,
    ) -> Hider<'_> {
        let mut hider = Hider::default();
        let mut listeners = self.by_object.get(hash((gateway, &demand.listener.owner)));
        let own = listeners.find(|holder| holder.key == *demand.listener);
        let (Some(own), Some(host)) = (own, named_host(demand)) else {
            return hider;
        };
        let names = std::iter::once(Some(host.to_owned())).chain(wider(host));
        let holders = names
            .take_while(|name| name.as_deref() != own.hostname.as_deref())
            .flat_map(|name| self.by_hostname.get(own.hash_with(name.as_deref())))
            // A front gets only the hosts that no member has.
            .filter(|holder| holder.gateway == *gateway || holder.gateway != holder.address);
        for (position, holder) in holders.enumerate() {
            let gets_host = if holder.gateway == *gateway {
                let parent = holder.parent();
                hider.depends_on_owners |= gateway.namespace != parent.namespace();
                owners.is_none_or(|owners| permits_all(owners, host, parent.namespace()))
            } else {
                position == 0
            };
            if gets_host {
                hider.holder = Some(holder);
                break;
            }
        }
        hider
    }

    /// Adds the hosts of wider listeners that the hostname of a listener covers.
    fn add_covered_hosts(&self, holder: &Holder, hosts: &mut Vec<(GatewayKey, u32)>) {
        let Some(name) = holder.hostname.as_deref() else {
            return;
        };
        let covering = match name.strip_prefix('*') {
            Some(suffix) => suffixes(suffix).last().unwrap_or_default(),
            None => name,
        };
        for wide in wider(name) {
            for listener in self.by_hostname.get(holder.hash_with(wide.as_deref())) {
                hosts.extend(self.hosts_on(listener, covering));
            }
        }
    }

    /// `covering` is a host, one of its [`suffixes`], or empty for all hosts.
    fn hosts_on(
        &self,
        listener: &Holder,
        covering: &str,
    ) -> impl Iterator<Item = (GatewayKey, u32)> {
        let first = covering_hash(&listener.gateway, &listener.key, covering);
        let hosts = self.hosts.range((first, 0)..=(first, u32::MAX));
        hosts.map(|((_, host), _)| (listener.gateway.clone(), *host))
    }
}

/// The host of a demand, if the route names it. Any other one is the hostname of the listener.
fn named_host<'r>(demand: &Demand<'r>) -> Option<&'r str> {
    let host = demand.host.host.as_deref();
    host.filter(|_| host == demand.host.route_host.as_deref())
}

/// The keys of [`Isolation::hosts`] for one route.
fn host_entries(gateway: &GatewayKey, demands: &[Demand<'_>]) -> BTreeSet<(u32, u32)> {
    let (mut seen, mut entries) = (BTreeSet::new(), BTreeSet::new());
    for demand in demands {
        if let Some(host) = named_host(demand)
            && seen.insert(demand.host_hash)
        {
            entries.extend(suffixes(host).chain([host, ""]).map(|covering| {
                let first = covering_hash(gateway, demand.listener, covering);
                (first, demand.host_hash as u32)
            }));
        }
    }
    entries
}

fn covering_hash(gateway: &GatewayKey, listener: &ListenerKey, covering: &str) -> u32 {
    hash((gateway, listener, covering)) as u32
}

/// `.test` and `.b.test` for `a.b.test`.
fn suffixes(name: &str) -> impl Iterator<Item = &str> {
    let dots = name.rmatch_indices('.').take(SUFFIX_LABELS_MAX);
    dots.map(|(at, _)| &name[at..])
}

/// Whether a listener in a namespace may have all hosts of a name. A shard passes each other host
/// to a wider listener.
fn permits_all(owners: &HostOwners, name: &str, namespace: &str) -> bool {
    let permits = |host: &str| owners.permits(host, namespace, namespace);
    let mut listed = owners.hostnames.iter().chain(&owners.reserved);
    permits(name)
        && (!name.starts_with('*')
            || listed.all(|(other, _)| !covers(name, other) || permits(other)))
}
