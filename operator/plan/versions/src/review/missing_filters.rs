//! Tells what a missing RouteFilter stands for. Only a restriction, or an unknown filter, ends a
//! hold.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use api::{Kind, ObjectKey};
use api_snapshot::RoutingSnapshot;
use operator_index::Index;
use operator_last_good::committed::{committed_spec, decode_stored};
use operator_objects::spec::Object;
use operator_translate::{MeantFilter, MissingFilter};

use crate::holds::{Hold, Holds};

/// All that is known about the RouteFilters that the live objects lack.
pub(super) struct KnownFilters<'a> {
    committed: &'a RoutingSnapshot,
    holds: &'a Holds,
    /// The objects of the live state and of the mixture.
    live: &'a Index,
    mixture: &'a Index,
    /// The last version of each RouteFilter in the history.
    replaced: OnceCell<BTreeMap<&'a ObjectKey, &'a [u8]>>,
}

impl<'a> KnownFilters<'a> {
    pub(super) fn new(
        committed: &'a RoutingSnapshot,
        holds: &'a Holds,
        live: &'a Index,
        mixture: &'a Index,
    ) -> Self {
        Self {
            committed,
            holds,
            live,
            mixture,
            replaced: OnceCell::new(),
        }
    }

    /// Cost: O(history) for the first filter that is not committed.
    pub(super) fn meant_by(&self, missing: &MissingFilter) -> MeantFilter {
        let key = &missing.key;
        let last = committed_spec(self.committed, key).or_else(|| {
            let is_filter = |key: &ObjectKey| Kind::of(key) == Some(Kind::RouteFilter);
            let history = self.committed.history();
            let replaced = self
                .replaced
                .get_or_init(|| history.last_replaced(is_filter));
            replaced.get(key).map(|spec| (*spec).into())
        });
        if let Some(Object::RouteFilter(last)) = last.and_then(|spec| decode_stored(key, &spec)) {
            return MeantFilter::like(Some(&last));
        }
        // Only a name that has no known version can be a typo.
        if let Some(served) = missing.meant_in(self.mixture) {
            let own = Kind::RouteFilter.object(&key.namespace, &served.meta.name);
            return MeantFilter::like(self.live.route_filter(&own).or(Some(served)));
        }
        // The batch waits for the filter, and the review judges that when it arrives.
        let mut routes = missing.route.iter();
        if routes.any(|route| self.holds.has(&route.object(), &Hold::Batch)) {
            return MeantFilter::Harmless;
        }
        MeantFilter::Unknown
    }
}
