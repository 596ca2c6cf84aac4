//! The hosts and paths whose requests a change can affect.

use std::collections::{BTreeMap, BTreeSet};

use api::{Kind, RouteKey};
use api_snapshot::config::{
    AttachedHost, ClientField, ClientIp, Filter, ListenerSpec, PathMatch, RuleSpec,
};
use api_snapshot::protection::Restriction;
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use crate::Entries;
use crate::hidden::PRECEDING_FAILURE;

/// Some hosts of a Gateway, each with some paths and all below them.
#[derive(Debug, Default, Clone)]
pub struct Areas {
    is_everything: bool,
    /// A path has no final slash, so the root is empty. The empty host stands for all.
    paths: BTreeMap<String, BTreeMap<String, Rank>>,
    changed_routes: BTreeSet<RouteKey>,
}

/// Which rules take their requests from the changed matches of an area.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Rank {
    /// Those with a longer prefix or an exact path, if their route has this hostname too.
    BelowLongerPaths(Option<String>),
    Unknown,
}

impl Areas {
    /// All requests.
    pub fn everything() -> Self {
        Self {
            is_everything: true,
            ..Self::default()
        }
    }

    /// The areas of the entries that differ.
    pub fn between(before: &Entries, after: &Entries) -> Self {
        let mut areas = Self::default();
        let (mut with_other_policies, mut guests) = (BTreeSet::new(), BTreeSet::new());
        for (key, entry) in differing(before, after) {
            match (key, entry) {
                (GatewayEntryKey::Rule(route, _), _) => {
                    areas.changed_routes.insert(route.clone());
                    areas.add_rule(entry);
                }
                (_, GatewayEntry::Policy(policy)) if policy.target.route().is_some() => {
                    with_other_policies.extend(policy.target.route());
                }
                (_, GatewayEntry::Policy(policy)) if policy.target.guest().is_some() => {
                    guests.extend(policy.target.guest());
                }
                (_, GatewayEntry::Gateway(_)) => {}
                _ => areas.is_everything = true,
            }
        }
        for route in with_other_policies {
            for (_, rule) in rules_of(before, route).chain(rules_of(after, route)) {
                areas.add_rule(rule);
            }
        }
        for namespace in guests {
            for rule in rules_in(before, namespace).chain(rules_in(after, namespace)) {
                areas.add_rule(rule);
            }
        }
        areas
    }

    /// Adds the areas of a rule. Any other entry adds all requests.
    pub fn add(&mut self, entry: &GatewayEntry) {
        match entry {
            GatewayEntry::Rule(_) | GatewayEntry::StreamRule(_) => self.add_rule(entry),
            _ => self.is_everything = true,
        }
    }

    /// Adds the requests for a hostname whose paths begin with the complete segments of a text.
    pub fn add_place(&mut self, host: Option<&str>, path: &str) {
        self.insert(
            host,
            literal_segments(&format!("{}/", path.trim_end_matches('/'))),
            Rank::Unknown,
        );
    }

    /// Adds other areas.
    pub fn extend(&mut self, other: &Self) {
        self.is_everything |= other.is_everything;
        for (host, paths) in &other.paths {
            paths
                .iter()
                .for_each(|(path, rank)| self.insert(Some(host), path, rank.clone()));
        }
    }

    /// Returns these areas, which now also [select](Self::selects) the rules for longer paths.
    #[must_use]
    pub fn with_longer_paths(mut self) -> Self {
        let ranks = self.paths.values_mut().flat_map(BTreeMap::values_mut);
        ranks.for_each(|rank| *rank = Rank::Unknown);
        self
    }

    fn add_rule(&mut self, rule: &GatewayEntry) {
        for host in hosts(rule) {
            for (path, is_literal) in paths(rule) {
                let rank = match is_literal {
                    true => Rank::BelowLongerPaths(host.route_host.clone()),
                    false => Rank::Unknown,
                };
                self.insert(host.host.as_deref(), path, rank);
            }
        }
    }

