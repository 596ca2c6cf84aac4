//! The revision that contains the newest version of each route, and how many shards serve it. [pure]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use api::{Coverage, GatewayKey, Revision, RouteKey, ShardId};
use api_compact::{RecentValues, SortedMap, SortedSet};
use operator_distribute::progress::{GatewayProgress, RolloutProgress};
use operator_distribute::{Confirmations, RolloutReport};

/// How a revision is served.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Served {
    pub(crate) shards: Coverage,
    /// Time from the change to the last acknowledgement. `None` if the rollout did not wait for all shards.
    pub(crate) took: Option<Duration>,
}

impl From<&GatewayProgress> for Served {
    fn from(progress: &GatewayProgress) -> Self {
        Self {
            shards: progress.shards.clone(),
            took: Some(progress.took),
        }
    }
}

/// The revision of a Gateway that contains the newest version of a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Carried {
    pub(crate) revision: Revision,
    /// `None` until the revision is propagated. Later revisions do not change it, but shards that connect later do.
    pub(crate) served: Option<Arc<Served>>,
    /// It was committed before this replica led, so the written status is still correct.
    pub(crate) is_inherited: bool,
}

/// The shards of a table that do not report; see [`Confirmations`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Contact {
    pub(crate) unreachable: Vec<ShardId>,
    pub(crate) is_cut_off: bool,
}

/// What waits for revisions to propagate.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Waiting {
    /// The status of a route.
    Route(RouteKey, GatewayKey),
    /// The change log's line of a revision.
    Line(Revision),
}

/// The effects of a report.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Update {
    /// Routes whose status changes.
    pub(crate) routes: BTreeSet<RouteKey>,
    /// Revisions that all their Gateways have propagated.
    pub(crate) propagated: Vec<Revision>,
}

/// Progress of all Gateways and of the routes attached to them.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    rollout: RolloutProgress<Waiting>,
    routes: SortedMap<(RouteKey, GatewayKey), Carried>,
    routes_of: SortedMap<GatewayKey, SortedSet<RouteKey>>,
    /// Only for the tables with such shards.
    contacts: BTreeMap<GatewayKey, Contact>,
}

impl Progress {
    /// Discards everything except the lines of the change log, because another replica led.
    pub(crate) fn reset(&mut self) {
        self.rollout.reset();
        for (route, gateway) in std::mem::take(&mut self.routes).into_keys() {
            self.rollout.cancel(&Waiting::Route(route, gateway));
        }
        self.routes_of.clear();
        self.contacts.clear();
    }

    /// Takes the shards of a table that do not report. Returns whether they have changed.
    pub(crate) fn set_contact(&mut self, table: &GatewayKey, shards: &Confirmations) -> bool {
        let contact = Contact {
            unreachable: shards.unreachable.clone(),
            is_cut_off: shards.is_cut_off,
        };
        let has_changed = self.contacts.remove(table).unwrap_or_default() != contact;
        if contact != Contact::default() {
            self.contacts.insert(table.clone(), contact);
        }
        has_changed
    }

    /// The shards of a table that do not report. A part has other shards than its Gateway.
    pub(crate) fn contact(&self, table: &GatewayKey) -> Contact {
        self.contacts.get(table).cloned().unwrap_or_default()
    }

    /// Takes the committed state of a Gateway; see [`RolloutProgress::restore`].
    pub(crate) fn restore(&mut self, gateway: &GatewayKey, tip: Revision, active: Revision) {
        self.rollout.restore(gateway, tip, active);
    }

    /// A route was attached to a Gateway before this replica led. Its newest version is in the Gateway's newest revision or an
    /// older one.
    pub(crate) fn carried(&mut self, route: &RouteKey, gateway: &GatewayKey) {
        let committed = self.rollout.gateway(gateway).map(|of| of.committed);
        let committed = committed.unwrap_or_default();
        if committed != Revision(0) && self.route(route, gateway).is_none() {
            self.carry(route, gateway, committed, true);
        }
    }

    fn carry(
        &mut self,
        route: &RouteKey,
        gateway: &GatewayKey,
        revision: Revision,
        is_inherited: bool,
    ) {
        let key = (route.clone(), gateway.clone());
        let carried = Carried {
            revision,
            served: None,
            is_inherited,
        };
        self.routes.insert(key, carried);
        let of = self.routes_of.entry(gateway.clone()).or_default();
        of.insert(route.clone());
        let waiting = Waiting::Route(route.clone(), gateway.clone());
        self.rollout.wait(waiting, [(gateway.clone(), revision)]);
    }

    /// A revision of a Gateway was committed that contains new versions of these routes.
    pub(crate) fn committed(
        &mut self,
        gateway: &GatewayKey,
        revision: Revision,
        routes: impl IntoIterator<Item = RouteKey>,
    ) {
        self.rollout.committed(gateway, revision);
        for route in routes {
            self.carry(&route, gateway, revision, false);
        }
    }

