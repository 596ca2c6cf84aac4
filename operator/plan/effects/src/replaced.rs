//! The rules and listeners that recent commits have replaced.
//!
//! A tool such as `kubectl` sends the two halves of a move as separate changes. The state before
//! the first half must still count as committed when the second one arrives.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use api::GatewayKey;
use api::ingress::is_derived_name;
use api_snapshot::config::ListenerSpec;
use api_snapshot::{GatewayEntry, GatewayEntryKey};

use crate::areas::{hosts, selection, wider_hosts};
use crate::side::{Action, action, answer};
use crate::{Areas, SharedHost, State};

/// A tool that deletes a route and creates its successor needs less time.
const AGE_MAX: Duration = Duration::from_secs(60);
/// Entries that are remembered beyond the commit that replaces them.
const ENTRIES_MAX: usize = 1000;
/// The newest commits with other listeners whose earlier states are restored.
const LISTENER_CHANGES_MAX: usize = 4;
/// The newest commits with other rules whose earlier states are restored. A move has two commits.
const RULE_CHANGES_MAX: usize = 2;

/// The recent changes of entries that can cost requests their route or their backend.
#[derive(Debug, Default, Clone)]
pub struct ReplacedEntries {
    all: VecDeque<Replaced>,
    /// The number of the current commit.
    commit: u64,
    now: Duration,
}

#[derive(Debug, Clone)]
struct Replaced {
    commit: u64,
    at: Duration,
    gateway: GatewayKey,
    key: GatewayEntryKey,
    /// `None` if the entry is new, or has served nothing.
    old: Option<GatewayEntry>,
    /// The requests that the change can affect.
    areas: Areas,
}

/// What a rule does for its requests, from the worst to the best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum RuleEffect {
    Fails,
    Answers,
    Forwards,
}

impl ReplacedEntries {
    /// Begins the next commit, and forgets the old ones.
    pub fn begin_commit(&mut self, now: Duration) {
        (self.commit, self.now) = (self.commit + 1, now);
        self.all.drain(..self.all.len().saturating_sub(ENTRIES_MAX));
        while self
            .all
            .pop_front_if(|old| old.at + AGE_MAX < now)
            .is_some()
        {}
    }

    /// Remembers the change of a rule or a listener, unless it cannot harm any request.
    pub fn note(
        &mut self,
        gateway: &GatewayKey,
        key: &GatewayEntryKey,
        mut old: Option<GatewayEntry>,
        new: Option<&GatewayEntry>,
    ) {
        let mut areas = Areas::default();
        match key {
            GatewayEntryKey::Listener(_) => {
                let [before, after] = [old.as_ref(), new].map(listener);
                if before.map(request_selector) != after.map(request_selector) {
                    for listener in before.into_iter().chain(after) {
                        areas.add_place(listener.hostname.as_deref(), "/");
                    }
                }
            }
            GatewayEntryKey::Rule(..) => {
                let [before, after] = [old.as_ref(), new].map(|rule| rule.map(effect_of));
                // `None` orders below `Fails`, so a removal counts as worse.
                if after >= before && has_same_requests(old.as_ref(), new) {
                    return;
                }
                old.take_if(|_| before == Some(RuleEffect::Fails));
                let failing = new.filter(|_| after == Some(RuleEffect::Fails));
                old.iter().chain(failing).for_each(|rule| areas.add(rule));
            }
            _ => {}
        }
        if !areas.is_empty() {
            self.all.push_back(Replaced {
                commit: self.commit,
                at: self.now,
                gateway: gateway.clone(),
                key: key.clone(),
                old,
                areas,
            });
        }
    }

    /// The number of the current commit. The first one is 1.
    pub fn commit_number(&self) -> u64 {
        self.commit
    }

    /// Forgets the changes of these Gateways.
    pub fn forget_gateways(&mut self, gateways: &BTreeSet<&GatewayKey>) {
        if !gateways.is_empty() {
            self.all.retain(|old| !gateways.contains(&old.gateway));
        }
    }

    /// Whether the changes include a listener of a Gateway.
    pub fn has_listener_of(&self, gateway: &GatewayKey) -> bool {
        let mut own = self.all.iter().filter(|old| old.gateway == *gateway);
        own.any(|old| matches!(old.key, GatewayEntryKey::Listener(_)))
    }

    /// The requests that the changes can affect.
    pub fn areas(&self) -> BTreeMap<&GatewayKey, Areas> {
        let mut all = BTreeMap::<_, Areas>::new();
        for old in &self.all {
            all.entry(&old.gateway).or_default().extend(&old.areas);
        }
        all
    }