    fn insert(&mut self, host: Option<&str>, path: &str, rank: Rank) {
        let paths = self
            .paths
            .entry(host.unwrap_or_default().to_owned())
            .or_default();
        let known = paths.entry(path.to_owned()).or_insert_with(|| rank.clone());
        if *known != rank {
            *known = Rank::Unknown;
        }
    }

    /// Whether they have no request.
    pub fn is_empty(&self) -> bool {
        !self.is_everything && self.paths.is_empty()
    }

    /// Whether a listener or a policy above the routes has changed.
    pub fn is_everything(&self) -> bool {
        self.is_everything
    }

    /// Whether they have a request for a hostname. `None` stands for all hosts.
    pub fn has_host(&self, host: Option<&str>) -> bool {
        self.is_everything || self.of_host(host).next().is_some()
    }

    /// Whether both have a request in common. Cost: O(the areas of `other`).
    pub fn overlaps(&self, other: &Self) -> bool {
        let has_place = |host: &str, path: &str| {
            let mut own = self.of_host(Some(host).filter(|host| !host.is_empty()));
            own.any(|(_, paths)| {
                has_below(paths, path) || ancestors(path).any(|wider| paths.contains_key(wider))
            })
        };
        match (self.is_everything, other.is_everything) {
            (false, false) => other
                .paths
                .iter()
                .any(|(host, paths)| paths.keys().any(|path| has_place(host, path))),
            _ => !self.is_empty() && !other.is_empty(),
        }
    }

    /// Whether a comparison needs this rule. It does not need one that takes its requests in both states, so the change of a rule for `/`
    /// does not cost O(paths of its host).
    pub fn selects(&self, rule: &GatewayEntry) -> bool {
        let overlaps = |host: &AttachedHost, (path, is_literal): (&str, bool)| {
            self.of_host(host.host.as_deref()).any(|(area_host, paths)| {
                let wins = |wider: &str, rank: &Rank| {
                    is_literal
                        && wider != path
                        && area_host == host.host.as_deref().unwrap_or_default()
                        && matches!(rank, Rank::BelowLongerPaths(route_host) if *route_host == host.route_host)
                };
                has_below(paths, path) || ancestors(path).any(|wider| paths.get(wider).is_some_and(|rank| !wins(wider, rank)))
            })
        };
        self.is_everything || hosts(rule).any(|host| paths(rule).any(|path| overlaps(host, path)))
    }

    /// Whether they have this request.
    pub(crate) fn contains(&self, host: &str, path: &str) -> bool {
        self.is_everything
            || self
                .of_host(Some(host))
                .any(|(_, paths)| ancestors(path).any(|wider| paths.contains_key(wider)))
    }

    /// The routes with other rules.
    pub(crate) fn changed_routes(&self) -> &BTreeSet<RouteKey> {
        &self.changed_routes
    }

    /// False if no request of this Gateway can lose a restriction, whichever rules the entries lack.
    pub fn changes_restrictions_or_routing(before: &Entries, after: &Entries) -> bool {
        let protects =
            |entry: &GatewayEntry| !entry.restrictions().is_empty() || is_exemption(entry);
        let has_same_effect = |old: &GatewayEntry, new: &GatewayEntry| {
            old.restrictions() == new.restrictions()
                && match (old, new) {
                    (GatewayEntry::Rule(old), GatewayEntry::Rule(new)) => {
                        selection(old) == selection(new)
                            && forwards(old) == forwards(new)
                            && guarded_order(old).eq(guarded_order(new))
                    }
                    (GatewayEntry::Policy(old), GatewayEntry::Policy(new)) => {
                        (&old.target, &old.merging) == (&new.target, &new.merging)
                    }
                    (GatewayEntry::StreamRule(old), GatewayEntry::StreamRule(new)) => {
                        old.attachments == new.attachments
                    }
                    (old, new) => old == new || matches!(old, GatewayEntry::Gateway(_)),
                }
        };
        differing(before, after).any(|(key, entry)| match (before.get(key), after.get(key)) {
            (Some(old), Some(new)) => !has_same_effect(old, new),
            _ => !matches!(entry, GatewayEntry::Policy(_)) || protects(entry),
        })
    }

