//! What directories need to know about each Gateway: its role, its listeners and its shards. [pure]
//!
//! All Gateways are followed, because one can become a member without a change of its listeners.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{GatewayKey, ListenerKey, ListenerOwner, PoolNumber, Revision, TenantId};
use api_compact::SortedMap;
use api_snapshot::config::{GatewayEntry, PortProtocol};
use api_snapshot::directory::SharedName;
use api_snapshot::former_address::FormerAddress;
use api_snapshot::{GatewayChain, GatewayDelta, GatewayEntryKey, PENDING_MAX, decode};

use crate::event::GatewayShards;

/// A Gateway or one of its ListenerSets.
pub(super) type Owner = (GatewayKey, ListenerOwner);
/// The active names of an object, each with whether its newest committed revision still has it.
pub(super) type Claims = Vec<(Arc<SharedName>, bool)>;

/// The roles, listeners and shards of all Gateways.
#[derive(Debug, Default)]
pub(super) struct Entries {
    gateways: SortedMap<GatewayKey, Gateway>,
    /// An object has at most 64 listeners.
    listeners: SortedMap<Owner, Vec<Listener>>,
}

/// The relation of one Gateway to fronts.
#[derive(Debug, Default)]
pub(super) struct Membership {
    /// The front of which its active revision is a member.
    pub(super) member_of: Option<GatewayKey>,
    /// Whether its newest committed revision is a member of that front too.
    pub(super) stays_member: bool,
    /// Whether it is a part whose removal is committed. If it still has names, its Gateway serves them.
    pub(super) has_returned: bool,
    pub(super) tenant: Option<TenantId>,
    /// Those of its active revision.
    pub(super) former_addresses: Arc<[FormerAddress]>,
    /// The present and former fronts of its active and pending revisions. A front counts as its own front.
    pub(super) fronts: BTreeSet<GatewayKey>,
    pub(super) shards: GatewayShards,
}

#[derive(Debug, Default)]
struct Gateway {
    active: Option<Role>,
    pending: Vec<Pending>,
    shards: GatewayShards,
}

/// A Gateway that is at a shared address, or that one still serves.
#[derive(Debug, Clone)]
struct Role {
    front: Option<GatewayKey>,
    former_addresses: Arc<[FormerAddress]>,
    tenant: TenantId,
}

#[derive(Debug)]
struct Listener {
    name: Box<str>,
    active: Option<Arc<SharedName>>,
    committed: Option<Arc<SharedName>>,
}

/// A delta that waits for its activation.
#[derive(Debug, Default)]
struct Pending {
    revision: Revision,
    /// Whether all entries are removed before the following ones are written.
    removed: bool,
    /// The role of the Gateway after the delta.
    role: Option<Role>,
    listeners: Vec<(ListenerKey, Option<Arc<SharedName>>)>,
}

/// Selects the active or the committed name of a listener.
type Side = fn(&mut Listener) -> &mut Option<Arc<SharedName>>;

impl Entries {
    /// Adds a Gateway of a snapshot. Returns the objects that have listeners.
    pub(super) fn restore(
        &mut self,
        gateway: &GatewayKey,
        chain: &GatewayChain,
    ) -> BTreeSet<ListenerOwner> {
        let active = chain.entries().iter();
        let active = active.map(|(key, value)| (key, Some(value)));
        let mut owners = self.push(gateway, chain.active(), false, active);
        self.activate(gateway, chain.active());
        for pending in chain.pending() {
            owners.extend(self.commit(&pending.delta, pending.revision));
        }
        owners
    }

    /// Processes a committed delta. Returns the objects whose listeners it touches.
    pub(super) fn commit(
        &mut self,
        delta: &GatewayDelta,
        revision: Revision,
    ) -> BTreeSet<ListenerOwner> {
        let ops = delta.ops.iter();
        let ops = ops.map(|op| (op.key.as_slice(), op.value.as_deref()));
        self.push(&delta.gateway, revision, delta.removed, ops)
    }

