//! Measures how the shards of tenants overlap.

use std::collections::BTreeMap;
use std::ops::AddAssign;

use api::{ShardId, TenantId};

use super::{Assignment, Assignments};

/// The other tenants that a failure of all shards of a tenant affects.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct BlastRadius {
    /// Those that lose all their shards.
    pub all_shards: usize,
    /// Those that lose some, but not all.
    pub some_shards: usize,
}

impl AddAssign for BlastRadius {
    fn add_assign(&mut self, other: Self) {
        self.all_shards += other.all_shards;
        self.some_shards += other.some_shards;
    }
}

/// The blast radius of each tenant, summed over its pools.
pub fn sum_blast_radii<'p>(
    pools: impl Iterator<Item = &'p Assignments>,
) -> BTreeMap<&'p TenantId, BlastRadius> {
    let mut sums: BTreeMap<&TenantId, BlastRadius> = BTreeMap::new();
    for (tenant, radius) in pools.flat_map(Assignments::blast_radii) {
        *sums.entry(tenant).or_default() += radius;
    }
    sums
}

impl Assignments {
    /// The blast radius of each tenant that has a Gateway. Cost: O(tenants + combinations of shards²).
    pub fn blast_radii(&self) -> BTreeMap<&TenantId, BlastRadius> {
        let mut known = BTreeMap::new();
        let radii = self.tenants.iter().filter_map(|(tenant, assignment)| {
            let radius = known.entry(Combination::of(assignment)?);
            Some((tenant, *radius.or_insert_with(|| self.blast_radius(tenant))))
        });
        radii.collect()
    }

    /// The blast radius of one tenant. Cost: O(combinations of shards).
    pub fn blast_radius(&self, tenant: &TenantId) -> BlastRadius {
        let mut radius = BlastRadius::default();
        let assignment = self.tenants.get(tenant);
        let Some(assignment) = assignment.filter(|assignment| assignment.gateways > 0) else {
            return radius;
        };
        let failed = self.serving(assignment);
        for (other, tenants) in &self.combinations.0 {
            let common = other
                .has_common
                .then(|| self.common())
                .into_iter()
                .flatten();
            let shards = other.own.iter().copied().chain(common);
            let mut are_lost = shards.map(|shard| failed.binary_search(&shard).is_ok());
            if !are_lost.clone().any(|is_lost| is_lost) {
                continue;
            }
            if are_lost.all(|is_lost| is_lost) {
                radius.all_shards += tenants;
            } else {
                radius.some_shards += tenants;
            }
        }
        // The tenant itself is among those that lose all shards.
        radius.all_shards = radius.all_shards.saturating_sub(1);
        radius
    }
}

/// Number of tenants with each combination of shards. None is 0.
#[derive(Debug, Clone, Default)]
pub(super) struct Combinations(BTreeMap<Combination, usize>);

impl Combinations {
    pub(super) fn insert(&mut self, assignment: &Assignment) {
        if let Some(combination) = Combination::of(assignment) {
            *self.0.entry(combination).or_default() += 1;
        }
    }

    pub(super) fn remove(&mut self, assignment: &Assignment) {
        if let Some(combination) = Combination::of(assignment)
            && let Some(count @ 2..) = self.0.remove(&combination)
        {
            self.0.insert(combination, count - 1);
        }
    }
}

/// The shards that serve a tenant, in a form that stays valid when the common shards change.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Combination {
    own: Vec<ShardId>,
    has_common: bool,
}

impl Combination {
    /// `None` for a tenant without a Gateway.
    fn of(assignment: &Assignment) -> Option<Self> {
        let own = assignment
            .uses_own_shards()
            .then(|| assignment.shards.clone());
        (assignment.gateways > 0).then(|| Self {
            own: own.unwrap_or_default(),
            has_common: assignment.gateways_on_all_shards > 0,
        })
    }
}
