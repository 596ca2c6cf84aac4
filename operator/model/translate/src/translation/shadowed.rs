//! TCPRoutes and UDPRoutes that get no traffic, because their listener has an older route.
//!
//! Such a route is accepted, and takes over when the older one is deleted. Its status mentions this.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerKey, RouteKey, RouteKind, Timestamp};

use super::{TranslatedRoute, Translation, Update};

/// The routes of each TCP and UDP listener, in the order of their precedence.
#[derive(Debug, Default)]
pub(super) struct PortRoutes(BTreeMap<(GatewayKey, ListenerKey), BTreeSet<Rank>>);

/// The age decides, then the text `namespace/name`, as in a shard.
type Rank = (Timestamp, String, RouteKey);

fn rank(key: &RouteKey, route: &TranslatedRoute) -> Option<Rank> {
    matches!(key.kind, RouteKind::TcpRoute | RouteKind::UdpRoute).then(|| {
        let name = format!("{}/{}", key.namespace, key.name);
        (route.created_at, name, key.clone())
    })
}

impl PortRoutes {
    pub(super) fn replace(
        &mut self,
        key: &RouteKey,
        old: &TranslatedRoute,
        new: &TranslatedRoute,
        update: &mut Update,
    ) {
        if (old.created_at, &old.attached) != (new.created_at, &new.attached) {
            self.remove(key, old, update);
            self.insert(key, new, update);
        }
    }

    fn insert(&mut self, key: &RouteKey, route: &TranslatedRoute, update: &mut Update) {
        let Some(rank) = rank(key, route) else { return };
        for listener in &route.attached {
            let routes = self.0.entry(listener.clone()).or_default();
            if let Some((_, _, first)) = routes.first() {
                update.statuses.extend([first.object(), key.object()]);
            }
            routes.insert(rank.clone());
        }
    }

    pub(super) fn remove(&mut self, key: &RouteKey, route: &TranslatedRoute, update: &mut Update) {
        let Some(rank) = rank(key, route) else { return };
        for listener in &route.attached {
            let routes = self.0.entry(listener.clone()).or_default();
            routes.remove(&rank);
            if let Some((_, _, first)) = routes.first() {
                update.statuses.extend([first.object(), key.object()]);
            } else {
                self.0.remove(listener);
            }
        }
    }
}

impl Translation {
    /// A listener of the Gateway on which an older route gets all traffic instead of this one.
    pub fn shadowed_on(&self, route: &RouteKey, gateway: &GatewayKey) -> Option<&ListenerKey> {
        let attached = self.routes.get(route)?.attached.iter();
        let (_, listener) = attached
            .filter(|(other, _)| other == gateway)
            .find(|listener| {
                let first = self.port_routes.0.get(listener).and_then(BTreeSet::first);
                first.is_some_and(|(_, _, first)| first != route)
            })?;
        Some(listener)
    }
}
