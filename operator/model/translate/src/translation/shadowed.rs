//! Routes that get no traffic, because other routes or listeners have precedence.
//!
//! Such a route is accepted, and takes over when the others are deleted. Its status mentions this.
//!
//! A match is *taken* if a shard tries a match with all its requests first:
//! - an equal one of an older route;
//! - an equal one, or a wider path without other conditions, of a route with a more specific hostname;
//! - an expression for all paths, if the match is a prefix.
//!
//! A host is *hidden* if a more specific listener on the same port gets all its requests. The matches
//! for such a host count neither as taken nor as reached.
//!
//! Other expressions and conditions are compared only with equal ones. So a shadowed route can go
//! unreported, but a reported one gets no request.

mod demand;
mod index;
mod isolation;

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ListenerKey, RouteKey, RouteKind, TenantId};
use api_snapshot::config::HostOwners;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::{Index, Parent};

use self::demand::{Demand, demands, is_complete};
use self::index::{DemandIndex, Slot};
use self::isolation::{Hider, Holder, Isolation};
use super::{Translation, Update};
use crate::hostname::intersect;

/// The demands of all routes, and their results. Only the indexes have entries for each route.
#[derive(Debug, Default)]
pub(super) struct Shadows {
    index: DemandIndex,
    isolation: Isolation,
    shadowed: BTreeMap<(GatewayKey, RouteKey), Shadow>,
    /// The routes with a rival or a hidden host, whose results can depend on the owners of hostnames.
    contested: BTreeMap<GatewayKey, BTreeSet<RouteKey>>,
    /// The routes whose rivals or listeners have changed in this update.
    pending: BTreeSet<(GatewayKey, RouteKey)>,
}

/// Why a route gets no traffic in a Gateway.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Shadow {
    /// One of its listeners on which it gets none.
    pub(super) listener: ListenerKey,
    /// One of its hosts, if all of them are hidden. Otherwise, other routes take its matches.
    pub(super) hidden: Option<Box<HiddenHost>>,
}

/// A host of a route that a more specific listener gets.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct HiddenHost {
    pub(super) host: String,
    /// The object and the name of that listener, if it belongs to the route's tenant.
    pub(super) by: Option<(Parent, String)>,
}

/// A match that gets no request on any of its listeners.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TakenMatch {
    /// The position of its rule.
    pub rule: u16,
    /// Its position in that rule.
    pub position: usize,
    /// A route that has precedence, and the position of its rule.
    pub by: (RouteKey, u16),
    /// Whether that rule has an equal match and hostname.
    pub is_equal: bool,
}

/// Whether other routes get all requests of one demand.
#[derive(Default)]
struct Verdict<'a> {
    /// One that does.
    taker: Option<(Slot, &'a RouteKey)>,
    /// Whether the owners of hostnames can change the result.
    depends_on_owners: bool,
}

impl Translation {
    /// A listener of the Gateway on which a route gets no traffic. A TCPRoute or a UDPRoute needs
    /// one such listener; any other route must have no request left in the Gateway.
    pub fn shadowed_on(&self, route: &RouteKey, gateway: &GatewayKey) -> Option<&ListenerKey> {
        Some(&self.shadow(route, gateway)?.listener)
    }

    pub(super) fn shadow(&self, route: &RouteKey, gateway: &GatewayKey) -> Option<&Shadow> {
        self.shadows.shadowed.get(&(gateway.clone(), route.clone()))
    }

    /// Whether a route is served, but is shadowed in each of its Gateways.
    pub fn is_shadowed(&self, route: &RouteKey) -> bool {
        let gateways = self
            .routes
            .get(route)
            .map_or(&[][..], |translated| &translated.attachment.gateways);
        !gateways.is_empty()
            && gateways
                .iter()
                .all(|gateway| self.shadowed_on(route, gateway).is_some())
    }

    /// The matches of a route that other routes take in all its Gateways. It names these routes, so it
    /// is only for a reader of all objects.
    pub fn taken_matches(&self, view: &Index, route: &RouteKey) -> Vec<TakenMatch> {
        let mut matches: BTreeMap<_, Option<TakenMatch>> = BTreeMap::new();
        for gateway in self
            .routes
            .get(route)
            .into_iter()
            .flat_map(|translated| &translated.attachment.gateways)
        {
            let rules = self.decoded_rules(gateway, route);
            if !is_complete(&rules) {
                return Vec::new();
            }
            for demand in demands(gateway, route.kind, &rules) {
                if self.hider(gateway, route, &demand).holder.is_some() {
                    continue;
                }
                let Some(taker) = self.verdict(view, gateway, route, &demand).taker else {
                    matches.insert(demand.position, None);
                    continue;
                };
                matches
                    .entry(demand.position)
                    .or_insert_with(|| self.taken_match(gateway, &demand, taker));
            }
        }
        matches.into_values().flatten().collect()
    }