    /// Lets the change log's line of a revision wait for its Gateways.
    pub(crate) fn wait_for_line(
        &mut self,
        revision: Revision,
        gateways: impl IntoIterator<Item = GatewayKey>,
    ) {
        let gateways = gateways.into_iter().map(|gateway| (gateway, revision));
        self.rollout.wait(Waiting::Line(revision), gateways);
    }

    /// The line of a revision was dropped.
    pub(crate) fn line_dropped(&mut self, revision: Revision) {
        self.rollout.cancel(&Waiting::Line(revision));
    }

    /// Takes a report of the rollout.
    pub(crate) fn report(&mut self, report: &RolloutReport) -> Update {
        let mut update = Update::default();
        let result = self.rollout.report(report);
        for waiting in result.due {
            match waiting {
                Waiting::Route(route, _) => {
                    update.routes.insert(route);
                }
                Waiting::Line(revision) => update.propagated.push(revision),
            }
        }
        match report {
            RolloutReport::Propagated {
                gateway,
                revision,
                shards,
                took,
            } => {
                if result.has_better_coverage {
                    let all = self.routes_of.get(gateway);
                    let is_partial = |route: &&RouteKey| {
                        self.route(route, gateway)
                            .and_then(|carried| carried.served)
                            .is_none_or(|served| !served.shards.missing.is_empty())
                    };
                    update
                        .routes
                        .extend(all.into_iter().flatten().filter(is_partial).cloned());
                }
                let served = Served {
                    shards: shards.clone(),
                    took: shards.missing.is_empty().then_some(*took),
                };
                self.served(gateway, *revision, &served, &update.routes);
            }
            RolloutReport::Waiting { gateway, .. } => {
                let waiting = self.rollout.waiting(gateway);
                let routes = waiting.filter_map(|waiting| match waiting {
                    Waiting::Route(route, _) => Some(route.clone()),
                    Waiting::Line(_) => None,
                });
                update.routes.extend(routes);
            }
            _ => {}
        }
        update
    }

    fn served(
        &mut self,
        gateway: &GatewayKey,
        revision: Revision,
        served: &Served,
        routes: &BTreeSet<RouteKey>,
    ) {
        let (shared, mut recent) = (Arc::new(served.clone()), RecentValues::default());
        for route in routes {
            let carried = self.routes.get_mut(&(route.clone(), gateway.clone()));
            if let Some(carried) = carried.filter(|carried| carried.revision <= revision) {
                let known = carried.served.get_or_insert_with(|| Arc::clone(&shared));
                let shards = known.shards.updated(&served.shards);
                if shards != known.shards {
                    let took = known.took;
                    *known = recent.share(Served { shards, took }, |served| served.took);
                }
            }
        }
    }

    /// Removes a Gateway that no longer exists.
    pub(crate) fn removed(&mut self, gateway: &GatewayKey) {
        self.rollout.removed(gateway);
        for route in self.routes_of.remove(gateway).unwrap_or_default() {
            self.remove(route, gateway.clone());
        }
    }

    /// Removes a route that no longer exists.
    pub(crate) fn route_removed(&mut self, route: &RouteKey) {
        let first = (route.clone(), GatewayKey::new("", ""));
        let of = self.routes.range(first..).map(|((of, g), _)| (of, g));
        let gateways: Vec<GatewayKey> = of
            .take_while(|(of, _)| *of == route)
            .map(|(_, gateway)| gateway.clone())
            .collect();
        for gateway in gateways {
            if let Some(of) = self.routes_of.get_mut(&gateway) {
                of.remove(route);
            }
            self.remove(route.clone(), gateway);
        }
    }

    fn remove(&mut self, route: RouteKey, gateway: GatewayKey) {
        self.rollout
            .cancel(&Waiting::Route(route.clone(), gateway.clone()));
        self.routes.remove(&(route, gateway));
    }

    /// Progress of a Gateway; `None` before its first commit.
    pub(crate) fn gateway(&self, gateway: &GatewayKey) -> Option<&GatewayProgress> {
        self.rollout.gateway(gateway)
    }

    /// Number of routes and lines of the change log that wait for a rollout.
    pub(crate) fn waiting_items(&self) -> usize {
        self.rollout.waiting_items()
    }

    /// Progress of all Gateways.
    pub(crate) fn gateways(&self) -> impl Iterator<Item = (&GatewayKey, &GatewayProgress)> {
        self.rollout.gateways()
    }

    /// The revision that contains the route's newest version.
    pub(crate) fn route(&self, route: &RouteKey, gateway: &GatewayKey) -> Option<Carried> {
        self.routes.get(&(route.clone(), gateway.clone())).cloned()
    }
}

