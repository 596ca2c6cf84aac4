//! The rules that users have removed recently. A held object that takes over their requests cannot wait.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use api::GatewayKey;
use api_snapshot::{GatewayEntry, GatewayEntryKey};
use operator_effects::{Areas, State};

/// A tool that deletes a route and creates its successor needs less time.
const AGE_MAX: Duration = Duration::from_secs(60);
/// Rules that are remembered beyond the commit that removes them.
const RULES_MAX: usize = 1000;

#[derive(Debug, Default)]
pub(crate) struct RemovedRules(VecDeque<(Duration, GatewayKey, GatewayEntryKey, GatewayEntry)>);

impl RemovedRules {
    /// Remembers a rule, unless its new version serves the same requests.
    pub(crate) fn note(
        &mut self,
        now: Duration,
        gateway: &GatewayKey,
        key: &GatewayEntryKey,
        old: GatewayEntry,
        new: Option<&GatewayEntry>,
    ) {
        let has_backend = |rule: &GatewayEntry| rule.backends().next().is_some();
        let has_same_requests = |new: &GatewayEntry| match (&old, new) {
            (GatewayEntry::Rule(old), GatewayEntry::Rule(new)) if old.matches != new.matches => {
                false
            }
            _ => old.attachments() == new.attachments(),
        };
        if has_backend(&old) && !new.is_some_and(|new| has_backend(new) && has_same_requests(new)) {
            self.0.push_back((now, gateway.clone(), key.clone(), old));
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
        self.0
            .iter()
            .for_each(|(_, gateway, _, rule)| all.entry(gateway).or_default().add(rule));
        all
    }

    /// The served state as it was with these rules. `None` if none of them is of a Gateway in the live state.
    pub(crate) fn restored_in(&self, served: &State, live: &State) -> Option<State> {
        let mut rules = self
            .0
            .iter()
            .filter(|(_, gateway, ..)| live.contains_key(gateway))
            .peekable();
        rules.peek()?;
        let mut earlier = served.clone();
        for (_, gateway, key, rule) in rules {
            // The last Ingress of a host takes its Gateway along.
            let without_rules = || {
                let mut entries = live.get(gateway).cloned().unwrap_or_default();
                entries.retain(|key, _| !matches!(key, GatewayEntryKey::Rule(..)));
                entries
            };
            earlier
                .entry(gateway.clone())
                .or_insert_with(without_rules)
                .insert(key.clone(), rule.clone());
        }
        Some(earlier)
    }
}
