//! The list of Gateways, and which of them a reader can see.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::condition::types;
use api::{GatewayKey, Kind, ListenerKey, ListenerOwner, PortKey, RouteKey};
use api_admin::{Certificate, GatewayRow, ListQuery, Listener, Page, Scope};
use api_snapshot::config::{ClientField, Http3, ListenerProtocol, ListenerSpec};
use operator_index::Parent;
use operator_objects::spec::{self, Gateway};
use operator_slo::ErrorBudget;
use operator_translate::status::{gateway_object, is_true};

use crate::attachments::serving_listeners;
use crate::inspector::{Busy, Inspector, Objects};
use crate::marks::Marks;
use crate::search::Search;
use crate::{entries, health, traffic};

/// Listeners in a row. A Gateway itself has at most this many.
const LISTENERS_MAX: usize = 64;
/// Routes from which the listeners of a foreign Gateway are collected.
const ROUTES_MAX: usize = 256;

impl Inspector {
    /// The Gateways that a query selects, those with a problem first. Cost: O(Gateways), and for some namespaces O(their routes).
    ///
    /// # Errors
    /// [`Busy`].
    pub fn gateways(&self, scope: &Scope, query: &ListQuery) -> Result<Page<GatewayRow>, Busy> {
        let narrow = query.narrow(scope);
        let (own, tenant) = (scope.clone(), query.tenant.clone());
        let (mut all, marks, budgets) = self.inspect(move |objects| {
            let mut all = visible(objects, &narrow);
            if let Some(tenant) = tenant {
                let is_own = |key: &GatewayKey| {
                    objects.index().tenant_of(&key.namespace).to_string() == tenant
                };
                all.retain(|(key, _)| own.contains(&key.namespace) && is_own(key));
            }
            let mut marks = Marks::of(objects, &own);
            let statuses = marks
                .failing_routes
                .iter()
                .filter_map(|key| objects.translation().route_status(key));
            let parents = statuses.flat_map(|status| &status.parents);
            marks
                .failing_gateways
                .extend(parents.map(|parent| parent.gateway.clone()));
            (all, marks, objects.planner.error_budgets())
        })?;
        let search = Search::new(query.q.as_deref());
        all.retain(|(key, gateway)| {
            let gateway = gateway.iter().filter(|_| scope.contains(&key.namespace));
            let hostnames = gateway
                .flat_map(|of| &of.listeners)
                .filter_map(|of| of.hostname.as_deref());
            (query.failing != Some(true) || marks.failing_gateways.contains(key))
                && search.matches(|| {
                    [&*key.namespace, &key.name]
                        .into_iter()
                        .chain(hostnames.clone())
                })
        });
        all.sort_by_cached_key(|(key, _)| !marks.failing_gateways.contains(key));
        let budgets = BTreeMap::from_iter(
            budgets
                .gateways
                .iter()
                .map(|(key, _, budget)| (key, *budget)),
        );
        let keys = Vec::from_iter(all.into_iter().map(|(key, _)| key));
        let rates = self.sort_values(query, &keys, |objects, key| {
            objects.planner.recent_requests().of_gateway(key)
        })?;
        let page = query
            .sorted_page(rates.into_iter().zip(keys).collect(), |_, a, b| {
                a.0.total_cmp(&b.0).then_with(|| a.1.name.cmp(&b.1.name))
            })
            .filter_map(|(_, key)| Some((budgets.get(&key).copied(), key)));
        let scope = scope.clone();
        self.page(page, move |objects, (budget, key)| {
            Some(row(objects, &scope, &marks, &key, budget))
        })
    }

    /// The Gateways that a reader of some namespaces can see; `None` for a reader of all.
    ///
    /// # Errors
    /// [`Busy`].
    pub fn visible_gateways(&self, scope: &Scope) -> Result<Option<BTreeSet<GatewayKey>>, Busy> {
        if *scope == Scope::All {
            return Ok(None);
        }
        let scope = scope.clone();
        self.inspect(move |objects| {
            Some(
                visible(objects, &scope)
                    .into_iter()
                    .map(|(key, _)| key)
                    .collect(),
            )
        })
    }
}

