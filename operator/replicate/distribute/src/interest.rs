//! The facts that each shard needs: its Gateways' active and pending entries refer to them. [pure]
//!
//! The cost depends only on the entries that change. A shard gains a fact when a delta that refers to it is committed, and
//! loses it when the last entry that refers to it is no longer active (make before break).

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use api::{GatewayKey, Revision, ShardId};
use api_compact::{RecentValues, SortedMap};
use api_snapshot::config::GatewayEntry;
use api_snapshot::{GatewayChain, GatewayDelta, Op, PENDING_MAX, RoutingSnapshot, decode, encode};

use crate::event::all_placements;

/// An encoded fact key.
pub(crate) type FactBytes = Vec<u8>;
/// A fact that a shard begins, or ceases, to need.
pub(crate) type Change = (ShardId, FactBytes);

/// The facts that one entry refers to. They share their bytes with the keys of [`GatewayInterest::counts`].
/// Entries with equal references share the list.
type References = Arc<Vec<Arc<[u8]>>>;

/// The hash of an entry's key. The key itself would need three times the memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct EntryId([u8; 16]);

impl EntryId {
    fn of(key: &[u8]) -> Self {
        let hash = blake3::hash(key);
        Self(std::array::from_fn(|at| hash.as_bytes()[at]))
    }
}

/// References from all Gateways to facts.
#[derive(Debug, Default)]
pub(crate) struct Interest {
    gateways: SortedMap<GatewayKey, GatewayInterest>,
    /// Number of Gateways on a shard that refer to a fact.
    shards: HashMap<ShardId, HashMap<FactBytes, u32>>,
    /// Number of Gateways that are placed on each shard. Each load report needs it.
    gateway_counts: HashMap<ShardId, usize>,
}

#[derive(Debug, Default)]
struct GatewayInterest {
    shards: Vec<ShardId>,
    /// Number of entries, active or pending, that refer to a fact.
    counts: SortedMap<Arc<[u8]>, u32>,
    /// References of the active entries.
    active: SortedMap<EntryId, References>,
    pending: Vec<PendingReferences>,
}

/// References of the entries in one committed delta.
#[derive(Debug)]
struct PendingReferences {
    revision: Revision,
    removed: bool,
    entries: Vec<(EntryId, References)>,
}

impl Interest {
    /// The references in a snapshot. It can contain the placement of a removed Gateway: a new Gateway with this name is then
    /// placed on the same shards.
    pub(crate) fn of(snapshot: &RoutingSnapshot) -> Self {
        let mut interest = Self::default();
        for (gateway, chain) in snapshot.gateways() {
            interest.restore(gateway, chain);
        }
        for (gateway, placed) in all_placements(snapshot) {
            interest.placed(&gateway, placed.all);
        }
        interest
    }

    /// Whether there are no references and no placements.
    #[cfg(test)]
    pub(crate) fn is_empty(&self) -> bool {
        self.gateways.is_empty() && self.shards.values().all(HashMap::is_empty)
    }

    fn restore(&mut self, gateway: &GatewayKey, chain: &GatewayChain) {
        let active = chain.entries().to_ops();
        self.add(gateway, chain.active(), &active, false);
        self.activated(gateway, chain.active());
        for pending in chain.pending() {
            self.add(
                gateway,
                pending.revision,
                &pending.delta.ops,
                pending.delta.removed,
            );
        }
    }

    /// All shards of a Gateway, including joining and leaving ones.
    pub(crate) fn shards_of(&self, gateway: &GatewayKey) -> &[ShardId] {
        self.gateways
            .get(gateway)
            .map_or(&[], |interest| &interest.shards)
    }

    /// Gateways that are placed on a shard. Cost: O(Gateways).
    pub(crate) fn gateways_of(&self, shard: ShardId) -> impl Iterator<Item = &GatewayKey> {
        self.gateways
            .iter()
            .filter(move |(_, of)| of.shards.contains(&shard))
            .map(|(key, _)| key)
    }

    /// Number of Gateways that are placed on a shard.
    pub(crate) fn gateway_count(&self, shard: ShardId) -> usize {
        self.gateway_counts.get(&shard).copied().unwrap_or(0)
    }

    /// Facts that a shard needs.
    pub(crate) fn facts_of(&self, shard: ShardId) -> impl Iterator<Item = &FactBytes> {
        self.shards.get(&shard).into_iter().flat_map(HashMap::keys)
    }

    /// Whether a shard needs a fact.
    pub(crate) fn needs(&self, shard: ShardId, fact: &[u8]) -> bool {
        self.shards
            .get(&shard)
            .is_some_and(|facts| facts.contains_key(fact))
    }

