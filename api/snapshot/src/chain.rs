//! The chain of one Gateway: its active entries, and the deltas that wait for activation.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, Revision};

use crate::{CommittedDelta, EntrySet, GatewayDelta, Level, Op, Origin, SetHash, diff};

/// Maximum number of deltas that wait for activation. One more merges all of them. This does not affect shards that
/// prepared each delta; a shard that connects later receives less.
pub const PENDING_MAX: usize = 64;

/// The chain of one Gateway: its active entries, and the deltas that wait for activation.
#[derive(Debug, Clone, Default)]
pub struct GatewayChain {
    active: Revision,
    entries: EntrySet,
    pending: Vec<CommittedDelta>,
    /// Position of the newest pending operation for a key: its revision, and its index in that delta.
    newest: BTreeMap<Vec<u8>, (Revision, usize)>,
    /// Whether `newest` omits the first pending delta, because its sorted operations are an index themselves. In a cold start, these
    /// deltas contain all keys.
    is_first_omitted: bool,
}

/// Ignores `newest` and `is_first_omitted`: equal chains can index their deltas differently.
impl PartialEq for GatewayChain {
    fn eq(&self, other: &Self) -> bool {
        (self.active, &self.entries, &self.pending)
            == (other.active, &other.entries, &other.pending)
    }
}

impl Eq for GatewayChain {}

impl GatewayChain {
    /// A chain from its stored parts.
    pub(crate) fn restore(
        active: Revision,
        entries: EntrySet,
        pending: Vec<CommittedDelta>,
    ) -> Self {
        let mut chain = Self {
            active,
            entries,
            pending,
            ..Self::default()
        };
        chain.index();
        chain
    }

    /// Active revision; 0 before the first activation.
    pub fn active(&self) -> Revision {
        self.active
    }

    /// Newest committed revision.
    pub fn tip(&self) -> Revision {
        self.pending.last().map_or(self.active, |p| p.revision)
    }

    /// Whether the newest committed revision removes the Gateway.
    pub fn removed_at_tip(&self) -> bool {
        self.pending.last().is_some_and(|p| p.delta.removed)
    }

    /// Active entries.
    pub fn entries(&self) -> &EntrySet {
        &self.entries
    }

    /// Deltas after the active revision, oldest first; at most [`PENDING_MAX`].
    pub fn pending(&self) -> &[CommittedDelta] {
        &self.pending
    }

    /// Hash of the entries at the newest committed revision.
    pub fn tip_hash(&self) -> SetHash {
        self.pending
            .last()
            .map_or(self.entries.hash(), |p| p.delta.hash)
    }

    /// Value of a key at the newest committed revision. Cost: three lookups.
    pub fn tip_value(&self, key: &[u8]) -> Option<&[u8]> {
        if let Some((revision, at)) = self.newest.get(key) {
            let delta = self
                .pending
                .binary_search_by_key(revision, |pending| pending.revision)
                .ok()?;
            return self.pending[delta].delta.ops.get(*at)?.value.as_deref();
        }
        if self.pending.iter().any(|pending| pending.delta.removed) {
            return None;
        }
        if let Some(first) = self.pending.first().filter(|_| self.is_first_omitted)
            && let Ok(at) = first.delta.ops.binary_search_by_key(&key, |op| &op.key)
        {
            return first.delta.ops[at].value.as_deref();
        }
        self.entries.value(key)
    }

    /// All entries at the newest committed revision. Cost: O(entries).
    pub fn tip_entries(&self) -> EntrySet {
        let mut entries = self.entries.clone();
        for pending in &self.pending {
            apply(&mut entries, &pending.delta);
        }
        entries
    }

    /// The hash that a delta with `ops` on top of the newest committed revision must name.
    pub fn tip_hash_after(&self, ops: &[Op]) -> SetHash {
        let mut hash = self.tip_hash();
        for op in ops {
            if let Some(old) = self.tip_value(&op.key) {
                hash.remove(&op.key, old);
            }
            if let Some(value) = &op.value {
                hash.insert(&op.key, value);
            }
        }
        hash
    }

    /// The level that the active and the pending revisions need. Cost: O(entries).
    pub fn level(&self) -> Level {
        let active = self
            .entries()
            .iter()
            .map(|(key, value)| Level::of_entry(key, value));
        let pending = self.pending().iter().map(|of| Level::of_ops(&of.delta.ops));
        active.chain(pending).max().unwrap_or_default()
    }