    /// Whether requests that were not compared can have lost a restriction.
    pub(crate) fn can_lose_restrictions(&self, before: &Entries, after: &Entries) -> bool {
        let differs_between_rules = |(key, entry): (&GatewayEntryKey, &GatewayEntry)| match entry {
            _ if entry.restrictions().is_empty() && !is_exemption(entry) => false,
            GatewayEntry::Rule(_) | GatewayEntry::StreamRule(_) => self.selects(entry),
            GatewayEntry::Policy(policy) if let Some(route) = policy.target.route() => {
                rules_of(before, route)
                    .chain(rules_of(after, route))
                    .any(|(_, rule)| self.selects(rule))
            }
            GatewayEntry::Policy(policy) if let Some(namespace) = policy.target.guest() => {
                rules_in(before, namespace)
                    .chain(rules_in(after, namespace))
                    .any(|rule| self.selects(rule))
            }
            _ => before.get(key) != after.get(key),
        };
        let changes_inputs = |(key, old): (&GatewayEntryKey, &GatewayEntry)| {
            let (GatewayEntry::Listener(old), Some(GatewayEntry::Listener(new))) =
                (old, after.get(key))
            else {
                return false;
            };
            address_source(old) != address_source(new) || old.filters != new.filters
        };
        let has_input = |entry: &GatewayEntry| {
            let mut restrictions = entry.restrictions().into_iter();
            restrictions.any(|guard| guard.reads_client_address() || guard.reads_request())
        };
        Self::changes_restrictions_or_routing(before, after)
            && (before.iter().chain(after).any(differs_between_rules)
                || before.iter().any(changes_inputs) && before.values().any(has_input))
    }

    /// The areas whose hostname has a host in common with this one.
    fn of_host<'a>(
        &'a self,
        host: Option<&'a str>,
    ) -> impl Iterator<Item = (&'a str, &'a BTreeMap<String, Rank>)> {
        let suffix = host.map_or(Some(""), |host| host.strip_prefix('*'));
        let all = suffix
            .into_iter()
            .flat_map(|suffix| self.paths.iter().map(move |area| (area, suffix)));
        let narrower = all.filter_map(|(area, suffix)| area.0.ends_with(suffix).then_some(area));
        let wider = host
            .into_iter()
            .flat_map(wider_hosts)
            .filter_map(|wider| self.paths.get_key_value(&wider));
        narrower
            .chain(wider)
            .map(|(host, paths)| (host.as_str(), paths))
    }
}

/// The hostname, and all that match each of its hosts. The empty one stands for all hosts.
pub(crate) fn wider_hosts(host: &str) -> impl Iterator<Item = String> {
    let labels = host.strip_prefix("*.").unwrap_or(host);
    let wildcards = labels
        .match_indices('.')
        .map(|(at, _)| format!("*{}", &labels[at..]));
    [host.to_owned()]
        .into_iter()
        .chain(wildcards)
        .chain([String::new()])
}

/// The path, and those of the prefixes that match it.
pub(crate) fn ancestors(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/')
        .map(|(at, _)| &path[..at])
        .chain([path])
}

fn has_below(paths: &BTreeMap<String, Rank>, path: &str) -> bool {
    let start = format!("{path}/");
    paths
        .range(start.clone()..)
        .next()
        .is_some_and(|(other, _)| other.starts_with(&start))
}

/// Both versions of each entry that differs.
fn differing<'a>(
    before: &'a Entries,
    after: &'a Entries,
) -> impl Iterator<Item = (&'a GatewayEntryKey, &'a GatewayEntry)> {
    let only_in = |one: &'a Entries, other: &'a Entries| {
        one.iter()
            .filter(move |(key, entry)| other.get(key) != Some(entry))
    };
    only_in(before, after).chain(only_in(after, before))
}

pub(crate) fn rules_of<'a>(
    entries: &'a Entries,
    route: &RouteKey,
) -> impl Iterator<Item = (&'a GatewayEntryKey, &'a GatewayEntry)> + use<'a> {
    entries.range(
        GatewayEntryKey::Rule(route.clone(), 0)..=GatewayEntryKey::Rule(route.clone(), u16::MAX),
    )
}

