//! The state of all shards, as reported by the replicas that they are connected to. [pure]
//!
//! Followers relay the events of their shards to the leader. The reports are stored, so that a new leader, a new relay and
//! an entry that is applied after its acknowledgement can use them. A shard that moves to another replica is connected to
//! both for a moment. Its newest connection determines its state; the older one is used only if the newest is lost.

use std::collections::BTreeMap;

use api::{GatewayKey, Revision, ShardId};
use api_compact::SortedMap;

use crate::event::{Event, Refusal, ShardLoad};

/// A replica of the operator.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Replica {
    /// This one.
    Local,
    /// Another one, by its Raft ID.
    Remote(u64),
}

/// The reports of all replicas. Bounded by the number of replicas and the Gateways on their shards.
#[derive(Debug, Default)]
pub(crate) struct ReplicaReports {
    replicas: BTreeMap<Replica, BTreeMap<ShardId, ShardReport>>,
    /// Replicas that a shard is connected to, the newest connection last.
    connections: BTreeMap<ShardId, Vec<Replica>>,
}

/// The state of one shard on its open stream.
#[derive(Debug, Default)]
struct ShardReport {
    gateways: SortedMap<GatewayKey, GatewayReport>,
    directories: Option<Revision>,
    load: Option<ShardLoad>,
}

/// The newest revisions of one Gateway on one shard.
#[derive(Debug, Default)]
struct GatewayReport {
    prepared: Revision,
    acknowledged: Revision,
    refused: Option<Refusal>,
}

impl ReplicaReports {
    /// Stores an event of a replica. Returns the events that this means for the rollout.
    pub(crate) fn apply(&mut self, replica: Replica, event: Event) -> Vec<Event> {
        let shard = match &event {
            Event::Restarted => return self.remove_replica(replica),
            Event::Connected(shard) => {
                let shards = self.replicas.entry(replica).or_default();
                shards.insert(*shard, ShardReport::default());
                let connections = self.connections.entry(*shard).or_default();
                connections.retain(|other| *other != replica);
                connections.push(replica);
                *shard
            }
            Event::Disconnected(shard) => return self.disconnected(replica, *shard),
            Event::Stuck(shard, _) => {
                let events = self.disconnected(replica, *shard);
                // Another connection of the shard can be that of a new process.
                let is_gone = events == [Event::Disconnected(*shard)];
                return if is_gone { vec![event] } else { events };
            }
            Event::Prepared(shard, gateway, revision) => {
                self.update(replica, *shard, gateway, |report| {
                    report.prepared = report.prepared.max(*revision);
                    report.clear_refusal(*revision);
                });
                *shard
            }
            Event::Acknowledged(shard, gateway, revision) => {
                self.update(replica, *shard, gateway, |report| {
                    report.acknowledged = report.acknowledged.max(*revision);
                    report.clear_refusal(*revision);
                });
                *shard
            }
            Event::Refused(refusal) => {
                self.update(replica, refusal.shard, &refusal.gateway, |report| {
                    report.refused = Some(refusal.clone());
                });
                refusal.shard
            }
            Event::Load(shard, load) => {
                if let Some(report) = self.report_mut(replica, *shard) {
                    report.load = Some(load.clone());
                }
                *shard
            }
            Event::Directories(shard, revision) => {
                if let Some(report) = self.report_mut(replica, *shard) {
                    report.directories = report.directories.max(Some(*revision));
                }
                *shard
            }
            Event::Busy(shard, ..) => *shard,
        };
        if self.newest_connection(shard) == Some(replica) {
            vec![event]
        } else {
            Vec::new()
        }
    }

    /// Discards the reports of a replica. Returns the resulting events.
    pub(crate) fn remove_replica(&mut self, replica: Replica) -> Vec<Event> {
        let shards = self.replicas.get(&replica).into_iter();
        let shards: Vec<ShardId> = shards.flat_map(BTreeMap::keys).copied().collect();
        let events = shards
            .into_iter()
            .flat_map(|shard| self.disconnected(replica, shard))
            .collect();
        self.replicas.remove(&replica);
        events
    }

    fn disconnected(&mut self, replica: Replica, shard: ShardId) -> Vec<Event> {
        if let Some(shards) = self.replicas.get_mut(&replica) {
            shards.remove(&shard);
        }
        let Some(connections) = self.connections.get_mut(&shard) else {
            return Vec::new();
        };
        let was_newest = connections.last() == Some(&replica);
        connections.retain(|other| *other != replica);
        let is_connected = !connections.is_empty();
        if !is_connected {
            self.connections.remove(&shard);
        }
        match (was_newest, is_connected) {
            (false, _) => Vec::new(),
            (true, false) => vec![Event::Disconnected(shard)],
            // The remaining connection determines the state now.
            (true, true) => self.shard_state(shard),
        }
    }

