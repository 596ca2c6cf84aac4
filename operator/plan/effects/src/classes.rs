//! Makes one request for each class of requests in the changed areas of a Gateway.
//!
//! One match wins in each state, and conditions only demand values. So the most general request for each pair of matches finds each pair
//! of winners.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::expression::Expression;
use api_snapshot::GatewayEntry;
use api_snapshot::config::{
    Filter, GrpcCondition, PathMatch, RouteMatch, RuleSpec, ValueMatch, ValuePattern,
};

use crate::Cause;
use crate::areas::{Areas, ancestors, hosts, wider_hosts};
use crate::request::{Request, host_of};
use crate::side::Side;
use crate::values::{Conditions, Part, matches};

/// Requests for one Gateway, and further ones for each changed route.
const REQUESTS_MAX: usize = 20_000;
const REQUESTS_PER_ROUTE: usize = 32;
/// Matches of one path with different conditions. Each pair needs a request.
const CONDITIONAL_MAX: usize = 128;
/// Combinations of values for one pair of matches.
const COMBINATIONS_MAX: usize = 16;
const METHODS: [&str; 6] = ["GET", "POST", "PUT", "DELETE", "PATCH", "OTHER"];

pub(crate) struct Classes<'a> {
    sides: &'a [Side<'a>],
    areas: &'a Areas,
    /// The visible matches of all states, by their hostnames. The empty one stands for all hosts.
    by_host: BTreeMap<String, Vec<Match<'a>>>,
    has_body_conditions: bool,
    requests: Vec<Request>,
    unknown: BTreeSet<Cause>,
}

struct Match<'a> {
    spec: &'a RouteMatch,
    /// The regular expression for its path.
    expression: Option<String>,
}

/// The conditions of a request apart from its host and its path.
#[derive(Default, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Fields {
    method: Option<String>,
    values: BTreeMap<FieldName, String>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum FieldName {
    Header(String),
    Parameter(String),
}

