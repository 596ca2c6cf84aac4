//! Tells the cause of a refusal, which the entries of shards do not contain.
//!
//! | cause | example | in a comparison |
//! |---|---|---|
//! | intended | `directResponse`, a redirect | a restriction |
//! | a broken restriction, or not known | an invalid action that refuses; an unknown snippet | a restriction |
//! | another mistake | an invalid response header; an Ingress without its Service | [`Filter::HARMLESS_MISTAKE`] follows the filter |

use std::collections::BTreeMap;

use api::ingress::is_derived_name;
use api::{GatewayKey, Kind, ListenerKey, ListenerOwner, ObjectKey, RouteKey};
use api_snapshot::config::{Filter, RuleSpec};
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_index::Index;
use operator_objects::hint;
use operator_objects::spec::{HttpFilter, RouteFilter, RouteRules};

use crate::filter::FAILING_FILTER;

type State = BTreeMap<GatewayKey, BTreeMap<GatewayEntryKey, GatewayEntry>>;

/// The rules and listeners whose requests fail, although no restriction is known to be broken.
#[derive(Debug, Default)]
pub struct FilterMistakes(Vec<Mistake>);

#[derive(Debug)]
struct Mistake {
    gateway: GatewayKey,
    entry: GatewayEntryKey,
    /// The filters of the entry.
    filters: Vec<Filter>,
    missing: Vec<MissingFilter>,
}

/// A RouteFilter that a rule or a listener names, and that does not exist.
#[derive(Debug)]
pub struct MissingFilter {
    /// Its key.
    pub key: ObjectKey,
    /// `None` for a listener.
    pub route: Option<RouteKey>,
    /// All RouteFilters of that route.
    siblings: Vec<ObjectKey>,
}

/// What a missing RouteFilter stands for.
#[derive(Debug, PartialEq)]
pub enum MeantFilter {
    /// It restricts no request.
    Harmless,
    /// The requests must pass this filter.
    Restriction(Filter),
    /// It can be any restriction, so the requests must reach no backend.
    Unknown,
}

impl FilterMistakes {
    /// Finds the mistakes in the entries that were translated from an index. Cost: O(entries).
    pub fn find(index: &Index, state: &State) -> Self {
        let mut found = Vec::new();
        for (gateway, entries) in state {
            for (key, entry) in entries {
                let (filters, missing) = match (key, entry) {
                    (GatewayEntryKey::Rule(route, position), GatewayEntry::Rule(rule)) => (
                        &rule.filters,
                        missing_filters_of_rule(index, route, *position, rule),
                    ),
                    (GatewayEntryKey::Listener(key), GatewayEntry::Listener(listener))
                        if !listener.is_closed =>
                    {
                        let filters = &listener.filters;
                        (
                            filters,
                            missing_filters_of_listener(index, gateway, key, filters),
                        )
                    }
                    _ => continue,
                };
                let route = route_of(key);
                let describe = |key| MissingFilter {
                    key,
                    route: route.cloned(),
                    siblings: route.map_or_else(Vec::new, |route| filters_of(index, route)),
                };
                found.extend(missing.map(|missing| Mistake {
                    gateway: gateway.clone(),
                    entry: key.clone(),
                    filters: filters.clone(),
                    missing: missing.into_iter().map(describe).collect(),
                }));
            }
        }
        Self(found)
    }

    /// Adds [`Filter::HARMLESS_MISTAKE`] to the entries of a state that have these mistakes.
    ///
    /// `meant` tells what a missing RouteFilter stands for.
    pub fn mark(&self, state: &mut State, meant: impl Fn(&MissingFilter) -> MeantFilter) {
        for mistake in &self.0 {
            let entries = state.get_mut(&mistake.gateway);
            let filters = match entries.and_then(|entries| entries.get_mut(&mistake.entry)) {
                Some(GatewayEntry::Rule(rule)) => &mut rule.filters,
                Some(GatewayEntry::Listener(listener)) => &mut listener.filters,
                _ => continue,
            };
            let route = route_of(&mistake.entry);
            let meant: Vec<_> = mistake.missing.iter().map(&meant).collect();
            if *filters != mistake.filters || meant.contains(&MeantFilter::Unknown) {
                continue;
            }
            let is_of_ingress = route.is_some_and(|route| is_derived_name(&route.name));
            let mut replacements = meant.into_iter().filter_map(|meant| match meant {
                MeantFilter::Restriction(filter) => Some(filter),
                MeantFilter::Harmless | MeantFilter::Unknown => None,
            });
            for filter in std::mem::take(filters) {
                let is_mistake = filter == FAILING_FILTER
                    || is_of_ingress && matches!(filter, Filter::DirectResponse(_));
                filters.push(filter);
                if is_mistake {
                    filters.push(Filter::HARMLESS_MISTAKE);
                    filters.extend(
                        replacements
                            .by_ref()
                            .flat_map(|meant| [Filter::STAND_IN, meant]),
                    );
                }
            }
        }
    }
}

impl MissingFilter {
    /// Finds what the name stands for in another state: the RouteFilter itself, or one with a
    /// similar name that only the other version of the route has.
    pub fn meant_in<'a>(&self, other: &'a Index) -> Option<&'a RouteFilter> {
        other.route_filter(&self.key).or_else(|| {
            let mut replaced = filters_of(other, self.route.as_ref()?);
            replaced.retain(|key| !self.siblings.contains(key));
            let name = hint(&self.key.name, replaced.iter().map(|key| key.name.as_str()))?;
            other.route_filter(&Kind::RouteFilter.object(&self.key.namespace, name))
        })
    }
}

