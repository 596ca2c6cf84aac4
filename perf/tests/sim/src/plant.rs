//! Faults around the product that prove the checks of pools and of sharded fronts, as the mutations do within it.

use std::sync::OnceLock;

static ACTIVE: OnceLock<Plant> = OnceLock::new();

/// A planted fault. It begins after the start, and never ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
#[value(rename_all = "verbatim")]
pub(crate) enum Plant {
    /// A class with a wrong pool has no parameters, and so gets the main pool
    FallBack,
    /// A shard of an additional pool restarts with the identity of a shard of the main pool
    CrossIdentities,
    /// A shard never forgets a key
    KeepKeys,
    /// A shard does not open the ports of a Gateway that moves to it
    SkipPorts,
    /// A shard ignores where the members of a sharded front move
    KeepLocations,
}

impl Plant {
    pub(crate) fn is_active(self) -> bool {
        ACTIVE.get() == Some(&self)
    }

    pub(crate) fn activate(self) {
        ACTIVE.get_or_init(|| self);
    }
}
