//! The state of one Gateway: its active table, and the deltas that are prepared beside it.
//!
//! If an entry of a delta cannot be decoded, the shard refuses this delta and the following ones, until one of them writes or
//! removes that entry. All of them are then merged into one delta.

use std::collections::BTreeMap;

use api::{GatewayKey, PortKey, Revision};
use api_snapshot::facts::Binding;
use api_snapshot::{
    CommittedDelta, GatewayDelta, GatewayEntryKey, Op, SetHash, decode, encode_large,
};
use api_wire::delivery::FromShard;
use shard_proxy_table::{ApplyError, SubTable, TableBuilder};

use super::outbound;
use crate::Plane;

/// One Gateway.
pub(super) struct GatewayState<P: Plane> {
    pub(super) active: SubTable<P::Backend>,
    pub(super) serves: bool,
    /// Whether the bindings have changed since the sockets of the active table were bound.
    pub(super) has_old_sockets: bool,
    /// Deltas after the active table, oldest first.
    pub(super) prepared: Vec<PreparedDelta<P>>,
    /// Deltas after `prepared`.
    pub(super) unreadable: Option<UnreadableRevisions>,
}

/// A delta whose table is built.
pub(super) struct PreparedDelta<P: Plane> {
    pub(super) table: SubTable<P::Backend>,
    /// The table with its sockets; `None` if they could not be bound.
    pub(super) bound: Option<P::Prepared>,
    pub(super) delta: WaitingDelta,
    /// The first of the refused revisions that were merged into this delta, and why they were refused.
    pub(super) refused: Option<(Revision, UnreadableEntry)>,
}

/// A delta that goes to the disk after its activation. Its operations wait in one allocation: two small ones for each entry would lie between
/// those of the rules, and the allocator could not return their memory.
pub(super) struct WaitingDelta {
    pub(super) without_ops: CommittedDelta,
    encoded_ops: Vec<u8>,
}

impl WaitingDelta {
    pub(super) fn new(mut committed: CommittedDelta) -> Self {
        Self {
            encoded_ops: encode_large(&std::mem::take(&mut committed.delta.ops)),
            without_ops: committed,
        }
    }

    pub(super) fn into_committed(self) -> CommittedDelta {
        let mut committed = self.without_ops;
        committed.delta.ops =
            decode("operations", &self.encoded_ops).expect("`new` has encoded them");
        committed
    }
}

/// Merged deltas that cannot be decoded. Bounded by the number of entries.
pub(super) struct UnreadableRevisions {
    pub(super) first: Revision,
    pub(super) last: Revision,
    /// Whether `ops` are all entries of the Gateway.
    is_full: bool,
    ops: BTreeMap<Vec<u8>, Option<Vec<u8>>>,
    pub(super) entry: UnreadableEntry,
}

/// An entry that cannot be decoded.
#[derive(Clone)]
pub(super) struct UnreadableEntry {
    key: Vec<u8>,
    error: String,
}

impl UnreadableEntry {
    /// The first entry of a delta that cannot be decoded. Cost: O(operations).
    pub(super) fn find<P: Plane>(committed: &CommittedDelta, error: String, plane: &P) -> Self {
        let empty = SubTable::<P::Backend>::empty(committed.delta.gateway.clone());
        let is_unreadable = |op: &&Op| {
            let value = op.value.as_ref();
            let hash = value.map_or(SetHash::default(), |value| SetHash::of(&op.key, value));
            let op = std::slice::from_ref(*op);
            let backends = &mut |key: &_, kind, tls: Option<&_>| plane.backend(key, kind, tls);
            let applied = empty.apply(Revision(0), Revision(1), true, op, hash, backends);
            matches!(applied, Err(ApplyError::Unreadable(_)))
        };
        let op = committed.delta.ops.iter().find(is_unreadable);
        Self {
            key: op.map(|op| op.key.clone()).unwrap_or_default(),
            error,
        }
    }

    pub(super) fn refusal(&self, gateway: &GatewayKey, revision: Revision) -> FromShard {
        outbound::unreadable(gateway, revision, self.key.clone(), self.error.clone())
    }
}