    /// Replaces the demands of a route, and decides about it. `versions` are its old and its new rules.
    pub(super) fn index_demands(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        versions: [&[(u16, GatewayEntry)]; 2],
        update: &mut Update,
    ) {
        let [old, new] = versions.map(|rules| demands(gateway, route.kind, rules));
        self.shadows.isolation.replace_hosts(gateway, [&old, &new]);
        let affected = self.shadows.index.replace(route, &old, &new);
        let affected = affected.into_iter().map(|other| (gateway.clone(), other));
        self.shadows.pending.extend(affected);
        let examined = if is_complete(versions[1]) {
            &new[..]
        } else {
            &[]
        };
        self.examine(view, gateway, route, examined, update);
    }

    /// Replaces the listeners of the objects that this update has translated. Call it before their
    /// routes are translated, so that each of these is examined once.
    pub(super) fn index_listeners(&mut self, view: &Index, update: &Update) {
        let Shadows {
            index,
            isolation,
            pending,
            ..
        } = &mut self.shadows;
        for (key, owner) in update.former_listeners.keys() {
            let gateway = self.gateways.get(key);
            let new = gateway.map(|gateway| Holder::all_of(view, key, gateway, owner));
            for (gateway, host) in isolation.replace_listeners(key, owner, new.unwrap_or_default())
            {
                let routes = index.routes_of_host(host);
                pending.extend(routes.map(|route| (gateway.clone(), route.clone())));
            }
        }
    }

    /// Notes that a route was translated. Whether its hosts are hidden also depends on its tenant
    /// and on its listeners that are not served, which its rules do not show.
    pub(super) fn review_hidden_hosts(&mut self, route: &RouteKey, has_other_listeners: bool) {
        let translated = self.routes.get(route).into_iter();
        for gateway in translated.flat_map(|translated| &translated.attachment.gateways) {
            if has_other_listeners || self.shadow(route, gateway).is_some() {
                let key = (gateway.clone(), route.clone());
                self.shadows.pending.insert(key);
            }
        }
    }

    /// Decides about the routes whose rivals or listeners have changed, or the owners of whose
    /// hostnames.
    pub(super) fn update_shadowed(&mut self, view: &Index, update: &mut Update) {
        let mut pending = std::mem::take(&mut self.shadows.pending);
        for (gateway, entries) in &update.entries {
            if entries.contains_key(&GatewayEntryKey::Gateway) {
                let contested = self.shadows.contested.get(gateway).into_iter().flatten();
                pending.extend(contested.map(|route| (gateway.clone(), route.clone())));
            }
        }
        for (gateway, route) in &pending {
            let rules = self.decoded_rules(gateway, route);
            if is_complete(&rules) {
                self.examine(
                    view,
                    gateway,
                    route,
                    &demands(gateway, route.kind, &rules),
                    update,
                );
            }
        }
    }