    /// The states that preceded `served`: one with all replaced rules, and one before each of the
    /// last changes of listeners and rules. Only the Gateways of the `live` state count, and only the commits
    /// `after` the one with this number.
    pub fn earlier_states(&self, served: &State, live: &State, after: u64) -> Vec<State> {
        let is_listener = |old: &Replaced| matches!(old.key, GatewayEntryKey::Listener(_));
        let all = self.all.iter().filter(|old| old.commit > after);
        let commits = |of_listeners: bool| -> BTreeSet<u64> {
            let own = all
                .clone()
                .filter(|old| is_listener(old) == of_listeners && live.contains_key(&old.gateway));
            own.map(|old| old.commit).collect()
        };
        let mut firsts: BTreeSet<u64> = commits(true)
            .into_iter()
            .rev()
            .take(LISTENER_CHANGES_MAX)
            .collect();
        // The old version of a rule can have fewer requests than the one that has replaced it. The
        // state with all replaced rules stands for the oldest commit.
        firsts.extend(
            commits(false)
                .into_iter()
                .skip(1)
                .rev()
                .take(RULE_CHANGES_MAX),
        );
        let before_commits = firsts.into_iter().rev().map(|first| {
            let undone = self.all.iter().rev().take_while(|old| old.commit >= first);
            restore(undone, served, live)
        });
        let rules = all.filter(|old| !is_listener(old));
        let states = before_commits.chain([restore(rules, served, live)]);
        states.flatten().collect()
    }
}

/// `None` if none of the entries is of a Gateway in the live state.
fn restore<'a>(
    replaced: impl Iterator<Item = &'a Replaced>,
    served: &State,
    live: &State,
) -> Option<State> {
    let members = LazyCell::new(|| members_by_hostname(live));
    let mut earlier = None;
    for Replaced {
        gateway: origin,
        key,
        old,
        ..
    } in replaced
    {
        let mut gateways = BTreeSet::new();
        // A wildcard can replace the host of an Ingress, or the reverse.
        if let (GatewayEntryKey::Rule(route, _), Some(rule)) = (key, old)
            && is_derived_name(&route.name)
        {
            gateways.extend(overlapping(&members, rule));
            gateways.retain(|other| !(served.contains_key(*other) && served.contains_key(origin)));
        }
        gateways.extend(live.contains_key(origin).then_some(origin));
        for gateway in gateways {
            // The last Ingress of a host takes its Gateway along.
            let without_rules = || {
                let mut entries = live.get(gateway).cloned().unwrap_or_default();
                entries.retain(|key, _| !matches!(key, GatewayEntryKey::Rule(..)));
                entries
            };
            let state = earlier.get_or_insert_with(|| served.clone());
            let entries = state.entry(gateway.clone()).or_insert_with(without_rules);
            match old {
                Some(entry) => entries.insert(key.clone(), entry.clone()),
                // A rule that serves now stays.
                None if entries.get(key).map(effect_of) > Some(RuleEffect::Fails) => None,
                None => entries.remove(key),
            };
        }
    }
    earlier
}

fn listener(entry: Option<&GatewayEntry>) -> Option<&ListenerSpec> {
    match entry? {
        GatewayEntry::Listener(listener) => Some(listener),
        _ => None,
    }
}

/// All that decides which requests a listener gives to its rules.
fn request_selector(listener: &ListenerSpec) -> impl PartialEq {
    let answers = answer(&listener.filters).is_some();
    (
        listener.port,
        listener.protocol,
        &listener.hostname,
        answers,
    )
}

fn effect_of(rule: &GatewayEntry) -> RuleEffect {
    match action(rule) {
        (Action::Forward(all), _) if all.iter().any(|(backend, _)| backend.is_some()) => {
            RuleEffect::Forwards
        }
        (Action::Respond(_), None) => RuleEffect::Answers,
        _ => RuleEffect::Fails,
    }
}

fn has_same_requests(old: Option<&GatewayEntry>, new: Option<&GatewayEntry>) -> bool {
    match (old, new) {
        (Some(GatewayEntry::Rule(old)), Some(GatewayEntry::Rule(new))) => {
            selection(old) == selection(new)
        }
        (Some(old), Some(new)) => old.attachments() == new.attachments(),
        _ => false,
    }
}

/// The empty hostname stands for all hosts.
type Members<'a> = BTreeMap<String, &'a GatewayKey>;

fn members_by_hostname(state: &State) -> Members<'_> {
    let hosts = state.iter().flat_map(|(gateway, entries)| {
        let hosts = SharedHost::all_of(entries).into_iter();
        hosts.map(move |host| (host.hostname.unwrap_or_default(), gateway))
    });
    hosts.collect()
}

/// The members that have a host in common with a rule. Cost: O(members) only for a wildcard.
fn overlapping<'a>(members: &Members<'a>, rule: &GatewayEntry) -> Vec<&'a GatewayKey> {
    let mut found = Vec::new();
    for host in hosts(rule).map(|host| host.host.as_deref().unwrap_or("*")) {
        found.extend(wider_hosts(host).filter_map(|name| members.get(&name)));
        if let Some(suffix) = host.strip_prefix('*') {
            let narrower = members.iter().filter(|(name, _)| name.ends_with(suffix));
            found.extend(narrower.map(|(_, gateway)| gateway));
        }
    }
    found
}