impl MeantFilter {
    /// Judges a missing RouteFilter by another version of it, if one is known.
    pub fn like(version: Option<&RouteFilter>) -> Self {
        match version {
            Some(version) if version.filter.restrictions().is_empty() => Self::Harmless,
            Some(version) if version.mistake.is_none() => Self::Restriction(version.filter.clone()),
            Some(_) | None => Self::Unknown,
        }
    }
}

fn route_of(entry: &GatewayEntryKey) -> Option<&RouteKey> {
    match entry {
        GatewayEntryKey::Rule(route, _) => Some(route),
        _ => None,
    }
}

/// The RouteFilters that the rules of a route name.
fn filters_of(index: &Index, key: &RouteKey) -> Vec<ObjectKey> {
    let name = |filter: &HttpFilter| filter.route_filter(&key.namespace);
    let Some(route) = index.route(key) else {
        return Vec::new();
    };
    match &route.rules {
        RouteRules::Http(rules) => rules
            .iter()
            .flat_map(|rule| &rule.filters)
            .filter_map(name)
            .collect(),
        RouteRules::Grpc(rules) => rules
            .iter()
            .flat_map(|rule| &rule.filters)
            .filter_map(name)
            .collect(),
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => Vec::new(),
    }
}

/// The missing RouteFilters of a rule that fails by mistake. The list is empty for another kind of
/// mistake, and `None` for any other rule.
fn missing_filters_of_rule(
    index: &Index,
    key: &RouteKey,
    position: u16,
    rule: &RuleSpec,
) -> Option<Vec<ObjectKey>> {
    let is_of_ingress = is_derived_name(&key.name);
    let may_be_mistake = |filter: &Filter| {
        *filter == FAILING_FILTER || is_of_ingress && matches!(filter, Filter::DirectResponse(_))
    };
    // The entries of a fallback are from another version of the route.
    if !rule.filters.iter().any(may_be_mistake) || index.fallback(key).is_some() {
        return None;
    }
    let route = index.route(key)?;
    let (name, written, backends) = match &route.rules {
        RouteRules::Http(rules) => {
            let rule = rules.get(usize::from(position))?;
            (&rule.name, &rule.filters, &rule.backend_refs)
        }
        RouteRules::Grpc(rules) => {
            let rule = rules.get(usize::from(position))?;
            (&rule.name, &rule.filters, &rule.backend_refs)
        }
        RouteRules::Tls(_) | RouteRules::Tcp(_) | RouteRules::Udp(_) => return None,
    };
    if is_of_ingress {
        let mut names = written.iter().filter_map(|filter| filter.route_filter(""));
        let lacks_backend = names.any(|key| key.name.ends_with(RouteFilter::NO_BACKEND_SUFFIX));
        return (lacks_backend && !rule.filters.contains(&FAILING_FILTER)).then(Vec::new);
    }
    // The entry for a rule that is invalid as a whole has no name, so it lacks the rule's policies.
    if *name != rule.name || !rule.widened.is_empty() {
        return None;
    }
    if backends
        .iter()
        .flat_map(|backend| &backend.filters)
        .any(HttpFilter::can_refuse)
    {
        return None;
    }
    missing_filters(index, &key.namespace, written, &rule.filters)
}

fn missing_filters_of_listener(
    index: &Index,
    gateway: &GatewayKey,
    key: &ListenerKey,
    filters: &[Filter],
) -> Option<Vec<ObjectKey>> {
    if !filters.contains(&FAILING_FILTER) {
        return None;
    }
    let (namespace, listeners) = match &key.owner {
        ListenerOwner::Gateway => (&gateway.namespace, &index.gateway(gateway)?.listeners),
        ListenerOwner::ListenerSet(set) => (&set.namespace, &index.listener_set(set)?.listeners),
    };
    let written = listeners
        .iter()
        .find(|listener| listener.name == key.name)?;
    missing_filters(index, namespace, &written.filters, filters)
}

/// `None` if one of the `written` filters that cannot run is a restriction, or of an unknown kind.
fn missing_filters(
    index: &Index,
    namespace: &str,
    written: &[HttpFilter],
    served: &[Filter],
) -> Option<Vec<ObjectKey>> {
    let authorizers = served
        .iter()
        .filter(|filter| matches!(filter, Filter::ExternalAuth(_)));
    let (mut authorizers, mut missing, mut has_cause) = (authorizers.count(), Vec::new(), false);
    for filter in written.iter().filter(|filter| filter.can_refuse()) {
        if matches!(filter, HttpFilter::ExternalAuth(_)) {
            authorizers = authorizers.checked_sub(1)?;
            continue;
        }
        let key = filter.route_filter(namespace)?;
        match index.route_filter(&key) {
            Some(object) if served.contains(&object.filter) => continue,
            // The version that the schema refuses can be a restriction.
            _ if index.rejected(&key).is_some() => return None,
            Some(object) if object.filter.restrictions().is_empty() => {}
            Some(_) => return None,
            None => missing.push(key),
        }
        has_cause = true;
    }
    // An entry with fewer filters than its rule can have left out a restriction.
    (has_cause && served.len() >= written.len()).then_some(missing)
}
