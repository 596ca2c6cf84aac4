//! The recent changes of rules that can cost requests their backend. A held object that would serve those requests cannot wait.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use api::GatewayKey;
use api::ingress::is_derived_name;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_effects::{Areas, SharedHost, State, forwards};
use operator_translate::hostname::{covers, wider};

/// A tool that deletes a route and creates its successor needs less time.
const AGE_MAX: Duration = Duration::from_secs(60);
/// Rules that are remembered beyond the commit that removes them.
const RULES_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(crate) struct RemovedRules(VecDeque<(Duration, GatewayKey, GatewayEntryKey, RuleChange)>);

/// The old version of a rule if it had a backend, and the new one if it has none.
type RuleChange = [Option<GatewayEntry>; 2];

impl RemovedRules {
    /// Remembers a change that removes a backend from requests, or that gives requests to a rule without one.
    pub(crate) fn note(
        &mut self,
        now: Duration,
        gateway: &GatewayKey,
        key: &GatewayEntryKey,
        old: Option<GatewayEntry>,
        new: Option<&GatewayEntry>,
    ) {
        let has_same_requests = match (&old, new) {
            (Some(GatewayEntry::Rule(old)), Some(GatewayEntry::Rule(new)))
                if old.matches != new.matches =>
            {
                false
            }
            (Some(old), Some(new)) => old.attachments() == new.attachments(),
            _ => false,
        };
        let (had_backend, lacks_backend) = (
            old.as_ref().is_some_and(forwards),
            new.is_some_and(|new| !forwards(new)),
        );
        if (had_backend && lacks_backend) || !has_same_requests && (had_backend || lacks_backend) {
            let versions = [
                old.filter(|_| had_backend),
                new.filter(|_| lacks_backend).cloned(),
            ];
            self.0
                .push_back((now, gateway.clone(), key.clone(), versions));
        }
    }

    pub(crate) fn trim(&mut self, now: Duration) {
        self.0.drain(..self.0.len().saturating_sub(RULES_MAX));
        while self
            .0
            .pop_front_if(|(at, ..)| *at + AGE_MAX < now)
            .is_some()
        {}
    }

    pub(crate) fn areas(&self) -> BTreeMap<&GatewayKey, Areas> {
        let mut all = BTreeMap::<_, Areas>::new();
        for (_, gateway, _, versions) in &self.0 {
            let areas = all.entry(gateway).or_default();
            versions.iter().flatten().for_each(|rule| areas.add(rule));
        }
        all
    }

    /// The served state as it was before these changes. `None` if none of them is of a Gateway in the live state.
    pub(crate) fn restored_in(&self, served: &State, live: &State) -> Option<State> {
        let members = LazyCell::new(|| members_by_hostname(live));
        let mut rules = self.0.iter().flat_map(|(_, origin, key, [old, _])| {
            // A wildcard can replace the host of an Ingress, or the reverse.
            let of_ingress = old.iter().filter(|_| matches!(key, GatewayEntryKey::Rule(route, _) if is_derived_name(&route.name)));
            let mut gateways = BTreeSet::from_iter(of_ingress.flat_map(|rule| overlapping(&members, rule)));
            gateways.retain(|other| !(served.contains_key(other) && served.contains_key(origin)));
            gateways.extend(live.contains_key(origin).then_some(origin));
            gateways.into_iter().map(move |gateway| (gateway, key, old))
        }).peekable();
        rules.peek()?;
        let mut earlier = served.clone();
        for (gateway, key, old) in rules {
            // The last Ingress of a host takes its Gateway along.
            let without_rules = || {
                let mut entries = live.get(gateway).cloned().unwrap_or_default();
                entries.retain(|key, _| !matches!(key, GatewayEntryKey::Rule(..)));
                entries
            };
            let entries = earlier.entry(gateway.clone()).or_insert_with(without_rules);
            match old {
                Some(rule) => entries.insert(key.clone(), rule.clone()),
                None if entries.get(key).is_some_and(forwards) => None,
                None => entries.remove(key),
            };
        }
        Some(earlier)
    }
}

/// `None` stands for all hosts.
type Members<'a> = BTreeMap<Option<String>, &'a GatewayKey>;

fn members_by_hostname(state: &State) -> Members<'_> {
    let hosts = state.iter().flat_map(|(gateway, entries)| {
        SharedHost::all_of(entries)
            .into_iter()
            .map(move |host| (host.hostname, gateway))
    });
    hosts.collect()
}

/// The members that have a host in common with a rule. Cost: O(members) only for a wildcard.
fn overlapping<'a>(members: &Members<'a>, rule: &GatewayEntry) -> Vec<&'a GatewayKey> {
    let hosts = rule
        .attachments()
        .iter()
        .flat_map(|attachment| &attachment.hosts);
    let mut found = Vec::new();
    for host in hosts.map(|host| host.host.as_deref().unwrap_or("*")) {
        found.extend(
            wider(host)
                .chain([Some(host.to_owned())])
                .filter_map(|name| members.get(&name)),
        );
        if host.starts_with('*') {
            let narrower = members
                .iter()
                .filter(|(name, _)| name.as_ref().is_some_and(|name| covers(host, name)));
            found.extend(narrower.map(|(_, gateway)| gateway));
        }
    }
    found
}