    fn examine(
        &mut self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        demands: &[Demand<'_>],
        update: &mut Update,
    ) {
        let mut is_contested = false;
        let shadow = self.find_shadow(view, gateway, route, demands, &mut is_contested);
        let (shadows, key) = (&mut self.shadows, (gateway.clone(), route.clone()));
        if shadows.shadowed.remove(&key) != shadow {
            update.statuses.insert(route.object());
        }
        shadows.shadowed.extend(shadow.map(|shadow| (key, shadow)));
        if is_contested {
            shadows
                .contested
                .entry(gateway.clone())
                .or_default()
                .insert(route.clone());
        } else if let Some(contested) = shadows.contested.get_mut(gateway)
            && contested.remove(route)
            && contested.is_empty()
        {
            shadows.contested.remove(gateway);
        }
    }

    /// `is_contested` is set if the owners of hostnames can change the result.
    fn find_shadow(
        &self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        demands: &[Demand<'_>],
        is_contested: &mut bool,
    ) -> Option<Shadow> {
        // Each listener is a port of its own.
        let needs_one = matches!(route.kind, RouteKind::TcpRoute | RouteKind::UdpRoute);
        let (mut taken, mut hidden) = (None, None);
        for of_host in demands.chunk_by(|a, b| a.host_hash == b.host_hash) {
            let hider = self.hider(gateway, route, &of_host[0]);
            *is_contested |= hider.depends_on_owners;
            if let Some(holder) = hider.holder {
                hidden.get_or_insert((&of_host[0], holder));
                continue;
            }
            for demand in of_host {
                let verdict = self.verdict(view, gateway, route, demand);
                *is_contested |= verdict.depends_on_owners;
                if verdict.taker.is_some() {
                    taken.get_or_insert(demand);
                } else if !needs_one {
                    return None;
                }
            }
        }
        if let Some(demand) = taken {
            return Some(Shadow {
                listener: demand.listener.clone(),
                hidden: None,
            });
        }
        let (demand, holder) = hidden?;
        let is_own = holder.tenant == Some(view.tenant_of(&route.namespace));
        Some(Shadow {
            listener: demand.listener.clone(),
            hidden: Some(Box::new(HiddenHost {
                host: demand.host.host.clone()?,
                by: is_own.then(|| (holder.parent(), holder.key.name.clone())),
            })),
        })
    }

    fn hider(&self, gateway: &GatewayKey, route: &RouteKey, demand: &Demand<'_>) -> Hider<'_> {
        let owners = self.owners_of_hosts(gateway);
        let mut hider = self.shadows.isolation.hider(gateway, demand, owners);
        // Such a route lacks only a working listener, and the status of that listener says so.
        let is_awaited = |holder: &Holder| {
            let key = (holder.gateway.clone(), holder.key.clone());
            let translated = self.routes.get(route).filter(|_| !holder.is_served);
            translated.is_some_and(|translated| translated.attachment.attached.contains(&key))
        };
        hider.holder = hider.holder.filter(|holder| !is_awaited(holder));
        hider
    }

    fn owners_of_hosts(&self, gateway: &GatewayKey) -> Option<&HostOwners> {
        let spec = self.gateways.get(gateway)?.output.spec.as_ref()?;
        spec.host_owners.as_deref()
    }

    fn verdict(
        &self,
        view: &Index,
        gateway: &GatewayKey,
        route: &RouteKey,
        demand: &Demand<'_>,
    ) -> Verdict<'_> {
        let rivals = self.shadows.index.rivals(route, demand);
        // The rank of a match that replaces an invalid one follows other rules.
        if rivals.all.is_empty() || demand.rank.is_widened.0 {
            return Verdict::default();
        }
        let route_host = demand.host.route_host.as_ref();
        let is_declared = route_host.is_some_and(|name| !name.starts_with('*'));
        let depends_on_owners =
            !is_declared && !matches!(route.kind, RouteKind::TcpRoute | RouteKind::UdpRoute);
        let owners = self.owners_of_hosts(gateway).filter(|_| depends_on_owners);
        let tenant = view.tenant_of(&route.namespace);
        let mut all = rivals.all.into_iter();
        let taker = match owners
            .filter(|owners| can_have_own_hosts(view, owners, &tenant, route, demand))
        {
            None => all.next(),
            Some(_) if rivals.is_far_behind => None,
            Some(owners) => all.find(|(_, rival)| {
                gets_all_hosts(owners, rival) || view.tenant_of(&rival.namespace) == tenant
            }),
        };
        Verdict {
            taker,
            depends_on_owners,
        }
    }

    fn taken_match(
        &self,
        gateway: &GatewayKey,
        demand: &Demand<'_>,
        (slot, by): (Slot, &RouteKey),
    ) -> Option<TakenMatch> {
        let rules = self.decoded_rules(gateway, by);
        let winner = demands(gateway, by.kind, &rules)
            .into_iter()
            .find(|other| Slot::of(other) == slot)?;
        Some(TakenMatch {
            rule: demand.position.0,
            position: demand.position.1,
            by: (by.clone(), winner.position.0),
            is_equal: slot == Slot::of(demand),
        })
    }

    fn decoded_rules(&self, gateway: &GatewayKey, route: &RouteKey) -> Vec<(u16, GatewayEntry)> {
        let rules = self
            .gateways
            .get(gateway)
            .and_then(|gateway| gateway.rules.get(route));
        rules.map(|rules| rules.decode()).unwrap_or_default()
    }
}

/// Whether a route with a wide hostname can get hosts that the routes of other tenants cannot.
fn can_have_own_hosts(
    view: &Index,
    owners: &HostOwners,
    tenant: &TenantId,
    route: &RouteKey,
    demand: &Demand<'_>,
) -> bool {
    let names = match tenant {
        TenantId::Tenant(name) => view
            .tenant(name)
            .map_or(&[][..], |tenant| &tenant.spec.hostnames),
        TenantId::Namespace(_) => &[],
    };
    let is_matched = |name: &String| {
        let host = demand.host.host.as_deref();
        host.is_none_or(|host| host == name || intersect(host, &format!("*.{name}")).is_some())
    };
    gets_all_hosts(owners, route) || !owners.reserved.is_empty() || names.iter().any(is_matched)
}

fn gets_all_hosts(owners: &HostOwners, route: &RouteKey) -> bool {
    let namespaces = &owners.gateway_namespaces;
    namespaces
        .binary_search_by(|other| other.as_str().cmp(&route.namespace))
        .is_ok()
}
