//! The recent changes of rules that can cost requests their backend. A held object that would serve those requests cannot wait.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use api::GatewayKey;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_effects::{Areas, SharedHost, State, forwards};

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
        let mut rules = self
            .0
            .iter()
            .flat_map(|(_, origin, key, [old, _])| {
                let own = live.contains_key(origin).then_some(origin);
                let gateways =
                    own.into_iter()
                        .chain(other_hosts(origin, key, old.as_ref(), served, live));
                gateways.map(move |gateway| (gateway, key, old))
            })
            .peekable();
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

/// The other Gateways that can get the requests of a removed rule of an Ingress: a wildcard that replaces its host, or the reverse.
fn other_hosts<'a>(
    origin: &GatewayKey,
    key: &GatewayEntryKey,
    rule: Option<&GatewayEntry>,
    served: &State,
    live: &'a State,
) -> Vec<&'a GatewayKey> {
    let mut areas = Areas::default();
    match (key, rule) {
        (GatewayEntryKey::Rule(route, _), Some(rule))
            if api::ingress::is_derived_name(&route.name) =>
        {
            areas.add(rule);
        }
        _ => return Vec::new(),
    }
    let others = live.iter().filter(|(gateway, entries)| {
        *gateway != origin
            && !(served.contains_key(gateway) && served.contains_key(origin))
            && SharedHost::all_of(entries)
                .iter()
                .any(|host| areas.has_host(host.hostname.as_deref()))
    });
    others.map(|(gateway, _)| gateway).collect()
}