/// The Gateways of this controller in the scope, and those that have accepted one of its routes or ListenerSets; sorted. A parentRef alone
/// reveals no Gateway, because each user can write any.
pub(crate) fn visible(
    objects: &Objects<'_>,
    scope: &Scope,
) -> Vec<(GatewayKey, Option<Arc<Gateway>>)> {
    let (index, translation) = (objects.index(), objects.translation());
    let valid = index
        .gateways()
        .filter(|(key, _)| scope.contains(&key.namespace));
    let valid = valid.filter(|(key, _)| translation.gateway_status(key).is_some());
    let mut all =
        Vec::from_iter(valid.map(|(key, gateway)| (key.clone(), Some(Arc::clone(gateway)))));
    let rejected = index.rejections().map(|of| &of.key);
    let rejected = rejected
        .filter(|key| Kind::of(key) == Some(Kind::Gateway) && scope.contains(&key.namespace));
    let mut others =
        BTreeSet::from_iter(rejected.map(|key| GatewayKey::new(&key.namespace, &key.name)));
    others.retain(|key| index.gateway(key).is_none());
    if let Scope::Namespaces(names) = scope {
        let routes = names.iter().flat_map(|name| index.routes_in(name));
        let statuses = routes.filter_map(|(key, _)| translation.route_status(key));
        let parents = statuses.flat_map(|status| &status.parents);
        let accepting = parents.filter(|of| of.served || is_true(&of.conditions, types::ACCEPTED));
        let sets = index
            .listener_sets()
            .filter(|(key, _)| scope.contains(&key.namespace));
        let sets = sets.filter_map(|(key, _)| translation.listener_set_status(key));
        let of_sets = sets
            .filter(|status| status.is_accepted())
            .map(|status| &status.gateway);
        let used = accepting.map(|parent| &parent.gateway).chain(of_sets);
        let foreign = BTreeSet::from_iter(used.filter(|key| !scope.contains(&key.namespace)));
        others.extend(foreign.into_iter().cloned());
    }
    if !others.is_empty() {
        all.extend(others.into_iter().map(|key| (key, None)));
        all.sort_by(|a, b| a.0.cmp(&b.0));
    }
    all
}

/// The row of a Gateway that is [`visible`]. Cost: O(its routes).
pub(crate) fn row(
    objects: &Objects<'_>,
    scope: &Scope,
    marks: &Marks,
    key: &GatewayKey,
    budget: Option<ErrorBudget>,
) -> GatewayRow {
    let (index, object) = (objects.index(), gateway_object(key));
    let is_own = scope.contains(&key.namespace);
    let status = objects.statuses.get(&object).unwrap_or_default();
    let addresses = status["addresses"].as_array().into_iter().flatten();
    let mut routes = Vec::from_iter(routes_in(objects, scope, key).map(RouteKey::listed));
    // Only ListenerSets and Ingresses let a route occur twice.
    if index.listener_sets_of(key).next().is_some() || index.gateway_with_host_rights(key).is_some()
    {
        routes.sort();
        routes.dedup();
    }
    GatewayRow {
        object: key.into(),
        foreign: !is_own,
        derived: index.is_derived(&object),
        tenant: is_own.then(|| index.tenant_of(&key.namespace).to_string()),
        addresses: Vec::from_iter(
            addresses.filter_map(|of| Some(of["value"].as_str()?.to_owned())),
        ),
        listeners: listeners(objects, scope, key),
        routes: routes.len(),
        failing_routes: routes
            .iter()
            .filter(|route| marks.failing_routes.contains(route))
            .count(),
        health: health::of(objects, &object).filter(|_| is_own),
        budget: budget.as_ref().filter(|_| is_own).map(traffic::budget),
        rates: is_own.then(|| traffic::rates(objects.planner.recent_requests().of_gateway(key))),
    }
}