    fn report_mut(&mut self, replica: Replica, shard: ShardId) -> Option<&mut ShardReport> {
        self.replicas.get_mut(&replica)?.get_mut(&shard)
    }

    fn update(
        &mut self,
        replica: Replica,
        shard: ShardId,
        gateway: &GatewayKey,
        update: impl FnOnce(&mut GatewayReport),
    ) {
        if let Some(report) = self.report_mut(replica, shard) {
            match report.gateways.get_mut(gateway) {
                Some(report) => update(report),
                None => update(report.gateways.entry(gateway.clone()).or_default()),
            }
        }
    }

    fn newest_connection(&self, shard: ShardId) -> Option<Replica> {
        self.connections.get(&shard)?.last().copied()
    }

    /// The newest report of a shard.
    fn report(&self, shard: ShardId) -> Option<&ShardReport> {
        let replica = self.newest_connection(shard)?;
        self.replicas.get(&replica)?.get(&shard)
    }

    /// The state of all shards, as events for a new leader.
    pub(crate) fn all_events(&self) -> Vec<Event> {
        let shards = self.connections.keys();
        shards.flat_map(|shard| self.shard_state(*shard)).collect()
    }

    fn shard_state(&self, shard: ShardId) -> Vec<Event> {
        let report = self.report(shard);
        report.map_or_else(Vec::new, |report| report.events(shard))
    }

    /// The state of one replica's shards, as events for a new relay.
    pub(crate) fn replica_events(&self, replica: Replica) -> Vec<Event> {
        let shards = self.replicas.get(&replica).into_iter().flatten();
        let events = shards.flat_map(|(shard, report)| report.events(*shard));
        [Event::Restarted].into_iter().chain(events).collect()
    }

    /// The state of one Gateway on a shard, for revisions from `from` on. Needed because a shard can report a revision
    /// before this replica has applied its entry.
    pub(crate) fn gateway_events(
        &self,
        shard: ShardId,
        gateway: &GatewayKey,
        from: Revision,
    ) -> Vec<Event> {
        let report = self.report(shard);
        let report = report.and_then(|report| report.gateways.get(gateway));
        report.map_or_else(Vec::new, |report| report.events(shard, gateway, from))
    }

    /// Removes Gateways that are no longer placed on a shard. Cost: O(all reports).
    pub(crate) fn retain(&mut self, is_placed: impl Fn(ShardId, &GatewayKey) -> bool) {
        for (shard, report) in self.replicas.values_mut().flatten() {
            let gateways = &mut report.gateways;
            gateways.retain(|gateway, _| is_placed(*shard, gateway));
        }
    }
}

impl ShardReport {
    fn events(&self, shard: ShardId) -> Vec<Event> {
        let gateways = self.gateways.iter();
        let gateways = gateways.flat_map(|(key, report)| report.events(shard, key, Revision(0)));
        let load = self.load.clone().map(|load| Event::Load(shard, load));
        let connected = [Event::Connected(shard)].into_iter();
        let directories = self.directories.map(|at| Event::Directories(shard, at));
        connected
            .chain(directories)
            .chain(gateways)
            .chain(load)
            .collect()
    }
}

impl GatewayReport {
    /// A revision that the shard prepared or serves is no longer refused.
    fn clear_refusal(&mut self, revision: Revision) {
        self.refused.take_if(|refused| refused.revision <= revision);
    }

    fn events(&self, shard: ShardId, gateway: &GatewayKey, from: Revision) -> Vec<Event> {
        let mut events = Vec::new();
        let is_included = |revision: Revision| revision > Revision(0) && revision >= from;
        if is_included(self.acknowledged) {
            let gateway = gateway.clone();
            events.push(Event::Acknowledged(shard, gateway, self.acknowledged));
        }
        if is_included(self.prepared) && self.prepared > self.acknowledged {
            events.push(Event::Prepared(shard, gateway.clone(), self.prepared));
        }
        let refused = self.refused.iter().filter(|of| is_included(of.revision));
        events.extend(refused.cloned().map(Event::Refused));
        events
    }
}

#[cfg(test)]
mod tests;