    fn push<'a>(
        &mut self,
        key: &GatewayKey,
        revision: Revision,
        removed: bool,
        ops: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    ) -> BTreeSet<ListenerOwner> {
        let role = self.gateways.get(key).and_then(Gateway::committed_role);
        let mut pending = Pending {
            revision,
            removed,
            role: role.filter(|_| !removed).cloned(),
            listeners: Vec::new(),
        };
        for (entry, value) in ops {
            match decode("entry key", entry) {
                Ok(GatewayEntryKey::Gateway) => {
                    pending.role = value.and_then(|value| Role::of(key, value));
                }
                Ok(GatewayEntryKey::Listener(listener)) => {
                    pending.listeners.push((listener, value.and_then(name_of)));
                }
                Ok(_) | Err(_) => {}
            }
        }
        let owners = self.write(key, &pending, |listener| &mut listener.committed);
        let gateway = self.gateways.entry(key.clone()).or_default();
        gateway.pending.push(pending);
        if gateway.pending.len() > PENDING_MAX {
            gateway.squash();
        }
        owners
    }

    /// Activates all deltas up to a revision. Returns the objects whose listeners they touch.
    pub(super) fn activate(
        &mut self,
        key: &GatewayKey,
        revision: Revision,
    ) -> BTreeSet<ListenerOwner> {
        let mut owners = BTreeSet::new();
        let Some(gateway) = self.gateways.get_mut(key) else {
            return owners;
        };
        let count = gateway
            .pending
            .partition_point(|pending| pending.revision <= revision);
        let activated: Vec<Pending> = gateway.pending.drain(..count).collect();
        gateway.pending.shrink_to_fit();
        if let Some(last) = activated.last() {
            gateway.active.clone_from(&last.role);
        }
        for pending in &activated {
            owners.extend(self.write(key, pending, |listener| &mut listener.active));
        }
        self.remove_if_empty(key);
        owners
    }

    pub(super) fn place(&mut self, key: &GatewayKey, shards: GatewayShards) {
        self.gateways.entry(key.clone()).or_default().shards = shards;
        self.remove_if_empty(key);
    }

    pub(super) fn membership(&self, key: &GatewayKey) -> Membership {
        let Some(gateway) = self.gateways.get(key) else {
            return Membership::default();
        };
        let active = gateway.active.as_ref();
        let member_of = active.and_then(Role::front).filter(|front| *front != key);
        let pending = gateway.pending.iter();
        let roles = pending.filter_map(|pending| pending.role.as_ref());
        Membership {
            member_of: member_of.cloned(),
            stays_member: gateway.committed_role().and_then(Role::front) == member_of,
            has_returned: key.is_part() && gateway.committed_role().is_none(),
            tenant: active.map(|role| role.tenant.clone()),
            former_addresses: active
                .map(|role| Arc::clone(&role.former_addresses))
                .unwrap_or_default(),
            fronts: roles
                .chain(active)
                .flat_map(Role::fronts)
                .cloned()
                .collect(),
            shards: gateway.shards.clone(),
        }
    }

    /// The pools that have shards of a Gateway.
    pub(super) fn pools(&self, key: &GatewayKey) -> BTreeSet<PoolNumber> {
        let gateway = self.gateways.get(key).into_iter();
        let shards = gateway.flat_map(|gateway| &gateway.shards.all);
        shards.map(|shard| shard.pool()).collect()
    }

    /// The active members of a front, and the former ones that it still serves. Cost: O(Gateways).
    pub(super) fn members_of(&self, front: &GatewayKey) -> impl Iterator<Item = &GatewayKey> {
        self.gateways.iter().filter_map(move |(key, gateway)| {
            let mut fronts = gateway.active.as_ref()?.fronts();
            (fronts.any(|other| other == front) && key != front).then_some(key)
        })
    }

    /// The objects with listeners of a Gateway.
    pub(super) fn owners(&self, gateway: &GatewayKey) -> Vec<ListenerOwner> {
        let from = self
            .listeners
            .range((gateway.clone(), ListenerOwner::Gateway)..);
        from.take_while(|((other, _), _)| other == gateway)
            .map(|((_, owner), _)| owner.clone())
            .collect()
    }

    /// The claims of an object in ascending order. A Gateway that leaves its front keeps no name.
    pub(super) fn claims(&self, owner: &Owner, membership: &Membership) -> Claims {
        if membership.has_returned {
            return Claims::new();
        }
        let listeners = self.listeners.get(owner).map_or(&[][..], Vec::as_slice);
        let mut claims: Claims = listeners
            .iter()
            .filter_map(|listener| listener.active.clone())
            .map(|name| {
                let has_name = |other: &Listener| other.committed.as_ref() == Some(&name);
                let is_kept = membership.stays_member && listeners.iter().any(has_name);
                (name, is_kept)
            })
            .collect();
        claims.sort();
        claims.dedup();
        claims.shrink_to_fit();
        claims
    }

    /// Applies a delta to one side of the listeners. Returns the objects that it touches.
    fn write(&mut self, key: &GatewayKey, delta: &Pending, side: Side) -> BTreeSet<ListenerOwner> {
        let mut owners = BTreeSet::new();
        if delta.removed {
            owners.extend(self.owners(key));
            for owner in &owners {
                let listeners = self.listeners.get_mut(&(key.clone(), owner.clone()));
                for listener in listeners.into_iter().flatten() {
                    *side(listener) = None;
                }
            }
        }
        for (ListenerKey { owner, name }, value) in &delta.listeners {
            owners.insert(owner.clone());
            let listeners = self.listeners.entry((key.clone(), owner.clone()));
            let listeners = listeners.or_default();
            let position = listeners.iter().position(|other| *other.name == **name);
            let position = position.unwrap_or_else(|| {
                listeners.reserve_exact(1);
                listeners.push(Listener {
                    name: name.as_str().into(),
                    active: None,
                    committed: None,
                });
                listeners.len() - 1
            });
            side(&mut listeners[position]).clone_from(value);
        }
        for owner in &owners {
            let owner = (key.clone(), owner.clone());
            let Some(listeners) = self.listeners.get_mut(&owner) else {
                continue;
            };
            listeners.retain(|listener| listener.active.is_some() || listener.committed.is_some());
            if listeners.is_empty() {
                self.listeners.remove(&owner);
            }
        }
        owners
    }

    fn remove_if_empty(&mut self, key: &GatewayKey) {
        let is_empty = |gateway: &Gateway| {
            gateway.active.is_none() && gateway.pending.is_empty() && gateway.shards.all.is_empty()
        };
        if self.gateways.get(key).is_some_and(is_empty) {
            self.gateways.remove(key);
        }
    }
}

