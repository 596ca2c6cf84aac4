//! A bound for the counts and samples of all tenants, of which no tenant can take all. [pure]

use std::collections::HashMap;
use std::hash::Hash;

use foldhash::fast::FixedState;

/// Divides a number of slots among owners. Some are reserved for each owner, so that a few busy ones cannot take all.
#[derive(Debug)]
pub struct Slots<Owner> {
    limits: SlotLimits,
    taken: HashMap<Owner, usize, FixedState>,
    total: usize,
}

/// The bound of all slots is `total_max` plus `reserved` for each owner.
#[derive(Debug, Clone, Copy)]
pub struct SlotLimits {
    /// Each owner can always take this many.
    pub reserved: usize,
    /// No owner can take more.
    pub per_owner_max: usize,
    /// At this total, only reserved slots are left.
    pub total_max: usize,
}

impl<Owner: Hash + Eq + Clone> Slots<Owner> {
    /// All are free.
    pub const fn new(limits: SlotLimits) -> Self {
        Self {
            limits,
            taken: HashMap::with_hasher(FixedState::with_seed(0)),
            total: 0,
        }
    }

    /// Returns whether the owner has got another slot.
    pub fn take(&mut self, owner: &Owner) -> bool {
        let known = self.taken.get_mut(owner);
        let own = known.as_deref().copied().unwrap_or(0);
        let is_free = own < self.limits.reserved
            || own < self.limits.per_owner_max && self.total < self.limits.total_max;
        if is_free {
            match known {
                Some(taken) => *taken += 1,
                None => drop(self.taken.insert(owner.clone(), 1)),
            }
            self.total += 1;
        }
        is_free
    }

    /// Frees a slot that the owner has taken.
    pub fn release(&mut self, owner: &Owner) {
        let Some(own) = self.taken.get_mut(owner) else {
            return;
        };
        (*own, self.total) = (*own - 1, self.total - 1);
        if *own == 0 {
            self.taken.remove(owner);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_owners_leave_the_reserved_slots_of_the_others() {
        let mut slots = Slots::new(SlotLimits {
            reserved: 2,
            per_owner_max: 5,
            total_max: 8,
        });
        let taken = ["a", "b", "c"].map(|owner| (0..9).filter(|_| slots.take(&owner)).count());
        assert_eq!(taken, [5, 3, 2]);
        slots.release(&"c");
        assert_eq!([slots.take(&"b"), slots.take(&"c")], [false, true]);
    }
}
