//! Faults that `perf/tests/sim` injects into the code, to prove that its checks detect them. Optimised builds contain none.

use std::sync::OnceLock;

static ACTIVE: OnceLock<Mutation> = OnceLock::new();

/// An injected fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mutation {
    /// A new leader does not wait for its watches.
    SkipCatchUp,
    /// A leader writes without a lease.
    IgnoreLease,
    /// A new leader deletes the Services that it has not published yet.
    DeleteUnknownServices,
    /// A retired target port is given to another Gateway at once.
    ReusePorts,
    /// A replica ignores the snapshot from which it starts.
    SkipRestore,
    /// A Rollback also restores ReferenceGrants.
    RollBackGrants,
    /// Facts without references stay.
    KeepUnusedFacts,
    /// After a restart, an invalid object lacks its last valid version.
    ForgetLastValid,
    /// The leader does not notice that a shard has revisions from a lost history.
    IgnoreLostHistory,
    /// A replica votes although its folder is an old copy.
    TrustOldCopy,
    /// All shards activate a staged revision.
    IgnoreStage,
    /// The members of a batch do not wait for each other.
    IgnoreBatch,
    /// A new leader forgets which objects are pinned.
    ForgetPins,
}

impl Mutation {
    /// All faults.
    pub const ALL: [Self; 13] = [
        Self::SkipCatchUp,
        Self::IgnoreLease,
        Self::DeleteUnknownServices,
        Self::ReusePorts,
        Self::SkipRestore,
        Self::RollBackGrants,
        Self::KeepUnusedFacts,
        Self::ForgetLastValid,
        Self::IgnoreLostHistory,
        Self::TrustOldCopy,
        Self::IgnoreStage,
        Self::IgnoreBatch,
        Self::ForgetPins,
    ];

    /// Whether this process has the fault.
    #[inline]
    pub fn is_active(self) -> bool {
        cfg!(debug_assertions) && ACTIVE.get() == Some(&self)
    }

    /// Injects the fault for the rest of the process, unless it has one already.
    pub fn activate(self) {
        ACTIVE.get_or_init(|| self);
    }
}