impl<'a> Classes<'a> {
    pub(crate) fn new(
        sides: &'a [Side<'a>],
        areas: &'a Areas,
        is_visible: &dyn Fn(&str) -> bool,
    ) -> Self {
        let mut classes = Self {
            sides,
            areas,
            by_host: BTreeMap::from([(String::new(), Vec::new())]),
            has_body_conditions: false,
            requests: Vec::new(),
            unknown: BTreeSet::new(),
        };
        let members = sides
            .iter()
            .flat_map(|side| &side.other_members)
            .map(AsRef::as_ref);
        for ((route, _), entry) in sides.iter().chain(members).flat_map(Side::rules) {
            if !is_visible(&route.namespace) {
                let is_affected = areas.is_everything() || areas.changed_routes().contains(route);
                classes
                    .unknown
                    .extend(is_affected.then_some(Cause::OtherNamespaces));
                continue;
            }
            for host in hosts(entry) {
                let matches = classes
                    .by_host
                    .entry(host.host.clone().unwrap_or_default())
                    .or_default();
                if let GatewayEntry::Rule(rule) = entry {
                    matches.extend(Match::all_of(rule));
                    classes.has_body_conditions |= rule
                        .filters
                        .iter()
                        .any(|filter| matches!(filter, Filter::BodyMatch(_)));
                }
            }
        }
        for (key, listener) in sides.iter().flat_map(Side::listeners) {
            if is_visible(sides[0].namespace_of(key)) {
                classes
                    .by_host
                    .entry(listener.hostname.clone().unwrap_or_default())
                    .or_default();
            }
            let other_versions = sides[..2].iter().filter_map(|side| side.listener(key));
            let rewrites = |filters: &'a [Filter]| {
                filters.iter().filter(|filter| {
                    filter.restrictions().is_empty()
                        && ![Filter::HARMLESS_MISTAKE, Filter::STAND_IN].contains(filter)
                })
            };
            if areas.is_everything() && { other_versions }
                .any(|other| rewrites(&other.filters).ne(rewrites(&listener.filters)))
            {
                classes.unknown.insert(Cause::ListenerFilters);
            }
        }
        classes
            .unknown
            .extend(classes.has_body_conditions.then_some(Cause::Body));
        classes.add_owned_hosts(is_visible);
        classes
    }

    /// The wildcards of other tenants do not get the names of a Tenant, so another rule can win there.
    fn add_owned_hosts(&mut self, is_visible: &dyn Fn(&str) -> bool) {
        let Some(owners) = self.sides.iter().find_map(Side::host_owners) else {
            return;
        };
        let rules = self.sides.iter().flat_map(Side::rules);
        let with_rules = BTreeSet::from_iter(rules.map(|((route, _), _)| route.namespace.as_str()));
        let (mut classes, mut has_hidden_name) = (BTreeMap::new(), false);
        for (name, _) in &owners.hostnames {
            let namespaces = || owners.of(name).flatten().map(String::as_str);
            // A Tenant can have no namespace. The empty one is visible only to a user who sees all.
            if !namespaces().chain([""]).any(is_visible) {
                has_hidden_name = true;
                continue;
            }
            let permitted =
                BTreeSet::from_iter(namespaces().filter(|one| with_rules.contains(one)));
            for hostname in [name.clone(), format!("*.{name}")] {
                let declared =
                    wider_hosts(&hostname).find(|wider| self.by_host.contains_key(wider));
                classes
                    .entry((declared, permitted.clone()))
                    .or_insert(hostname);
            }
        }
        // A guest can win in each example, while the routes of the Gateway's tenant get the names that the user must not see.
        if has_hidden_name
            && owners.gateway_namespaces.iter().any(|own| is_visible(own))
            && !with_rules.iter().all(|one| is_visible(one))
        {
            self.unknown.insert(Cause::OtherNamespaces);
        }
        classes
            .into_values()
            .for_each(|hostname| _ = self.by_host.entry(hostname).or_default());
    }

    /// Also returns why some classes have none.
    pub(crate) fn examples(mut self) -> (Vec<Request>, BTreeSet<Cause>) {
        let requests_max = REQUESTS_MAX + REQUESTS_PER_ROUTE * self.areas.changed_routes().len();
        let by_host = std::mem::take(&mut self.by_host);
        for hostname in by_host.keys().map(String::as_str).filter(|host| {
            self.areas
                .has_host(Some(*host).filter(|host| !host.is_empty()))
        }) {
            let names = BTreeSet::from_iter(wider_hosts(hostname));
            let matches = Vec::from_iter(
                names
                    .iter()
                    .filter_map(|name| by_host.get(&**name))
                    .flatten(),
            );
            if !self.add_host(
                if hostname.is_empty() { "*" } else { hostname },
                &matches,
                requests_max,
            ) {
                self.unknown.insert(Cause::TooMany);
                break;
            }
        }
        (self.requests, self.unknown)
    }

    /// Returns false at the limit.
    fn add_host(&mut self, hostname: &str, all: &[&Match<'a>], requests_max: usize) -> bool {
        let host = host_of(hostname);
        let (http, connections): (Vec<_>, Vec<_>) = Side::requests_for(self.sides, hostname)
            .into_iter()
            .partition(Request::is_http);
        self.requests.extend(connections);
        if http.is_empty() {
            return true;
        }
        let (mut paths, mut conditional) = (Conditions::default(), ConditionalMatches::default());
        for one in all {
            match (&one.expression, &one.spec.path) {
                (Some(text), _) => paths.add_expression(text),
                (None, PathMatch::Exact(path)) => _ = paths.exact.insert(path),
                (None, PathMatch::Prefix(prefix)) => {
                    _ = paths.prefixes.insert(prefix.trim_end_matches('/'));
                }
                (None, _) => paths.is_incomplete = true,
            }
            conditional.add(one);
        }
        let (paths, is_complete) = paths.examples(Part::Path);
        self.unknown
            .extend((!is_complete).then_some(Cause::Expression));
        for path in paths.iter().filter(|path| self.areas.contains(&host, path)) {
            let conditional = conditional.of(path);
            let is_unused = |method: &&str| {
                conditional
                    .iter()
                    .all(|one| one.method.as_deref() != Some(method))
            };
            let other_method = METHODS.into_iter().find(is_unused).unwrap_or_default();
            for fields in self.fields_for(&conditional) {
                for (base, has_matching_body) in
                    http.iter().flat_map(|base| [(base, false), (base, true)])
                {
                    if !has_matching_body || self.has_body_conditions {
                        self.requests.push(fields.request(
                            base,
                            path,
                            other_method,
                            has_matching_body,
                        ));
                    }
                }
                if self.requests.len() > requests_max {
                    return false;
                }
            }
        }
        true
    }

    /// The fields for no match, for each one, and for each pair.
    fn fields_for(&mut self, matches: &[&'a RouteMatch]) -> BTreeSet<Fields> {
        if matches.len() > CONDITIONAL_MAX {
            self.unknown.insert(Cause::TooMany);
        }
        let matches = &matches[..matches.len().min(CONDITIONAL_MAX)];
        let mut conditions = BTreeMap::<FieldName, Conditions<'_>>::new();
        for (name, pattern) in matches.iter().flat_map(|one| value_conditions(one)) {
            let conditions = conditions.entry(name).or_default();
            match pattern {
                ValuePattern::Exact(value) => _ = conditions.exact.insert(value),
                ValuePattern::Regex(text) => conditions.add_expression(text),
                _ => conditions.is_incomplete = true,
            }
        }
        let values = BTreeMap::from_iter(conditions.iter().map(|(name, conditions)| {
            let (values, is_complete) = conditions.examples(Part::Value);
            self.unknown
                .extend((!is_complete).then_some(Cause::Expression));
            (name, values)
        }));
        let mut all = BTreeSet::from([Fields::default()]);
        for (at, one) in matches.iter().enumerate() {
            for other in &matches[at..] {
                let combinations = Fields::for_pair([one, other], &values);
                self.unknown
                    .extend((combinations.len() > COMBINATIONS_MAX).then_some(Cause::TooMany));
                all.extend(combinations);
            }
        }
        all
    }
}

impl<'a> Match<'a> {
    fn all_of(rule: &'a RuleSpec) -> impl Iterator<Item = Self> {
        (0..).zip(&rule.matches).map(|(index, spec)| {
            let call = rule.grpc.iter().find(|call| call.match_index == index);
            let expression = match (call, &spec.path) {
                (Some(call), path) => Some(expression_of_call(call, path)),
                (None, PathMatch::Regex(text)) => Some(text.clone()),
                (None, _) => None,
            };
            Self { spec, expression }
        })
    }
}

/// The path of a call is `/SERVICE/METHOD`.
fn expression_of_call(call: &GrpcCondition, path: &PathMatch) -> String {
    let part = |pattern: Option<&ValuePattern>| match pattern {
        Some(ValuePattern::Exact(name)) => name.replace('.', r"\."),
        Some(ValuePattern::Regex(text)) => {
            format!("(?:{})", text.trim_start_matches('^').trim_end_matches('$'))
        }
        _ => "[^/]+".to_owned(),
    };
    let service_of_path = match path {
        PathMatch::Prefix(prefix) if prefix != "/" => {
            Some(ValuePattern::Exact(prefix[1..].to_owned()))
        }
        _ => None,
    };
    format!(
        "/{}/{}",
        part(call.service.as_ref().or(service_of_path.as_ref())),
        part(call.method.as_ref())
    )
}

/// The matches of a host that have conditions beside their path.
#[derive(Default)]
struct ConditionalMatches<'a> {
    by_path: BTreeMap<&'a str, Vec<&'a RouteMatch>>,
    by_expression: Vec<(Arc<Expression>, &'a RouteMatch)>,
}

impl<'a> ConditionalMatches<'a> {
    fn add(&mut self, one: &Match<'a>) {
        let spec = one.spec;
        match (&one.expression, &spec.path) {
            _ if spec.method.is_none() && spec.headers.is_empty() && spec.query.is_empty() => {}
            (Some(text), _) => self
                .by_expression
                .extend(Expression::shared(text).map(|expression| (expression, spec))),
            (None, PathMatch::Exact(path) | PathMatch::Prefix(path)) => self
                .by_path
                .entry(path.trim_end_matches('/'))
                .or_default()
                .push(spec),
            (None, _) => {}
        }
    }

    /// At least those that hold for a path, without those that repeat the conditions of another. At most one above the limit.
    fn of(&self, path: &str) -> Vec<&'a RouteMatch> {
        let literal = ancestors(path)
            .filter_map(|wider| self.by_path.get(wider))
            .flatten();
        let by_expression = self
            .by_expression
            .iter()
            .filter(|(expression, _)| matches(expression, path));
        let mut distinct: Vec<&RouteMatch> = Vec::new();
        for one in literal.chain(by_expression.map(|(_, one)| one)) {
            let is_equal = |other: &&RouteMatch| {
                (&one.method, &one.headers, &one.query)
                    == (&other.method, &other.headers, &other.query)
            };
            if distinct.len() <= CONDITIONAL_MAX && !distinct.iter().any(is_equal) {
                distinct.push(one);
            }
        }
        distinct
    }
}

