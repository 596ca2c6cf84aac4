//! Keeps a Gateway on the shared address that it has left, until DNS no longer points there.
//!
//! | [`Phase`] | the status has | until |
//! |---|---|---|
//! | `Joining` | the former address | the Gateway is on the shards of the new address |
//! | `Joined` | the former address | this revision is propagated, and the new address exists |
//! | `Replaced` | the new address | that status is written |
//! | `Expiring` | the new address | its time has passed |
//!
//! The phase is in the Gateway's entry, so a new leader continues with it. All addresses of a
//! Gateway use its one table, so each edit applies to all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use api::{GatewayKey, ObjectKey, Timestamp};
use api_snapshot::config::{GatewaySpec, ListenerSpec, PolicySpec, PolicyTarget, PortProtocol};
use api_snapshot::directory::SharedName;
use api_snapshot::former_address::{FormerAddress, Phase};
use api_snapshot::tenancy::Sharing;
use api_snapshot::{
    EntrySet, GatewayEntry, GatewayEntryKey, Level, RoutingSnapshot, decode, reach,
};
use operator_translate::status::gateway_object;
use operator_versions::committed_gateway;

use crate::delta;
use crate::plan::Plan;
use crate::planner::Planner;

/// Covers the interval of external-dns (1 minute) and a TTL of 5 minutes, with a reserve for
/// resolvers and clients that keep a record longer.
const DEFAULT_TIME: Duration = Duration::from_secs(600);

/// What the pipeline knows about the address of a Gateway that has former ones.
#[derive(Debug, Clone, Copy, Default)]
pub struct NewAddress {
    /// Whether the address exists, and the shards serve the newest revision of the Gateway.
    pub is_served: bool,
    /// Whether the addresses in its status are written.
    pub is_written: bool,
}

impl Planner {
    /// The fronts that a Gateway has left and that still serve it.
    pub fn former_addresses(&self, gateway: &GatewayKey) -> &[FormerAddress] {
        self.former_addresses
            .get(gateway)
            .map_or(&[], Vec::as_slice)
    }

    /// The Gateways with former addresses.
    pub fn former_members(&self) -> impl Iterator<Item = &GatewayKey> {
        self.former_addresses.keys()
    }

    /// The former front whose address stays in the status of a Gateway, because the new one does
    /// not serve it yet.
    pub fn front_in_status(&self, gateway: &GatewayKey) -> Option<&GatewayKey> {
        let mut addresses = self.former_addresses(gateway).iter();
        let shown = addresses.find(|address| address.phase.is_in_status())?;
        Some(&shown.front)
    }

    /// How long a front serves a former member after the status with the new address is written.
    /// The annotation of the member has precedence over that of the front.
    pub fn former_address_time(&self, gateway: &GatewayKey, front: &GatewayKey) -> Duration {
        self.annotated_time(gateway, front).unwrap_or(DEFAULT_TIME)
    }

    fn annotated_time(&self, gateway: &GatewayKey, front: &GatewayKey) -> Option<Duration> {
        [gateway, front].into_iter().find_map(|key| {
            let annotation = self.index().gateway(key)?.keep_former_address.as_ref()?;
            annotation.as_ref().ok().copied()
        })
    }

    /// Plans the next phases. Returns the Gateways whose statuses change. Call it each second.
    /// Cost: O(names of former addresses).
    pub fn advance_former_addresses(
        &mut self,
        committed: &RoutingSnapshot,
        now: Timestamp,
        observed: &BTreeMap<GatewayKey, NewAddress>,
    ) -> (Plan, Vec<GatewayKey>) {
        let (mut plan, mut changed) = (Plan::default(), Vec::new());
        for (gateway, observed) in observed {
            let Some(mut spec) = committed_gateway(committed, gateway) else {
                continue;
            };
            let mut has_changed = false;
            spec.former_addresses.retain_mut(|address| {
                let next = self.next_phase(committed, gateway, address, *observed, now);
                has_changed |= next != Some(address.phase);
                address.phase = next.unwrap_or(address.phase);
                next.is_some()
            });
            if has_changed {
                self.set_former_addresses(gateway, spec.former_addresses.clone());
                let op = (GatewayEntryKey::Gateway, Some(GatewayEntry::Gateway(spec)));
                let delta = delta::gateway_delta(committed, gateway, [op]);
                plan.delta.gateways.extend(delta);
                changed.push(gateway.clone());
            }
        }
        if !changed.is_empty() {
            self.put_tenants(committed, &mut plan);
        }
        (plan, changed)
    }