/// Why the newest revision of a Gateway is not active: too few shards have prepared it.
pub(crate) fn waiting_reason(progress: &GatewayProgress) -> Option<String> {
    let (prepared, total) = progress.waiting?;
    let revision = progress.committed;
    Some(format!(
        "revision {revision} waits: only {prepared} of {total} shards have prepared it"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Acknowledged by so many of two shards, after so many milliseconds.
    fn served(serving: u32, ms: u64) -> Served {
        Served {
            shards: Coverage::of((0..2).map(ShardId), |shard| shard.0 < serving),
            took: (serving == 2).then_some(Duration::from_millis(ms)),
        }
    }

    fn propagated(
        progress: &mut Progress,
        gateway: &GatewayKey,
        revision: u64,
        served: Served,
    ) -> BTreeSet<RouteKey> {
        let report = RolloutReport::Propagated {
            gateway: gateway.clone(),
            revision: Revision(revision),
            shards: served.shards,
            took: served.took.unwrap_or_default(),
        };
        progress.report(&report).routes
    }

    #[test]
    fn a_route_waits_for_its_own_revision_only() {
        let mut progress = Progress::default();
        let gateway = GatewayKey::new("team-a", "web");
        let (first, second) = (
            RouteKey::http("team-a", "one"),
            RouteKey::http("team-a", "two"),
        );
        progress.committed(&gateway, Revision(4), [first.clone()]);
        progress.committed(&gateway, Revision(6), [second.clone()]);
        let done = propagated(&mut progress, &gateway, 4, served(2, 3));
        assert_eq!(done, [first].into());
        let carried = progress.route(&second, &gateway);
        assert_eq!(carried.map(|carried| carried.revision), Some(Revision(6)));
        let done = propagated(&mut progress, &gateway, 6, served(1, 0));
        assert_eq!(done, [second].into());
    }

    #[test]
    fn a_route_from_before_this_replica_led_is_inherited_until_it_changes() {
        let mut progress = Progress::default();
        let gateway = GatewayKey::new("a", "web");
        let route = RouteKey::http("a", "shop");
        progress.restore(&gateway, Revision(7), Revision(7));
        progress.carried(&route, &gateway);
        let carried = progress.route(&route, &gateway);
        assert!(carried.is_some_and(|carried| carried.is_inherited));
        // The rollout reports the active revision again when the shards have connected.
        let done = propagated(&mut progress, &gateway, 7, served(2, 0));
        assert_eq!(done, [route.clone()].into());
        progress.committed(&gateway, Revision(10), [route.clone()]);
        progress.carried(&route, &gateway);
        let carried = progress.route(&route, &gateway);
        assert!(carried.is_some_and(|carried| !carried.is_inherited));
        progress.route_removed(&route);
        assert_eq!(progress.route(&route, &gateway), None);
        assert!(propagated(&mut progress, &gateway, 10, served(2, 0)).is_empty());
    }

    #[test]
    fn shards_that_connect_later_change_the_status_and_later_revisions_do_not() {
        let mut progress = Progress::default();
        let gateway = GatewayKey::new("team-a", "web");
        let route = RouteKey::http("team-a", "one");
        let of = |progress: &Progress| {
            progress
                .route(&route, &gateway)
                .and_then(|c| c.served)
                .map(Arc::unwrap_or_clone)
        };
        progress.committed(&gateway, Revision(4), [route.clone()]);
        let done = propagated(&mut progress, &gateway, 4, served(1, 3));
        assert_eq!(done, [route.clone()].into());
        assert_eq!(of(&progress), Some(served(1, 3)));
        let done = propagated(&mut progress, &gateway, 4, served(2, 900));
        assert_eq!(done, [route.clone()].into());
        assert_eq!(
            of(&progress),
            Some(Served {
                took: None,
                ..served(2, 0)
            })
        );
        progress.committed(&gateway, Revision(7), []);
        let done = propagated(&mut progress, &gateway, 7, served(2, 5));
        assert!(done.is_empty());
        assert_eq!(
            of(&progress),
            Some(Served {
                took: None,
                ..served(2, 0)
            })
        );
    }

    #[test]
    fn a_line_of_the_change_log_waits_for_all_gateways_even_if_another_replica_leads_meanwhile() {
        let mut progress = Progress::default();
        let (one, two) = (GatewayKey::new("a", "web"), GatewayKey::new("b", "web"));
        for gateway in [&one, &two] {
            progress.committed(gateway, Revision(4), []);
        }
        progress.wait_for_line(Revision(4), [one.clone(), two.clone()]);
        propagated(&mut progress, &one, 4, served(2, 1));
        progress.reset();
        let report = RolloutReport::Propagated {
            gateway: two,
            revision: Revision(5),
            shards: served(2, 0).shards,
            took: Duration::ZERO,
        };
        assert_eq!(progress.report(&report).propagated, [Revision(4)]);
    }
}
