//! Facts that stay in the data plane for the connections of Gateways that have moved. [pure]
//!
//! The operator removes a fact only when no Gateway of this shard refers to it, and revokes a credential with a new value. A later removal
//! therefore changes nothing for the Gateways that the shard still serves.
//!
//! The facts of a directory differ: their removal changes where requests go. They stay only if the shard loses the whole directory,
//! because it no longer serves the front or any member.

use std::collections::{HashMap, HashSet};
use std::time::Instant;

use api::GatewayKey;
use api_snapshot::config::GatewayEntry;
use api_snapshot::{FactKey, Op, decode};

/// Removed facts, with the time of their removal. Bound: the removals within the longest drain.
#[derive(Default)]
pub(super) struct RetainedFacts {
    facts: HashMap<FactKey, Instant>,
    /// The facts of lost directories, by their fronts.
    directories: HashMap<GatewayKey, (HashSet<FactKey>, Instant)>,
}

impl RetainedFacts {
    /// Keeps those of the removed facts that a drain needs, and returns the others. `is_served` tells whether the shard serves a
    /// front or one of its members.
    pub(super) fn keep(
        &mut self,
        mut removed: Vec<FactKey>,
        is_served: impl Fn(&GatewayKey) -> bool,
        now: Instant,
    ) -> Vec<FactKey> {
        let mut lost: HashMap<GatewayKey, HashSet<FactKey>> = HashMap::new();
        for key in &removed {
            if let FactKey::ShardedFront(front) = key
                && !is_served(front)
            {
                lost.insert(front.clone(), HashSet::new());
            }
        }
        let has_lost_directory = !lost.is_empty();
        removed.retain(|key| {
            if let Some(directory) = front_of(key).and_then(|front| lost.get_mut(front)) {
                directory.insert(key.clone());
            } else if is_needed_in_drain(key) || (has_lost_directory && *key == FactKey::Peers) {
                self.facts.insert(key.clone(), now);
            } else {
                return true;
            }
            false
        });
        for (front, mut keys) in lost {
            keys.extend(self.take_directory(&front));
            self.directories.insert(front, (keys, now));
        }
        removed
    }

    /// The fact has a value again.
    pub(super) fn cancel(&mut self, key: &FactKey) {
        self.facts.remove(key);
        if let Some((keys, _)) = front_of(key).and_then(|front| self.directories.get_mut(front)) {
            keys.remove(key);
        }
    }

    pub(super) fn len(&self) -> usize {
        let directories = self.directories.values().map(|(keys, _)| keys.len());
        self.facts.len() + directories.sum::<usize>()
    }

    /// Takes the facts that were removed before the oldest open drain began.
    pub(super) fn take_unused(&mut self, draining_since: Option<Instant>) -> Vec<FactKey> {
        let is_unused = |removed_at: Instant| draining_since.is_none_or(|since| removed_at < since);
        let facts = self.facts.extract_if(|_, at| is_unused(*at));
        let directories = self.directories.extract_if(|_, (_, at)| is_unused(*at));
        let directories = directories.flat_map(|(_, (keys, _))| keys);
        facts.map(|(key, _)| key).chain(directories).collect()
    }

    /// Takes the facts to which new entries refer. The operator has deleted these facts, so a retained value must not authenticate a client,
    /// or send it to a former member.
    pub(super) fn take_referenced(&mut self, gateway: &GatewayKey, ops: &[Op]) -> Vec<FactKey> {
        let mut taken = Vec::new();
        if self.facts.is_empty() && self.directories.is_empty() {
            return taken;
        }
        let values = ops.iter().filter_map(|op| op.value.as_ref());
        for entry in values.filter_map(|value| decode::<GatewayEntry>("entry", value).ok()) {
            let facts = entry.facts(gateway).into_iter();
            taken.extend(facts.filter(|key| self.facts.remove(key).is_some()));
            if let GatewayEntry::Gateway(spec) = &entry
                && let Some(sharing) = &spec.sharing
            {
                taken.extend(self.take_directory(sharing.front().unwrap_or(gateway)));
            }
        }
        taken
    }

    fn take_directory(&mut self, front: &GatewayKey) -> HashSet<FactKey> {
        let directory = self.directories.remove(front);
        directory.map(|(keys, _)| keys).unwrap_or_default()
    }
}

/// Whether handshakes or requests look up this kind of fact. Tables hold their backends and tenants themselves.
fn is_needed_in_drain(key: &FactKey) -> bool {
    matches!(
        key,
        FactKey::Certificate(_)
            | FactKey::TrustBundle(_)
            | FactKey::PolicyData(_)
            | FactKey::GatewaySecret(_)
    )
}

/// The front to whose directory a fact belongs.
fn front_of(key: &FactKey) -> Option<&GatewayKey> {
    match key {
        FactKey::ShardedFront(front)
        | FactKey::Member { front, .. }
        | FactKey::MemberNames { front, .. } => Some(front),
        _ => None,
    }
}