    /// Processes a committed delta. Returns the facts that shards need now, and those that they no longer need because the
    /// snapshot merged the pending deltas.
    pub(crate) fn committed(
        &mut self,
        delta: &GatewayDelta,
        revision: Revision,
    ) -> (Vec<Change>, Vec<Change>) {
        let gained = self.add(&delta.gateway, revision, &delta.ops, delta.removed);
        let lost = match self.gateways.get_mut(&delta.gateway) {
            Some(gateway) if gateway.pending.len() > PENDING_MAX => {
                let lost = gateway.squash();
                self.lose(&delta.gateway, &lost)
            }
            _ => Vec::new(),
        };
        (gained, lost)
    }

    fn add(
        &mut self,
        key: &GatewayKey,
        revision: Revision,
        ops: &[Op],
        removed: bool,
    ) -> Vec<Change> {
        let gateway = self.gateways.entry(key.clone()).or_default();
        let mut gained = Vec::new();
        let mut recent = RecentValues::default();
        let entries = ops.iter().map(|op| {
            let facts = references(key, op).into_iter();
            let facts = facts.map(|fact| gateway.refer(fact, &mut gained)).collect();
            let facts = recent.share(facts, |facts: &Vec<_>| facts.first().cloned());
            (EntryId::of(&op.key), facts)
        });
        let entries = entries.collect();
        gateway.pending.push(PendingReferences {
            revision,
            removed,
            entries,
        });
        let shards = gateway.shards.clone();
        shards
            .iter()
            .flat_map(|shard| gain(&mut self.shards, *shard, &gained))
            .collect()
    }

    /// Processes the activation of all deltas up to a revision. Returns the facts that shards no longer need. A removed
    /// Gateway keeps its shards until its placement is removed.
    pub(crate) fn activated(&mut self, key: &GatewayKey, revision: Revision) -> Vec<Change> {
        let Some(gateway) = self.gateways.get_mut(key) else {
            return Vec::new();
        };
        let mut released = Vec::new();
        let count = gateway
            .pending
            .iter()
            .take_while(|pending| pending.revision <= revision)
            .count();
        for pending in gateway.pending.drain(..count) {
            if pending.removed {
                let active = std::mem::take(&mut gateway.active).into_iter();
                released.extend(active.map(|(_, facts)| facts));
            }
            for (entry, facts) in pending.entries {
                let old = if facts.is_empty() {
                    gateway.active.remove(&entry)
                } else {
                    gateway.active.insert(entry, facts)
                };
                released.extend(old);
            }
        }
        gateway.pending.shrink_to_fit();
        let lost = gateway.release(&released);
        let lost = self.lose(key, &lost);
        self.remove_if_empty(key);
        lost
    }

    /// The facts that shards no longer need when a Gateway no longer refers to `facts`.
    fn lose(&mut self, key: &GatewayKey, facts: &[FactBytes]) -> Vec<Change> {
        let shards = self.shards_of(key).to_vec();
        shards
            .iter()
            .flat_map(|shard| lose(&mut self.shards, *shard, facts))
            .collect()
    }

    fn remove_if_empty(&mut self, key: &GatewayKey) {
        if self
            .gateways
            .get(key)
            .is_some_and(GatewayInterest::is_empty)
        {
            self.gateways.remove(key);
        }
    }

    /// Processes a new placement. Returns the facts that added shards need, and those that removed shards no longer need.
    pub(crate) fn placed(
        &mut self,
        key: &GatewayKey,
        shards: Vec<ShardId>,
    ) -> (Vec<Change>, Vec<Change>) {
        let gateway = self.gateways.entry(key.clone()).or_default();
        let facts: Vec<FactBytes> = gateway.counts.keys().map(|fact| fact.to_vec()).collect();
        let old = std::mem::replace(&mut gateway.shards, shards.clone());
        for shard in &shards {
            *self.gateway_counts.entry(*shard).or_default() += 1;
        }
        for shard in &old {
            *self.gateway_counts.entry(*shard).or_default() -= 1;
        }
        let gained = shards
            .iter()
            .filter(|shard| !old.contains(shard))
            .flat_map(|shard| gain(&mut self.shards, *shard, &facts))
            .collect();
        let lost = old
            .iter()
            .filter(|shard| !shards.contains(shard))
            .flat_map(|shard| lose(&mut self.shards, *shard, &facts))
            .collect();
        self.remove_if_empty(key);
        (gained, lost)
    }
}

impl GatewayInterest {
    fn is_empty(&self) -> bool {
        self.shards.is_empty() && self.pending.is_empty() && self.counts.is_empty()
    }