    /// Whether a delta on top of the newest committed revision leads to its hash. Cost: O(operations in the delta).
    pub(crate) fn accepts(&self, delta: &GatewayDelta) -> bool {
        if delta.removed {
            return delta.ops.is_empty() && delta.hash == SetHash::default();
        }
        let mut keys = BTreeSet::new();
        delta.ops.iter().all(|op| keys.insert(&op.key))
            && self.tip_hash_after(&delta.ops) == delta.hash
    }

    /// Appends a delta that the chain [accepts](GatewayChain::accepts). Cost: O(operations in the delta), and O(entries) once
    /// in [`PENDING_MAX`] calls.
    pub(crate) fn push(&mut self, revision: Revision, delta: &GatewayDelta, origin: &Origin) {
        if delta.removed {
            self.newest.clear();
        }
        if self.pending.is_empty() && delta.ops.is_sorted_by(|one, next| one.key < next.key) {
            self.is_first_omitted = true;
            self.pending.reserve_exact(1);
        } else {
            for (at, op) in delta.ops.iter().enumerate() {
                self.newest.insert(op.key.clone(), (revision, at));
            }
        }
        self.pending.push(CommittedDelta {
            revision,
            delta: delta.clone(),
            seen_at_us: origin.seen_at_us,
            traceparent: origin.traceparent.clone(),
        });
        if self.pending.len() > PENDING_MAX {
            self.squash();
        }
    }

    /// Whether activating `revision` would change the chain.
    pub(crate) fn is_behind(&self, revision: Revision) -> bool {
        self.pending.first().is_some_and(|p| p.revision <= revision)
    }

    /// Activates all deltas up to `revision`. Returns whether this removed the Gateway, and the trace of the newest
    /// activated delta.
    pub(crate) fn advance(&mut self, key: &GatewayKey, revision: Revision) -> (bool, String) {
        let count = self
            .pending
            .iter()
            .take_while(|p| p.revision <= revision)
            .count();
        let (mut removed, mut traceparent) = (false, String::new());
        for pending in self.pending.drain(..count) {
            self.is_first_omitted = false;
            removed = pending.delta.removed;
            apply(&mut self.entries, &pending.delta);
            assert_eq!(
                self.entries.hash(),
                pending.delta.hash,
                "gateway {key} diverged"
            );
            self.active = pending.revision;
            traceparent = pending.traceparent;
        }
        // Most Gateways do not change again for long.
        self.pending.shrink_to_fit();
        let active = self.active;
        self.newest.retain(|_, (revision, _)| *revision > active);
        if self.newest.is_empty() {
            // An empty tree keeps its last node.
            self.newest = BTreeMap::new();
        }
        (removed && self.pending.is_empty(), traceparent)
    }

    /// Merges all pending deltas into one on top of the active entries. Every replica does this at the same Raft entry.
    fn squash(&mut self) {
        let Some(last) = self.pending.last() else {
            return;
        };
        let (revision, hash, removed) = (last.revision, last.delta.hash, last.delta.removed);
        let (gateway, traceparent) = (last.delta.gateway.clone(), last.traceparent.clone());
        let seen = self.pending.iter().map(|pending| pending.seen_at_us).min();
        let ops = if removed {
            Vec::new()
        } else {
            diff(&self.entries, &self.tip_entries())
        };
        self.pending = vec![CommittedDelta {
            revision,
            delta: GatewayDelta {
                gateway,
                base: Some(self.active),
                ops,
                hash,
                removed,
            },
            seen_at_us: seen.unwrap_or_default(),
            traceparent,
        }];
        self.index();
    }

    fn index(&mut self) {
        self.is_first_omitted = false;
        self.newest.clear();
        for pending in &self.pending {
            if pending.delta.removed {
                self.newest.clear();
            }
            for (at, op) in pending.delta.ops.iter().enumerate() {
                self.newest.insert(op.key.clone(), (pending.revision, at));
            }
        }
    }
}

fn apply(entries: &mut EntrySet, delta: &GatewayDelta) {
    if delta.removed {
        *entries = EntrySet::default();
    }
    entries.apply_all(&delta.ops);
}
