//! Finds the restrictions that a backend loses because its route gets another Gateway, listener or host.
//!
//! No single request loses them: the new place has refused nothing before, and the old one serves nothing afterwards.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, GatewayKey, RouteKey};
use api_snapshot::protection::Fate;

use crate::Difference;
use crate::areas::{Areas, hosts};
use crate::loss::{Loss, losses};
use crate::request::Request;
use crate::side::Side;

/// Earlier places that are tried for one difference.
const PLACES_MAX: usize = 8;

/// The state of each Gateway before the change, with the changed areas.
pub(crate) type EarlierSides<'a> = BTreeMap<&'a GatewayKey, (Side<'a>, Areas)>;

/// A Gateway and a hostname.
type Places<'a> = BTreeSet<(&'a GatewayKey, &'a str)>;

pub(crate) fn add_losses(differences: &mut [Difference], sides: &EarlierSides<'_>) {
    let (mut by_route, mut by_backend) = (
        BTreeMap::<&RouteKey, Places<'_>>::new(),
        BTreeMap::<&BackendKey, Places<'_>>::new(),
    );
    for (gateway, (side, areas)) in sides {
        // A listener can get another port or protocol while its rules stay equal.
        for ((route, _), rule) in side.rules().filter(|((route, _), _)| {
            areas.is_everything() || areas.changed_routes().contains(route)
        }) {
            let places = || hosts(rule).map(|host| (*gateway, host.host.as_deref().unwrap_or("*")));
            by_route.entry(route).or_default().extend(places());
            for backend in rule.backends() {
                by_backend.entry(backend).or_default().extend(places());
            }
        }
    }
    for difference in differences
        .iter_mut()
        .filter(|one| one.losses.is_empty() && one.after.has_content())
    {
        let is_new =
            |backend: &&BackendKey| difference.before.backends().all(|known| known != *backend);
        let Some(backend) = difference.after.backends().find(is_new) else {
            continue;
        };
        // A renamed route is found by its backend.
        let own = difference
            .after
            .route()
            .and_then(|route| by_route.get(route));
        let places = own
            .or_else(|| by_backend.get(backend))
            .into_iter()
            .flatten()
            .take(PLACES_MAX);
        let earlier = places.flat_map(|(gateway, hostname)| {
            let (side, _) = &sides[gateway];
            let bases = Side::requests_for(std::slice::from_ref(side), hostname).into_iter();
            let requests = bases.map(
                |Request {
                     gateway,
                     port,
                     protocol,
                     hostname,
                     ..
                 }| Request {
                    gateway,
                    port,
                    protocol,
                    hostname,
                    ..difference.request.clone()
                },
            );
            requests.map(|request| side.outcome(&request))
        });
        let ways_in = earlier.filter(|outcome| {
            outcome.has_content() && outcome.backends().any(|other| other == backend)
        });
        // Other places have other certificates and policies, so only a certain loss counts.
        let certain = |all: Vec<Loss>| {
            Vec::from_iter(all.into_iter().filter(|loss| loss.fate > Fate::Changed))
        };
        let lost = ways_in
            .map(|outcome| certain(losses(&outcome, &difference.after)))
            .min_by_key(Vec::len);
        difference.losses = lost.unwrap_or_default();
    }
}