fn value_conditions(of: &RouteMatch) -> impl Iterator<Item = (FieldName, &ValuePattern)> {
    let named =
        |name: fn(String) -> FieldName| move |condition: &ValueMatch| name(condition.name.clone());
    let names = of
        .headers
        .iter()
        .map(named(FieldName::Header))
        .chain(of.query.iter().map(named(FieldName::Parameter)));
    names.zip(
        of.headers
            .iter()
            .chain(&of.query)
            .map(|condition| &condition.value),
    )
}

impl Fields {
    /// Those for which both matches hold, from the examples of each field. At most one above the limit.
    fn for_pair(pair: [&RouteMatch; 2], values: &BTreeMap<&FieldName, Vec<String>>) -> Vec<Self> {
        let [one, other] = pair.map(|of| of.method.clone());
        if one.is_some() && other.is_some() && one != other {
            return Vec::new();
        }
        let mut patterns = BTreeMap::<FieldName, Vec<&ValuePattern>>::new();
        for (name, pattern) in pair.into_iter().flat_map(value_conditions) {
            patterns.entry(name).or_default().push(pattern);
        }
        let mut all = vec![Self {
            method: one.or(other),
            values: BTreeMap::new(),
        }];
        for (name, patterns) in patterns {
            let fitting = values[&name]
                .iter()
                .filter(|value| patterns.iter().all(|pattern| holds(pattern, value)));
            let combinations =
                fitting.flat_map(|value| all.iter().map(move |fields| (fields.clone(), value)));
            all = Vec::from_iter(combinations.take(COMBINATIONS_MAX + 1).map(
                |(mut fields, value)| {
                    fields.values.insert(name.clone(), value.clone());
                    fields
                },
            ));
        }
        all
    }

    fn request(
        &self,
        base: &Request,
        path: &str,
        other_method: &str,
        has_matching_body: bool,
    ) -> Request {
        let method = self.method.as_deref().unwrap_or(other_method).to_owned();
        let mut request = Request {
            path: path.to_owned(),
            method,
            has_matching_body,
            ..base.clone()
        };
        for (name, value) in &self.values {
            match name {
                FieldName::Header(name) => request.headers.insert(name.clone(), value.clone()),
                FieldName::Parameter(name) => {
                    request.parameters.insert(name.clone(), value.clone())
                }
            };
        }
        request
    }
}

fn holds(pattern: &ValuePattern, value: &str) -> bool {
    match pattern {
        ValuePattern::Exact(exact) => exact == value,
        ValuePattern::Regex(text) => {
            Expression::shared(text).is_ok_and(|expression| matches(&expression, value))
        }
        _ => false,
    }
}