    /// Begins a former address if the translation takes a Gateway from its committed front.
    pub(crate) fn follow_change_of_address(
        &mut self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
    ) {
        let new = self.translation().gateway_spec(gateway);
        let Some((new, old)) = new.zip(committed_gateway(committed, gateway)) else {
            return;
        };
        // The former address of a front would also lead to the members of that front.
        if new.uid != old.uid || new.sharing == Some(Sharing::Front) {
            return self.set_former_addresses(gateway, Vec::new());
        }
        let (from, to) = (front_of(&old).cloned(), front_of(new));
        if from.as_ref() == to {
            return;
        }
        let mut addresses = old.former_addresses;
        // DNS cannot point to an address that was never in the status.
        let shown = addresses
            .iter_mut()
            .find(|address| address.phase.is_in_status());
        match (shown, from) {
            (Some(shown), _) => shown.phase = Phase::Joining,
            (None, Some(from)) => addresses.extend(self.former_address(committed, gateway, from)),
            (None, None) => {}
        }
        addresses.retain(|address| {
            Some(&address.front) != to
                && !self.former_address_time(gateway, &address.front).is_zero()
        });
        if !addresses.is_empty() && self.loses_policy_of_class(committed, gateway) {
            // The former addresses would serve the Gateway without the platform's restrictions.
            addresses.clear();
        }
        self.set_former_addresses(gateway, addresses);
    }

