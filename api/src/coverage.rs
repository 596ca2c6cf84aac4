//! Which shards of a Gateway have acknowledged a revision.

use crate::ShardId;

/// The shards of a Gateway without joining and leaving ones, in ascending order. Both lists are empty while nothing is known.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Coverage {
    /// Shards that have acknowledged the revision or a newer one.
    pub serving: Vec<ShardId>,
    /// The others.
    pub missing: Vec<ShardId>,
}

impl Coverage {
    /// Divides shards by whether they serve the revision.
    pub fn of(
        shards: impl IntoIterator<Item = ShardId>,
        serves: impl Fn(&ShardId) -> bool,
    ) -> Self {
        let mut shards = Vec::from_iter(shards);
        shards.sort_unstable();
        let (serving, missing) = shards.into_iter().partition(serves);
        Self { serving, missing }
    }

    /// Number of all shards.
    pub fn total(&self) -> usize {
        self.serving.len() + self.missing.len()
    }

    /// Adds what is known about a `later` revision. A shard that lacks only the later one still serves this one.
    #[must_use]
    pub fn updated(&self, later: &Self) -> Self {
        let all = later.serving.iter().chain(&later.missing).copied();
        Self::of(all, |shard| {
            later.serving.contains(shard) || self.serving.contains(shard)
        })
    }
}