impl Gateway {
    fn committed_role(&self) -> Option<&Role> {
        let last = self.pending.last();
        last.map_or(&self.active, |last| &last.role).as_ref()
    }

    /// Merges the pending deltas, at the same entry as the snapshot.
    fn squash(&mut self) {
        let (mut merged, mut listeners) = (Pending::default(), BTreeMap::new());
        for pending in std::mem::take(&mut self.pending) {
            if pending.removed {
                merged.removed = true;
                listeners.clear();
            }
            listeners.extend(pending.listeners);
            (merged.revision, merged.role) = (pending.revision, pending.role);
        }
        merged.listeners = listeners.into_iter().collect();
        self.pending.push(merged);
    }
}

impl Role {
    fn of(gateway: &GatewayKey, entry: &[u8]) -> Option<Self> {
        let Ok(GatewayEntry::Gateway(spec)) = decode("entry", entry) else {
            return None;
        };
        let sharing = spec.sharing.as_ref();
        let front = sharing.map(|sharing| sharing.front().unwrap_or(gateway).clone());
        // The empty default needs no allocation.
        let former = Some(spec.former_addresses).filter(|all| !all.is_empty());
        (front.is_some() || former.is_some()).then(|| Self {
            front,
            former_addresses: former.map(Arc::from).unwrap_or_default(),
            tenant: spec.tenant,
        })
    }

    fn front(&self) -> Option<&GatewayKey> {
        self.front.as_ref()
    }

    fn fronts(&self) -> impl Iterator<Item = &GatewayKey> {
        let former = self.former_addresses.iter();
        self.front
            .iter()
            .chain(former.map(|address| &address.front))
    }
}

/// The name of an encoded listener. TCP and UDP listeners have none.
fn name_of(entry: &[u8]) -> Option<Arc<SharedName>> {
    let Ok(GatewayEntry::Listener(listener)) = decode("entry", entry) else {
        return None;
    };
    let is_tls = match listener.protocol.port_protocol() {
        PortProtocol::Http => false,
        PortProtocol::Tls => true,
        PortProtocol::Tcp | PortProtocol::Udp => return None,
    };
    Some(Arc::new(SharedName {
        hostname: listener.hostname.unwrap_or_default(),
        port: listener.port,
        is_tls,
    }))
}
