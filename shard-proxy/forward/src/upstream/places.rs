//! Limits the requests that the shard itself has in flight to a backend at the same time: copies for mirrors, and calls of processors.

use std::sync::{Arc, OnceLock};

use super::BackendHandle;
use crate::tenancy::quota::{Quota, QuotaPart};

/// Copies in flight to one backend, for the whole shard. No client waits for a mirror or an observer,
/// so only this limits a slow one.
const COPIES_MAX: usize = 256;
/// Requests that wait for one processor, for the whole shard. Its CPU is outside the scheduler, so only this divides it among tenants.
const PROCESSOR_CALLS_MAX: usize = 1024;

/// The places at one backend. Most backends need none.
#[derive(Debug, Default)]
pub(super) struct Places {
    copies: OnceLock<Arc<Quota>>,
    processor_calls: OnceLock<Arc<Quota>>,
}

impl BackendHandle {
    /// Counts a copy of a request until the result is dropped. `None` if too many are in flight, for all or for their `owner`.
    pub(crate) fn copy_permit(&self, owner: &str) -> Option<QuotaPart> {
        take(&self.0.places.copies, COPIES_MAX, owner)
    }

    /// Counts a request that waits for this processor until the result is dropped. `None` if too many wait, for all or for the `tenant`.
    pub(crate) fn processor_permit(&self, tenant: &str) -> Option<QuotaPart> {
        take(&self.0.places.processor_calls, PROCESSOR_CALLS_MAX, tenant)
    }
}

fn take(places: &OnceLock<Arc<Quota>>, max: usize, owner: &str) -> Option<QuotaPart> {
    let mut permit = places.get_or_init(|| Quota::new(max)).part(owner);
    permit.grow(1).then_some(permit)
}

#[cfg(test)]
mod tests {
    use api::BackendKey;

    use super::*;
    use crate::upstream::Endpoints;

    #[test]
    fn a_namespace_leaves_places_for_copies_of_others() {
        let key = BackendKey::new("shared", "test", 80);
        let backend = BackendHandle::new(&key, Endpoints::default());
        let take = |namespace| -> Vec<_> {
            std::iter::from_fn(|| backend.copy_permit(namespace)).collect()
        };
        let first = take("a");
        let second = take("b");
        assert_eq!((first.len(), second.len()), (128, 64));
        drop(first);
        assert_eq!(take("c").len(), 96);
    }
}
