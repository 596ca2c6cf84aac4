//! Rules that forward connections, for TCPRoutes and TLSRoutes.

use std::cmp::Ordering;
use std::sync::Arc;

use api::{ListenerKey, RouteKey, Timestamp};
use api_snapshot::SetHash;
use api_snapshot::config::{AttachedHost, Attachment, BackendTarget, StreamRuleSpec};

use crate::host_map::HostMap;
use crate::order::{HostRank, full_name, host_rank};
use crate::policy::{RulePlace, RulePolicies};
use crate::weight::pick;

/// One rule of a TCPRoute or TLSRoute. `B` is the user's type for a backend.
#[derive(Debug, Clone)]
pub struct StreamRule<B> {
    /// The route.
    pub route: RouteKey,
    /// Its position in the route.
    pub index: u16,
    /// `rules[].name`.
    pub name: Option<String>,
    /// Its connections, for stages.
    pub counters: Arc<crate::RouteCounters>,
    /// Backends in order; `None` closes its share of the connections. With the sum of the weights up to and including
    /// each one.
    backends: Box<[(Option<B>, u64)]>,
    created_at: Timestamp,
    pub(crate) attachments: Box<[Attachment]>,
    pub(crate) policies: RulePolicies<B>,
    /// Hash of the entry, subtracted from the table's hash when the rule is removed.
    pub(crate) entry_hash: SetHash,
}

impl<B> StreamRule<B> {
    pub(crate) fn compile(
        route: RouteKey,
        index: u16,
        entry_hash: SetHash,
        spec: StreamRuleSpec,
        backends: &mut dyn FnMut(&BackendTarget) -> Option<B>,
    ) -> Self {
        let mut total = 0;
        let backends = spec.backends.iter().map(|backend| {
            total += u64::from(backend.weight);
            (backends(&backend.target), total)
        });
        Self {
            backends: backends.collect(),
            route,
            index,
            name: spec.name,
            counters: Arc::default(),
            created_at: spec.created_at,
            attachments: spec.attachments.into(),
            policies: RulePolicies::default(),
            entry_hash,
        }
    }

    /// Chooses a backend by weight from a uniformly distributed number. `None` if there is no backend with a weight, or
    /// if the chosen one is invalid.
    pub fn pick(&self, random: u64) -> Option<&B> {
        let weights = self.backends.iter().map(|(_, cumulative)| *cumulative);
        let total = self.backends.last()?.1;
        self.backends[pick(random, total, weights)?].0.as_ref()
    }

    /// Backends in order, each with its weight. `None` closes its share of the connections.
    pub fn backends(&self) -> impl Iterator<Item = (Option<&B>, u64)> {
        let mut before = 0;
        self.backends.iter().map(move |(backend, cumulative)| {
            let weight = cumulative - std::mem::replace(&mut before, *cumulative);
            (backend.as_ref(), weight)
        })
    }

    pub(crate) fn with_policies(&self, policies: RulePolicies<B>) -> Self
    where
        B: Clone,
    {
        Self {
            policies,
            ..self.clone()
        }
    }

    pub(crate) fn place(&self) -> RulePlace<'_> {
        RulePlace {
            route: &self.route,
            index: self.index,
            name: self.name.as_deref(),
            attachments: &self.attachments,
            filters: crate::policy::EarlyFilters::default(),
        }
    }
}

/// A rule under one host name, for the listeners of one of its attachments.
#[derive(Debug)]
pub(crate) struct StreamCandidate<B> {
    /// Rank of the host name that the route specifies.
    rank: HostRank,
    /// Position of the attachment.
    attachment: usize,
    rule: Arc<StreamRule<B>>,
}

impl<B> Clone for StreamCandidate<B> {
    fn clone(&self) -> Self {
        Self {
            rank: self.rank,
            attachment: self.attachment,
            rule: Arc::clone(&self.rule),
        }
    }
}

/// Rules of a Gateway by host name, each list in order of precedence. Only the first of a listener gets connections; the
/// others follow when it is removed.
pub(crate) type StreamTable<B> = HostMap<Vec<StreamCandidate<B>>>;

impl<B> StreamTable<B> {
    pub(crate) fn insert(&mut self, rule: &Arc<StreamRule<B>>) {
        for (attachment, host) in hosts(rule) {
            let new = StreamCandidate {
                rank: host_rank(host.route_host.as_deref()),
                attachment,
                rule: Arc::clone(rule),
            };
            self.change(host.host.as_deref(), |all| {
                let mut all = all.unwrap_or_default();
                let at = all.partition_point(|other| precedence(other, &new).is_lt());
                all.insert(at, new);
                Some(all)
            });
        }
    }

    pub(crate) fn remove(&mut self, rule: &Arc<StreamRule<B>>) {
        for (_, host) in hosts(rule) {
            self.change(host.host.as_deref(), |all| {
                let mut all = all?;
                all.retain(|other| !Arc::ptr_eq(&other.rule, rule));
                (!all.is_empty()).then_some(all)
            });
        }
    }

    /// The rules for connections of a listener with a server name, in order of precedence. The name is empty for connections
    /// without one.
    pub(crate) fn rules(
        &self,
        listener: &ListenerKey,
        server_name: &str,
    ) -> impl Iterator<Item = &Arc<StreamRule<B>>> {
        let is_attached = |of: &&StreamCandidate<B>| {
            let attachment = &of.rule.attachments[of.attachment];
            attachment.includes(listener)
        };
        let candidates = self.matching(server_name).flatten();
        candidates.filter(is_attached).map(|found| &found.rule)
    }
}

/// The hosts of a rule, each with the position of its attachment.
fn hosts<B>(rule: &StreamRule<B>) -> impl Iterator<Item = (usize, &AttachedHost)> {
    let attachments = rule.attachments.iter().enumerate();
    attachments.flat_map(|(at, attachment)| attachment.hosts.iter().map(move |host| (at, host)))
}

/// Precedence: the most specific host name of the route, then the oldest route, then names and positions.
fn precedence<B>(a: &StreamCandidate<B>, b: &StreamCandidate<B>) -> Ordering {
    let position = |rule: &StreamRule<B>| (rule.route.kind, rule.index);
    let by_rank = b.rank.cmp(&a.rank);
    let (a, b) = (&a.rule, &b.rule);
    by_rank
        .then_with(|| a.created_at.cmp(&b.created_at))
        .then_with(|| full_name(&a.route).cmp(full_name(&b.route)))
        .then_with(|| position(a).cmp(&position(b)))
}
