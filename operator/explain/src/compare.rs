//! What a draft changes for clients: requests that get another route, and matches that get no request. [pure]
//!
//! Each match is represented by its most general request, which the tables before and after the draft route. A match with a regular
//! expression, and one of a GRPCRoute, has no such request. It is not compared, but it can take the requests of others.

use std::collections::BTreeSet;

use api::{GatewayKey, RouteKey, RouteKind};
use api_admin::{HostChange, ObjectRef, Scope, ShadowedMatch};
use api_snapshot::config::{PathMatch, RouteMatch, RuleSpec, ValueMatch, ValuePattern};
use api_snapshot::draft::{Draft, DraftGateway};
use api_snapshot::view::ActiveGateway;
use api_snapshot::{GatewayEntry, GatewayEntryKey, decode};
use http::{HeaderName, HeaderValue, Method};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use shard_proxy_table::head::Headers;
use shard_proxy_table::{Outcome, RequestView, SubTable};

use crate::gateways::table;
use crate::target::Target;

/// Requests that are tried for one Gateway, those of the drafted routes first.
const PROBES_MAX: usize = 5000;
/// Items of each list in a [`Comparison`].
const ITEMS_MAX: usize = 50;
/// A label and a segment that no manifest has.
const UNUSED: &str = "x--unused";

/// The effects of a draft on the routing.
#[derive(Debug, Default)]
pub struct Comparison {
    /// Requests that get another route.
    pub host_changes: Vec<HostChange>,
    /// Matches that the draft leaves without requests.
    pub shadowed: Vec<ShadowedMatch>,
    /// Whether a limit has cut the comparison short.
    pub is_partial: bool,
}

/// The rule that gets a request.
type Winner = Option<(RouteKey, u16)>;

/// One match under one host of one listener.
struct Probe<'r> {
    rule: &'r (RouteKey, u16),
    position: u16,
    of: &'r RouteMatch,
    port: u16,
    /// `*` for all.
    host: &'r str,
    /// Whether the rule exists after the draft.
    remains: bool,
}

/// Tries only the matches of the routes in `scope`, so the result has no host and no path of another namespace.
///
/// # Errors
/// If a table cannot be built from the entries.
pub fn compare(draft: &Draft, scope: &Scope) -> anyhow::Result<Comparison> {
    let mut comparison = Comparison::default();
    for (gateway, drafted) in &draft.gateways {
        comparison.add_gateway(gateway, drafted, scope)?;
    }
    Ok(comparison)
}

impl Comparison {
    fn add_gateway(
        &mut self,
        gateway: &GatewayKey,
        drafted: &DraftGateway,
        scope: &Scope,
    ) -> anyhow::Result<()> {
        let build = |active: &Option<ActiveGateway>| match active {
            Some(active) => table(gateway, active.revision, &active.entries),
            None => Ok(SubTable::empty(gateway.clone())),
        };
        let (before, after) = (build(&drafted.before)?, build(&drafted.after)?);
        let (old, new) = (rules(&drafted.before, scope), rules(&drafted.after, scope));
        let removed = old
            .iter()
            .filter(|(key, _)| drafted.routes.contains(&key.0));
        let mut probes = Vec::new();
        for (rule, spec) in &new {
            probes.extend(Probe::all(rule, spec, &after, true));
        }
        for (rule, spec) in removed {
            probes.extend(Probe::all(rule, spec, &before, false));
        }
        probes.sort_by_key(|probe| !drafted.routes.contains(&probe.rule.0));
        self.is_partial |= probes.len() > PROBES_MAX;
        let name = |route: &RouteKey| match scope.contains(&route.namespace) {
            true => ObjectRef::from(route),
            false => ObjectRef::from(&RouteKey::new(RouteKind::HttpRoute, "", "")),
        };
        for probe in probes.iter().take(PROBES_MAX) {
            let Some((from, to)) = probe.winner(&before).zip(probe.winner(&after)) else {
                continue;
            };
            let route = |winner: &Winner| winner.as_ref().map(|(route, _)| name(route));
            if route(&from) != route(&to) {
                let change = HostChange {
                    gateway: gateway.into(),
                    host: probe.host.into(),
                    port: probe.port,
                    requests: describe(probe.of),
                    from: route(&from),
                    to: route(&to),
                };
                self.is_partial |= !add(&mut self.host_changes, change);
            }
            let is_new =
                drafted.routes.contains(&probe.rule.0) || from.as_ref() == Some(probe.rule);
            if let Some((by, by_rule)) = to.filter(|to| to != probe.rule && probe.remains && is_new)
            {
                let shadowed = ShadowedMatch {
                    route: name(&probe.rule.0),
                    rule: probe.rule.1,
                    position: probe.position,
                    host: probe.host.into(),
                    by: name(&by),
                    by_rule: scope.contains(&by.namespace).then_some(by_rule),
                };
                self.is_partial |= !add(&mut self.shadowed, shadowed);
            }
        }
        Ok(())
    }
}