/// The rules of all routes of a namespace. Cost: O(these rules + log entries).
fn rules_in<'a>(
    entries: &'a Entries,
    namespace: &'a str,
) -> impl Iterator<Item = &'a GatewayEntry> {
    Kind::ALL.iter().filter_map(|kind| kind.route()).flat_map(move |kind| {
        let later = entries.range(GatewayEntryKey::Rule(RouteKey::new(kind, namespace, ""), 0)..);
        later.map_while(move |(key, rule)| {
            matches!(key, GatewayEntryKey::Rule(route, _) if route.kind == kind && route.namespace.as_str() == namespace)
                .then_some(rule)
        })
    })
}

/// A guest lacks the policies of the Gateway's Tenant.
fn is_exemption(entry: &GatewayEntry) -> bool {
    matches!(entry, GatewayEntry::Policy(policy) if !policy.merging.disabled.is_empty() || policy.target.guest().is_some())
}

/// All that decides which requests a rule gets, and which policies.
pub(crate) fn selection(rule: &RuleSpec) -> impl PartialEq {
    let body = rule
        .filters
        .iter()
        .find(|filter| matches!(filter, Filter::BodyMatch(_)));
    (
        &rule.name,
        rule.created_at,
        &rule.attachments,
        &rule.matches,
        &rule.grpc,
        &rule.widened,
        body,
        rule.filters.contains(&PRECEDING_FAILURE),
    )
}

/// The restrictions that read the request, and the filters that change it before the last of them.
fn guarded_order(rule: &RuleSpec) -> impl Iterator<Item = &Filter> {
    let reads = |filter: &Filter| filter.restrictions().iter().any(Restriction::reads_request);
    let end = rule.filters.iter().rposition(reads).map_or(0, |at| at + 1);
    let guarded = rule.filters[..end].iter();
    guarded.filter(move |filter| filter.changes_request() || reads(filter))
}

/// The settings that decide which address a client has.
pub(crate) fn address_source(listener: &ListenerSpec) -> Vec<&ClientField> {
    let fields = listener.client_settings.iter();
    let sources = fields.map(|setting| &setting.field).filter(|field| {
        matches!(field, ClientField::ProxyProtocol(Some(_)))
            || matches!(field, ClientField::ClientIp(source) if *source != ClientIp::Connection)
    });
    sources.collect()
}

fn forwards(rule: &RuleSpec) -> bool {
    !rule.backends.is_empty()
}

pub(crate) fn hosts(rule: &GatewayEntry) -> impl Iterator<Item = &AttachedHost> {
    rule.attachments()
        .iter()
        .flat_map(|attachment| &attachment.hosts)
}

/// For each match, a path below which all its requests are, and whether that is its own path.
fn paths(rule: &GatewayEntry) -> impl Iterator<Item = (&str, bool)> {
    let matches = match rule {
        GatewayEntry::Rule(rule) => &rule.matches[..],
        _ => &[],
    };
    let paths = matches.iter().map(|one| match &one.path {
        PathMatch::Exact(path) | PathMatch::Prefix(path) => (path.trim_end_matches('/'), true),
        PathMatch::Regex(text) if !text.contains('|') => (literal_segments(text), false),
        _ => ("", false),
    });
    paths.chain(matches.is_empty().then_some(("", false)))
}

/// The complete segments before the first character that can have another meaning or spelling: `/a/b` for `/a/b/c.*`.
fn literal_segments(text: &str) -> &str {
    let is_literal = |byte: &u8| byte.is_ascii_alphanumeric() || b"/-_".contains(byte);
    let length = text.bytes().take_while(is_literal).count();
    // A repetition can make the last character optional.
    let is_repeated = text[length..].starts_with(['?', '*', '{']);
    let literal = &text[..length.saturating_sub(usize::from(is_repeated))];
    literal.rfind('/').map_or("", |end| &literal[..end])
}