impl UnreadableRevisions {
    /// Adds a delta that cannot be decoded. `committed` contains the operations of `previous` already.
    pub(super) fn new(
        previous: Option<&Self>,
        committed: CommittedDelta,
        entry: UnreadableEntry,
    ) -> Self {
        let ops = committed.delta.ops.into_iter();
        Self {
            first: previous.map_or(committed.revision, |previous| previous.first),
            last: committed.revision,
            is_full: committed.delta.base.is_none(),
            ops: ops.map(|op| (op.key, op.value)).collect(),
            entry,
        }
    }

    /// Adds the operations of these deltas to the next one, which then builds on `base`. The next delta's operations have
    /// precedence.
    pub(super) fn merge_into(&self, committed: &mut CommittedDelta, base: Revision) {
        let next = &mut committed.delta;
        if next.removed {
            next.base = Some(base);
            return;
        }
        next.base = (!self.is_full).then_some(base);
        let mut ops = self.ops.clone();
        ops.extend(next.ops.drain(..).map(|op| (op.key, op.value)));
        // No table has an entry whose key cannot be decoded, so its removal needs no operation.
        ops.retain(|key, value| {
            value.is_some() || decode::<GatewayEntryKey>("entry key", key).is_ok()
        });
        next.ops = ops
            .into_iter()
            .map(|(key, value)| Op { key, value })
            .collect();
    }
}

impl<P: Plane> GatewayState<P> {
    pub(super) fn new(gateway: GatewayKey) -> Self {
        Self {
            active: SubTable::empty(gateway),
            serves: false,
            has_old_sockets: false,
            prepared: Vec::new(),
            unreadable: None,
        }
    }

    /// The front of the active table, if it is at a shared address. A front is its own front.
    pub(super) fn front(&self) -> Option<&GatewayKey> {
        let sharing = self.active.spec()?.sharing.as_ref()?;
        Some(sharing.front().unwrap_or(self.active.gateway()))
    }

    pub(super) fn discard_prepared(&mut self) {
        self.prepared.clear();
        self.unreadable = None;
    }

    /// Sets the revision of the active table to 0, because it belongs to another epoch.
    pub(super) fn reset_revision(&mut self) {
        self.discard_prepared();
        let (revision, hash) = (self.active.revision(), self.active.hash());
        // Without operations, no backend is used and the hash stays the same.
        let same = self
            .active
            .apply(revision, Revision(0), false, &[], hash, &mut |_, _, _| {
                unreachable!("no entry is new")
            });
        if let Ok(same) = same {
            self.active = same;
        }
    }

    /// The newest table. The next delta builds on it.
    pub(super) fn newest(&self) -> &SubTable<P::Backend> {
        let last = self.prepared.last();
        last.map_or(&self.active, |prepared| &prepared.table)
    }

    /// Begins the table after a delta.
    pub(super) fn builder(
        &self,
        delta: &GatewayDelta,
    ) -> Result<TableBuilder<P::Backend>, ApplyError> {
        let (table, base) = (self.newest(), delta.base.unwrap_or_default());
        if delta.base.is_some() && base != table.revision() {
            return Err(ApplyError::Gap {
                base,
                have: table.revision(),
            });
        }
        table.builder(base, delta.base.is_none() || delta.removed)
    }

    /// Whether a table lacks the sockets that the bindings require.
    pub(super) fn is_unbound(&self) -> bool {
        self.has_old_sockets || self.prepared.iter().any(|of| of.bound.is_none())
    }

    /// Binds the sockets of all prepared tables again. Returns the revisions that could not be bound before.
    pub(super) fn rebind(
        &mut self,
        plane: &P,
        bindings: &BTreeMap<PortKey, Binding>,
    ) -> Vec<Revision> {
        let mut newly_bound = Vec::new();
        for prepared in &mut self.prepared {
            let was_bound = prepared.bound.take().is_some();
            // A failure is reported when the revision is activated.
            prepared.bound = plane.prepare(prepared.table.clone(), bindings).ok();
            if prepared.bound.is_some() && !was_bound {
                newly_bound.push(prepared.table.revision());
            }
        }
        newly_bound
    }
}