impl<'r> Probe<'r> {
    fn all(
        rule: &'r (RouteKey, u16),
        spec: &'r RuleSpec,
        table: &SubTable<Target>,
        remains: bool,
    ) -> impl Iterator<Item = Self> + use<'r> {
        let mut places = BTreeSet::new();
        for attachment in &spec.attachments {
            let listeners = table.listeners();
            for listener in listeners.filter(|of| attachment.includes(&of.key)) {
                let hosts = attachment.hosts.iter();
                places.extend(hosts.map(|of| (listener.spec.port, of.host.as_deref())));
            }
        }
        let probes = places.into_iter().flat_map(move |(port, host)| {
            (0..).zip(&spec.matches).map(move |(position, of)| Self {
                rule,
                position,
                of,
                port,
                host: host.unwrap_or("*"),
                remains,
            })
        });
        probes.take(PROBES_MAX + 1)
    }

    /// `None` if the result is unknown.
    fn winner(&self, table: &SubTable<Target>) -> Option<Winner> {
        let path = match &self.of.path {
            PathMatch::Exact(path) => path.clone(),
            PathMatch::Prefix(prefix) => format!("{}/{UNUSED}", prefix.trim_end_matches('/')),
            _ => return None,
        };
        let mut headers = Headers::new();
        for header in &self.of.headers {
            let name = HeaderName::try_from(&header.name).ok()?;
            headers.insert(name, HeaderValue::try_from(exact(header)?).ok()?);
        }
        let mut query = Vec::new();
        for parameter in &self.of.query {
            let [name, value] = [&parameter.name, exact(parameter)?]
                .map(|text| utf8_percent_encode(text, NON_ALPHANUMERIC));
            query.push(format!("{name}={value}"));
        }
        let request = RequestView {
            host: &self.host.replacen('*', UNUSED, 1),
            path: &path,
            query: Some(&query.join("&")),
            method: &Method::try_from(self.of.method.as_deref().unwrap_or("UNUSED")).ok()?,
            headers: &headers,
            body: None,
        };
        match table.route(self.port, &request) {
            // The body decides.
            Outcome::Matched(found) if found.rule.body_conditions().is_some() => None,
            Outcome::Matched(found) => Some(Some(((*found.rule.route).clone(), found.rule.index))),
            Outcome::NoListener | Outcome::NoRoute { .. } => Some(None),
        }
    }
}

/// The rules of the HTTPRoutes in a scope.
fn rules(active: &Option<ActiveGateway>, scope: &Scope) -> Vec<((RouteKey, u16), RuleSpec)> {
    let entries = active.iter().flat_map(|active| &active.entries);
    let rules = entries.filter_map(|op| {
        let GatewayEntryKey::Rule(route, index) = decode("entry key", &op.key).ok()? else {
            return None;
        };
        let is_compared = route.kind == RouteKind::HttpRoute && scope.contains(&route.namespace);
        match decode("entry", op.value.as_deref().filter(|_| is_compared)?).ok()? {
            GatewayEntry::Rule(spec) => Some(((route, index), spec)),
            _ => None,
        }
    });
    rules.collect()
}

fn exact(of: &ValueMatch) -> Option<&String> {
    match &of.value {
        ValuePattern::Exact(value) => Some(value),
        _ => None,
    }
}

/// `GET /api x-canary: true ?debug=1`. An exact path has `=` before it, as in nginx.
fn describe(of: &RouteMatch) -> String {
    let path = match &of.path {
        PathMatch::Exact(path) => Some(format!("={path}")),
        PathMatch::Prefix(prefix) => Some(prefix.clone()),
        _ => None,
    };
    let headers = of.headers.iter();
    let headers = headers.filter_map(|of| Some(format!("{}: {}", of.name, exact(of)?)));
    let query = of.query.iter();
    let query = query.filter_map(|of| Some(format!("?{}={}", of.name, exact(of)?)));
    let parts = of.method.iter().cloned().chain(path);
    Vec::from_iter(parts.chain(headers).chain(query)).join(" ")
}

/// Adds an item once. Returns false if the list is full.
fn add<T: PartialEq>(list: &mut Vec<T>, item: T) -> bool {
    if list.contains(&item) {
        return true;
    }
    let has_room = list.len() < ITEMS_MAX;
    list.extend(has_room.then_some(item));
    has_room
}