    /// Adds its former addresses to the entry of a Gateway itself, if that is among `entries`.
    pub(crate) fn add_former_addresses<'a>(
        &self,
        gateway: &GatewayKey,
        entries: impl IntoIterator<Item = &'a mut GatewayEntry>,
    ) {
        for entry in entries {
            if let GatewayEntry::Gateway(spec) = entry {
                spec.former_addresses = self.former_addresses(gateway).to_vec();
            }
        }
    }

    pub(crate) fn set_former_addresses(&mut self, gateway: &GatewayKey, new: Vec<FormerAddress>) {
        let old = self.former_addresses.remove(gateway).unwrap_or_default();
        self.versions
            .environment()
            .replace_former_addresses(gateway, &old, &new);
        let fronts = new.iter().map(|address| address.front.clone()).collect();
        self.allocator.set_former_fronts(gateway, fronts);
        if !new.is_empty() {
            self.former_addresses.insert(gateway.clone(), new);
        }
    }

    /// Takes over the committed former addresses. The allocator reads them itself.
    pub(crate) fn restore_former_addresses(&mut self, committed: &RoutingSnapshot) {
        for (gateway, old) in std::mem::take(&mut self.former_addresses) {
            self.versions
                .environment()
                .replace_former_addresses(&gateway, &old, &[]);
        }
        for (gateway, _) in committed.wholes() {
            if let Some(spec) = committed_gateway(committed, gateway) {
                self.set_former_addresses(gateway, spec.former_addresses);
            }
        }
    }

    /// A Gateway with a former address, if that needs more than this format level.
    pub(crate) fn former_member_above(&self, level: Level) -> Option<ObjectKey> {
        if level >= Level::FORMER_ADDRESSES {
            return None;
        }
        // The shards of a former address stay in the placement until a move has ended.
        let mut gateways = self
            .former_members()
            .chain(self.allocator.with_former_shards());
        gateways.next().map(|table| gateway_object(&table.whole()))
    }

    /// The next phase of a former address; `None` if it ends.
    fn next_phase(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        address: &FormerAddress,
        observed: NewAddress,
        now: Timestamp,
    ) -> Option<Phase> {
        let time = self.former_address_time(gateway, &address.front);
        if time.is_zero() || !is_front(committed, &address.front) {
            return None;
        }
        let has_arrived = || {
            let mut tables = std::iter::once(gateway).chain(self.parts_of(gateway));
            tables.all(|table| {
                self.allocator.has_arrived(table) && !self.lacks_peers(committed, table)
            })
        };
        let expiring = |since: Timestamp| Phase::Expiring {
            since,
            // `since` is rounded down to a second.
            until: Timestamp(since.0 + 1 + time.as_secs().cast_signed()),
        };
        // An object that cannot be read may have an annotation with a longer time.
        let is_unread = |key| self.versions.kept().keeps_gateway(key);
        let next = match address.phase {
            Phase::Joining if has_arrived() => Phase::Joined,
            Phase::Joined if !has_arrived() => Phase::Joining,
            Phase::Joined if observed.is_served => Phase::Replaced,
            Phase::Replaced if observed.is_written => expiring(now),
            Phase::Expiring { since, .. } if !is_unread(gateway) && !is_unread(&address.front) => {
                expiring(since)
            }
            phase @ (Phase::Joining | Phase::Joined | Phase::Replaced | Phase::Expiring { .. }) => {
                phase
            }
        };
        next.until().is_none_or(|until| now < until).then_some(next)
    }

    /// The committed names of a Gateway at the front that it leaves. It omits the names for which
    /// another listener waits, because that listener gets them now.
    fn former_address(
        &self,
        committed: &RoutingSnapshot,
        gateway: &GatewayKey,
        front: GatewayKey,
    ) -> Option<FormerAddress> {
        if committed.level() < Level::FORMER_ADDRESSES || !is_front(committed, &front) {
            return None;
        }
        // The releases before level 5 end the address at once, and a user may rely on that to take a
        // Gateway off a public address. So an installation must opt in.
        let has_cells = self.pools.open.len() > 1 || self.allocator.is_sharded(&front);
        if !has_cells && self.annotated_time(gateway, &front).is_none() {
            return None;
        }
        let entries = committed.whole(gateway)?.tip_entries();
        let names: BTreeSet<SharedName> = reach::listeners(&entries)
            .filter_map(|(_, listener)| shared_name(listener))
            .filter(|name| !self.translation().has_rival(gateway, &front, name))
            .collect();
        (!names.is_empty()).then(|| FormerAddress {
            front,
            names: names.into_iter().collect(),
            phase: Phase::Joining,
        })
    }

    /// Whether the new class of a Gateway lacks a policy of its committed class. Another object
    /// with the same content replaces a policy. Cost: O(entries).
    fn loses_policy_of_class(&self, committed: &RoutingSnapshot, gateway: &GatewayKey) -> bool {
        let Some(chain) = committed.gateway(gateway) else {
            return false;
        };
        let entries = self.translation().entries_without_rules(gateway);
        let new: Vec<(ObjectKey, PolicySpec)> =
            entries.into_iter().filter_map(policy_of_class).collect();
        committed_policies_of_class(&chain.tip_entries()).any(|(old_key, old)| {
            !new.iter().any(|(key, policy)| {
                *key == old_key || (&policy.fields, &policy.merging) == (&old.fields, &old.merging)
            })
        })
    }
}

/// The name of a listener in a directory. TCP and UDP listeners have none.
pub(crate) fn shared_name(listener: ListenerSpec) -> Option<SharedName> {
    let is_tls = match listener.protocol.port_protocol() {
        PortProtocol::Http => false,
        PortProtocol::Tls => true,
        PortProtocol::Tcp | PortProtocol::Udp => return None,
    };
    Some(SharedName {
        hostname: listener.hostname.unwrap_or_default(),
        port: listener.port,
        is_tls,
    })
}

fn front_of(spec: &GatewaySpec) -> Option<&GatewayKey> {
    spec.sharing.as_ref()?.front()
}

fn is_front(committed: &RoutingSnapshot, gateway: &GatewayKey) -> bool {
    committed_gateway(committed, gateway).is_some_and(|spec| spec.sharing == Some(Sharing::Front))
}

fn committed_policies_of_class(
    entries: &EntrySet,
) -> impl Iterator<Item = (ObjectKey, PolicySpec)> {
    entries.iter().filter_map(|(key, value)| {
        let key @ GatewayEntryKey::Policy(..) = decode("entry key", key).ok()? else {
            return None;
        };
        policy_of_class((key, decode("entry", value).ok()?))
    })
}

fn policy_of_class(entry: (GatewayEntryKey, GatewayEntry)) -> Option<(ObjectKey, PolicySpec)> {
    let (GatewayEntryKey::Policy(key, _), GatewayEntry::Policy(policy)) = entry else {
        return None;
    };
    matches!(policy.target, PolicyTarget::Class(_)).then_some((key, policy))
}