    /// Adds a reference. Adds the fact to `gained` if it had none.
    fn refer(&mut self, fact: FactBytes, gained: &mut Vec<FactBytes>) -> Arc<[u8]> {
        let known = self.counts.get_key_value(fact.as_slice());
        let shared = known
            .map(|(shared, _)| Arc::clone(shared))
            .unwrap_or_else(|| {
                let shared = fact.as_slice().into();
                gained.push(fact);
                shared
            });
        *self.counts.entry(Arc::clone(&shared)).or_default() += 1;
        shared
    }

    /// Removes references. Returns the facts without any reference left.
    fn release(&mut self, released: &[References]) -> Vec<FactBytes> {
        let mut lost = Vec::new();
        for fact in released.iter().flat_map(|facts| facts.iter()) {
            if let Some(count) = self.counts.get_mut(fact) {
                *count -= 1;
                if *count == 0 {
                    self.counts.remove(fact);
                    lost.push(fact.to_vec());
                }
            }
        }
        lost
    }

    /// Merges the pending deltas, as the snapshot does. Returns the facts without any reference left.
    fn squash(&mut self) -> Vec<FactBytes> {
        let mut entries: BTreeMap<EntryId, References> = BTreeMap::new();
        let (mut revision, mut removed, mut released) = (Revision(0), false, Vec::new());
        for pending in std::mem::take(&mut self.pending) {
            revision = pending.revision;
            if pending.removed {
                removed = true;
                released.extend(std::mem::take(&mut entries).into_values());
            }
            for (entry, facts) in pending.entries {
                released.extend(entries.insert(entry, facts));
            }
        }
        self.pending.push(PendingReferences {
            revision,
            removed,
            entries: entries.into_iter().collect(),
        });
        self.release(&released)
    }
}

fn gain(
    shards: &mut HashMap<ShardId, HashMap<FactBytes, u32>>,
    shard: ShardId,
    facts: &[FactBytes],
) -> Vec<Change> {
    let counts = shards.entry(shard).or_default();
    let mut gained = Vec::new();
    for fact in facts {
        let count = counts.entry(fact.clone()).or_insert(0);
        *count += 1;
        if *count == 1 {
            gained.push((shard, fact.clone()));
        }
    }
    gained
}

fn lose(
    shards: &mut HashMap<ShardId, HashMap<FactBytes, u32>>,
    shard: ShardId,
    facts: &[FactBytes],
) -> Vec<Change> {
    let Some(counts) = shards.get_mut(&shard) else {
        return Vec::new();
    };
    let mut lost = Vec::new();
    for fact in facts {
        if let Some(count) = counts.get_mut(fact) {
            *count -= 1;
            if *count == 0 {
                counts.remove(fact);
                lost.push((shard, fact.clone()));
            }
        }
    }
    lost
}

/// The facts that an entry refers to; none if this version cannot read the entry.
pub(crate) fn references(gateway: &GatewayKey, op: &Op) -> Vec<FactBytes> {
    let Some(Ok(entry)) = op
        .value
        .as_deref()
        .map(|value| decode::<GatewayEntry>("entry", value))
    else {
        return Vec::new();
    };
    let mut facts = entry.facts(gateway);
    if matches!(entry, GatewayEntry::Gateway(_)) {
        facts.push(api_snapshot::FactKey::Stage(gateway.clone()));
    }
    if let Ok(key) = decode::<api_snapshot::GatewayEntryKey>("entry key", &op.key)
        && let Some(namespace) = key.foreign_namespace(gateway)
    {
        facts.push(api_snapshot::FactKey::Guest(
            gateway.clone(),
            namespace.clone(),
        ));
    }
    let mut facts: Vec<FactBytes> = facts.iter().map(encode).collect();
    facts.sort();
    facts.dedup();
    facts
}

#[cfg(test)]
mod tests {
    use api::{BackendKey, RouteKey, RouteKind, Timestamp};
    use api_snapshot::config::{BackendTarget, StreamBackend, StreamRuleSpec};
    use api_snapshot::{FactKey, GatewayEntryKey};

    use super::*;

    #[test]
    fn shards_with_a_tcp_route_need_the_endpoints_of_its_backends() {
        let backend = BackendKey::new("a", "db", 5432);
        let target = |target| StreamBackend { target, weight: 1 };
        let spec = StreamRuleSpec {
            name: None,
            created_at: Timestamp(0),
            attachments: vec![],
            backends: vec![
                target(BackendTarget::Backend(backend.clone())),
                target(BackendTarget::Invalid),
            ],
        };
        let key = GatewayEntryKey::Rule(RouteKey::new(RouteKind::TcpRoute, "a", "db"), 0);
        let op = Op::put(&key, &GatewayEntry::StreamRule(spec));
        let facts = references(&GatewayKey::new("a", "edge"), &op);
        assert_eq!(facts, [encode(&FactKey::Backend(backend))]);
    }
}