fn routes_in<'o>(
    objects: &'o Objects<'_>,
    scope: &Scope,
    key: &GatewayKey,
) -> impl Iterator<Item = &'o RouteKey> {
    let routes = objects.index().routes_of_gateway(key);
    routes.filter(move |route| scope.contains(&route.namespace))
}

/// Whether the protocol of a listener, and its settings for TLS and ALPN, allow HTTP/3.
fn permits_http3(listener: &ListenerSpec) -> bool {
    let mut fields = listener.client_settings.iter().map(|of| &of.field);
    listener.protocol == ListenerProtocol::Https
        && fields.all(|field| match field {
            ClientField::Tls(tls) => Http3::is_permitted_by(Some(tls), &[]),
            ClientField::Alpn(names) => Http3::is_permitted_by(None, names),
            _ => true,
        })
}

/// The listeners of the reader's objects, and the foreign ones that serve its routes.
pub(crate) fn listeners(objects: &Objects<'_>, scope: &Scope, key: &GatewayKey) -> Vec<Listener> {
    let (index, translation) = (objects.index(), objects.translation());
    let own = index
        .gateway(key)
        .map(|of| (Parent::Gateway(key.clone()), &of.listeners));
    let sets = index.listener_sets_of(key).filter_map(|set| {
        let listeners = &index.listener_set(set)?.listeners;
        Some((Parent::ListenerSet(set.clone()), listeners))
    });
    let used = std::cell::LazyCell::new(|| {
        let routes = routes_in(objects, scope, key).take(ROUTES_MAX);
        BTreeSet::from_iter(routes.flat_map(|route| serving_listeners(objects, key, route)))
    });
    let ports = std::cell::LazyCell::new(|| entries::public_ports(objects.snapshot, key));
    let http3_ports = std::cell::LazyCell::new(|| entries::http3_ports(objects.snapshot, key));
    let describe = |name: ListenerKey, listener: &spec::Listener, is_own: bool| {
        let served = translation
            .listeners_of(key, &name.owner)
            .iter()
            .find(|(own, spec)| *own == name && !spec.is_closed);
        let public = ports.iter().find(|(port, _)| *port == listener.port_key());
        let http3 = served
            .filter(|(_, spec)| permits_http3(spec))
            .and_then(|_| {
                let udp = PortKey::udp(listener.port);
                http3_ports.iter().find(|(port, _)| *port == udp)
            });
        let secrets = served.iter().flat_map(|(_, spec)| &spec.certificates);
        let certificates = secrets.filter(|_| is_own).filter_map(|secret| {
            Some(Certificate {
                secret: (&Kind::Secret.object(&secret.namespace, &secret.name)).into(),
                not_after: translation.certificate(secret)?.not_after,
            })
        });
        Listener {
            name: name.to_string(),
            protocol: listener.protocol.to_string(),
            port: listener.port,
            public_port: public.map_or(listener.port, |(_, public)| *public),
            http3_port: http3.map(|(_, public)| *public),
            // On a shared address, a listener without a hostname gets one.
            hostname: served
                .map_or(&listener.hostname, |(_, spec)| &spec.hostname)
                .clone(),
            served: served.is_some() && public.is_some(),
            certificates: certificates.collect(),
        }
    };
    let mut all = Vec::new();
    for (parent, listeners) in own.into_iter().chain(sets) {
        let is_own = scope.contains(parent.namespace());
        for listener in listeners {
            let name = ListenerKey {
                owner: match &parent {
                    Parent::Gateway(_) => ListenerOwner::Gateway,
                    Parent::ListenerSet(set) => ListenerOwner::ListenerSet(set.clone()),
                },
                name: listener.name.clone(),
            };
            if all.len() == LISTENERS_MAX {
                return all;
            }
            if is_own || used.contains(&name) {
                all.push(describe(name, listener, is_own));
            }
        }
    }
    all
}
