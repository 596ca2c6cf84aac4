//! The routes with each match, in the order in which a shard tries them.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use api::RouteKey;
use api_compact::SortedSet;

use super::demand::{Demand, MatchRank, Path, PathStart, Shape, hash};

/// The routes with an equal match that are compared with each other. The first one gets all requests,
/// unless tenants own some of the hosts.
const RIVALS_MAX: usize = 8;

/// Bound: 24 bytes for each [`Demand`], and one [`RankedRoute`] for most routes. `None` is only the start
/// of a search.
#[derive(Debug, Default)]
pub(super) struct DemandIndex(SortedSet<(Slot, Option<Arc<RankedRoute>>)>);

/// Equal for equal matches. `identity` decides about that; the other fields keep related slots adjacent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot {
    host_hash: u32,
    layer: u8,
    path: PathStart,
    identity: u64,
}

/// The smallest one of a slot has precedence.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct RankedRoute {
    rank: MatchRank,
    pub(super) route: RouteKey,
}

/// The routes that a shard tries before one demand, and that have all its requests.
pub(super) struct Rivals<'a> {
    pub(super) all: Vec<(Slot, &'a RouteKey)>,
    /// Whether the demand has too many equal ones before it to notice each of their changes.
    pub(super) is_far_behind: bool,
}

impl Slot {
    pub(super) fn of(demand: &Demand<'_>) -> Self {
        Self::new(demand, demand.layer, demand.shape)
    }

    fn new(demand: &Demand<'_>, layer: u8, shape: Shape<'_>) -> Self {
        Self {
            host_hash: demand.host_hash as u32,
            layer,
            path: shape.path.start(),
            identity: hash((demand.host_hash, shape)),
        }
    }
}

impl Ord for RankedRoute {
    fn cmp(&self, other: &Self) -> Ordering {
        // The names are compared as one text, in which `-` and `.` come before `/`.
        fn name(route: &RouteKey) -> impl Iterator<Item = u8> {
            route
                .namespace
                .bytes()
                .chain([b'/'])
                .chain(route.name.bytes())
        }
        self.rank
            .cmp(&other.rank)
            .then_with(|| name(&self.route).cmp(name(&other.route)))
            .then_with(|| self.route.cmp(&other.route))
    }
}

impl PartialOrd for RankedRoute {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl DemandIndex {
    /// Replaces the demands of a route, and returns the other routes whose rivals may have changed.
    ///
    /// Cost: O(demands × log entries), and O(matches below a changed one that it precedes).
    pub(super) fn replace(
        &mut self,
        route: &RouteKey,
        old: &[Demand<'_>],
        new: &[Demand<'_>],
    ) -> BTreeSet<RouteKey> {
        let key = |demand: &Demand<'_>| (Slot::of(demand), demand.rank);
        let old_keys: BTreeSet<_> = old.iter().map(key).collect();
        let new_keys: BTreeSet<_> = new.iter().map(key).collect();
        let (mut affected, mut shared) = (BTreeSet::new(), None::<Arc<RankedRoute>>);
        for (demands, unchanged, is_added) in [(old, &new_keys, false), (new, &old_keys, true)] {
            for demand in demands {
                let (slot, rank) = key(demand);
                if unchanged.contains(&(slot, rank)) {
                    continue;
                }
                let ranked = shared
                    .take()
                    .filter(|last| last.rank == rank)
                    .unwrap_or_else(|| {
                        let route = route.clone();
                        Arc::new(RankedRoute { rank, route })
                    });
                let is_among_rivals = self
                    .routes_of(slot)
                    .nth(RIVALS_MAX - 1)
                    .is_none_or(|last| *ranked <= *last);
                let entry = (slot, Some(Arc::clone(&ranked)));
                shared = Some(ranked);
                if is_added {
                    self.0.insert(entry);
                } else {
                    self.0.remove(&entry);
                }
                if is_among_rivals {
                    self.add_followers(demand, &mut affected);
                }
            }
        }
        affected.remove(route);
        affected
    }

    pub(super) fn rivals(&self, route: &RouteKey, demand: &Demand<'_>) -> Rivals<'_> {
        let own = Slot::of(demand);
        let equal = self
            .routes_of(own)
            .take(RIVALS_MAX)
            .take_while(|other| other.route != *route);
        let mut all: Vec<_> = equal.map(|other| (own, &other.route)).collect();
        let is_far_behind = all.len() == RIVALS_MAX;
        let higher = self.layers(demand).filter(|layer| *layer > demand.layer);
        let wider = higher.flat_map(|layer| {
            demand
                .shape
                .wider()
                .map(move |shape| Slot::new(demand, layer, shape))
        });
        let expression = matches!(demand.shape.path, Path::Prefix(_))
            .then(|| Slot::new(demand, demand.layer, Shape::plain(Path::All)));
        for slot in wider.chain(expression) {
            let others = self
                .routes_of(slot)
                .take(RIVALS_MAX)
                .filter(|other| other.route != *route);
            all.extend(others.map(|other| (slot, &other.route)));
        }
        Rivals { all, is_far_behind }
    }

    /// The routes with a demand whose [`Demand::host_hash`] ends with these bits.
    pub(super) fn routes_of_host(&self, host_hash: u32) -> impl Iterator<Item = &RouteKey> {
        let first = Slot {
            host_hash,
            ..Slot::default()
        };
        self.entries_from(first)
            .map_while(move |(slot, ranked)| (slot.host_hash == host_hash).then_some(&ranked.route))
    }

    /// Adds the routes among whose [`DemandIndex::rivals`] a demand can be.
    fn add_followers(&self, demand: &Demand<'_>, routes: &mut BTreeSet<RouteKey>) {
        let Shape { path, conditions } = demand.shape;
        for layer in self
            .layers(demand)
            .take_while(|layer| *layer <= demand.layer)
        {
            let slot = Slot::new(demand, layer, demand.shape);
            if conditions.is_some() || layer == demand.layer && path != Path::All {
                // One more than the rivals, because it has just become far behind.
                let equal = self.routes_of(slot).take(RIVALS_MAX + 1);
                routes.extend(equal.map(|ranked| ranked.route.clone()));
                continue;
            }
            let starts = path.starts_below();
            let first = Slot {
                path: *starts.start(),
                identity: 0,
                ..slot
            };
            let below = self.entries_from(first).take_while(|(other, _)| {
                (other.host_hash, other.layer) == (slot.host_hash, layer)
                    && starts.contains(&other.path)
            });
            routes.extend(below.map(|(_, ranked)| ranked.route.clone()));
        }
    }

    /// The layers with demands at the host of a demand, ascending. Nearly always one.
    fn layers(&self, demand: &Demand<'_>) -> impl Iterator<Item = u8> {
        let host_hash = demand.host_hash as u32;
        let first_from = move |layer: u8| {
            let (slot, _) = self
                .entries_from(Slot {
                    host_hash,
                    layer,
                    ..Slot::default()
                })
                .next()?;
            (slot.host_hash == host_hash).then_some(slot.layer)
        };
        std::iter::successors(first_from(0), move |layer| {
            first_from(layer.checked_add(1)?)
        })
    }

    fn routes_of(&self, slot: Slot) -> impl Iterator<Item = &RankedRoute> {
        self.entries_from(slot)
            .map_while(move |(other, ranked)| (other == slot).then_some(ranked))
    }

    fn entries_from(&self, slot: Slot) -> impl Iterator<Item = (Slot, &RankedRoute)> {
        let later = self.0.range((slot, None)..);
        later.filter_map(|(slot, ranked)| Some((*slot, ranked.as_deref()?)))
    }
}
