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
    /// The versions of each RouteFilter in the history.
    replaced: OnceCell<BTreeMap<&'a ObjectKey, Vec<&'a [u8]>>>,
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

    /// Cost: O(history) for the first filter.
    pub(super) fn meant_by(&self, missing: &MissingFilter) -> MeantFilter {
        let key = &missing.key;
        if let Some(Object::RouteFilter(newest)) = self.newest_stored(key) {
            return MeantFilter::like(Some(&newest));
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

    /// The version that the user has written last. A Rollback stores an older one after it.
    fn newest_stored(&self, key: &ObjectKey) -> Option<Object> {
        let is_filter = |key: &ObjectKey| Kind::of(key) == Some(Kind::RouteFilter);
        let replaced = self
            .replaced
            .get_or_init(|| self.committed.history().replaced(is_filter));
        let committed = committed_spec(self.committed, key);
        let specs = replaced
            .get(key)
            .into_iter()
            .flatten()
            .copied()
            .chain(committed.as_deref());
        let versions = specs.filter_map(|spec| decode_stored(key, spec));
        versions.max_by_key(|version| (version.meta().created_at, version.meta().generation))
    }
}
