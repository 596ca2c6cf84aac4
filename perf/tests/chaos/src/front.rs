//! The tenants of a run that are members of a sharded front. [pure]

use std::time::Duration;

use crate::edit::{Edit, Tenant};
use crate::plan::Step;

/// The time for which a user removes `sharedAddress.sharded`.
const UNSHARDED_TIME: Duration = Duration::from_secs(5);

/// Which tenants have no address of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Members {
    None,
    /// Each third tenant, from this one on. These begin in the main pool.
    EachThirdFrom(Tenant),
}

impl Members {
    pub(crate) fn of_seed(seed: u64) -> Self {
        // The last two bits choose the store and the workers.
        match seed / 4 % 3 {
            0 => Self::None,
            1 => Self::EachThirdFrom(Tenant(1)),
            _ => Self::EachThirdFrom(Tenant::QUIET),
        }
    }

    pub(crate) fn contains(self, tenant: Tenant) -> bool {
        match self {
            Self::None => false,
            Self::EachThirdFrom(first) => tenant.0 % 3 == first.0,
        }
    }

    /// The edit that creates a member as one. Other edits stay as they are.
    pub(crate) fn adapt(self, edit: Edit) -> Edit {
        match edit {
            Edit::Join(tenant) if self.contains(tenant) => Edit::JoinFront(tenant),
            _ => edit,
        }
    }

    /// Adapts a plan. A member stays in the pool of its front, so the field is removed for a moment
    /// in place of its move. The faults and the other edits do not depend on the members.
    pub(crate) fn adapt_plan(self, plan: Vec<(Duration, Step)>) -> Vec<(Duration, Step)> {
        let mut steps = Vec::new();
        for (at, step) in plan {
            match step {
                Step::Edit(Edit::Move(tenant, _)) if self.contains(tenant) => steps.extend([
                    (at, Step::Edit(Edit::Sharded(false))),
                    (at + UNSHARDED_TIME, Step::Edit(Edit::Sharded(true))),
                ]),
                Step::Edit(edit) => steps.push((at, Step::Edit(self.adapt(edit)))),
                Step::Fault { .. } => steps.push((at, step)),
            }
        }
        steps.sort_by_key(|(at, _)| *at);
        steps
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::plan;
    use crate::settings::{CI, Settings};

    fn edits(seed: u64) -> Vec<Edit> {
        let steps = Members::of_seed(seed).adapt_plan(plan(&Settings { seed, ..CI }));
        let edits = steps.into_iter().filter_map(|(_, step)| match step {
            Step::Edit(edit) => Some(edit),
            Step::Fault { .. } => None,
        });
        edits.collect()
    }

    #[test]
    fn the_seed_of_ci_changes_routes_of_members_and_of_other_tenants() {
        let members = Members::of_seed(CI.seed);
        for is_member in [true, false] {
            assert!(edits(CI.seed).iter().any(|edit| {
                matches!(edit, Edit::Version(tenant, ..) if members.contains(*tenant) == is_member)
            }));
        }
    }

    #[test]
    fn a_member_never_moves_and_each_run_ends_with_the_field() {
        let mut switches = 0;
        for seed in 0..48 {
            let mut is_sharded = true;
            for edit in edits(seed) {
                match edit {
                    Edit::Join(tenant) | Edit::Move(tenant, _) => {
                        assert!(!Members::of_seed(seed).contains(tenant));
                    }
                    Edit::Sharded(value) => (is_sharded, switches) = (value, switches + 1),
                    _ => {}
                }
            }
            assert!(is_sharded);
        }
        assert!(switches > 0);
    }
}
