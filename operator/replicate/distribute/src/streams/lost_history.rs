//! Shards that serve revisions which the state does not have, because it was lost or went back.
//!
//! Only the leader answers them, after its pipeline has committed the current objects and adopted the shard's addresses. An earlier answer
//! would replace the shard's tables with old ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Epoch, Op, RoutingSnapshot, SetHash};
use api_wire::delivery::{Hello, ServedGateway};
use api_wire::{gateway_key, ops_from_wire};

use super::Streams;

/// Covers the delay between the measurement of a state's age and its processing.
const AGE_MARGIN: Duration = Duration::from_millis(500);

/// A shard that waits for [`Distributor::admit`](crate::Distributor::admit).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostShard {
    /// The shard.
    pub shard: ShardId,
    /// Its bindings that have addresses, as facts.
    pub bindings: Vec<Op>,
    /// The Gateways that it serves.
    pub gateways: Arc<[GatewayKey]>,
}

/// The Gateways that each shard serves from a lost history.
pub type EarlyHellos = BTreeMap<ShardId, Arc<[GatewayKey]>>;

/// How a shard's revisions relate to those of this replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Relation {
    /// They are known here, or the shard has none.
    Known,
    /// They are newer. Either this replica is behind, or they are lost.
    Ahead,
    Lost,
}

impl Streams {
    /// `since` is the arrival time of the hello. Cost: O(Gateways of the shard).
    pub(super) fn relation(
        &self,
        hello: &Hello,
        since: Duration,
        snapshot: &RoutingSnapshot,
    ) -> Relation {
        if hello.epoch != snapshot.epoch().0 {
            return if hello.gateways.is_empty() {
                Relation::Known
            } else {
                Relation::Lost
            };
        }
        if api::mutation::Mutation::IgnoreLostHistory.is_active() {
            return Relation::Known;
        }
        let revisions = hello.gateways.iter().map(|served| served.revision);
        if revisions.fold(hello.facts_revision, u64::max) > snapshot.revision().0 {
            // A leader may have been deposed without knowing it, so a majority must have confirmed it since.
            let is_current = self.current_at > since + AGE_MARGIN;
            return if is_current {
                Relation::Lost
            } else {
                Relation::Ahead
            };
        }
        match hello
            .gateways
            .iter()
            .any(|served| is_unknown(served, snapshot))
        {
            true => Relation::Lost,
            false => Relation::Known,
        }
    }

    /// The shards that wait for their admission.
    pub(crate) fn lost_shards(&self) -> Vec<LostShard> {
        let waiting = self.lost.iter().filter(|(_, is_admitted)| !**is_admitted);
        let waiting = waiting.filter_map(|(shard, _)| {
            let (hello, _) = self.unanswered.get(shard)?;
            let bindings = ops_from_wire(hello.bindings.clone());
            Some(LostShard {
                shard: *shard,
                bindings,
                gateways: served_gateways(hello),
            })
        });
        waiting.collect()
    }

    /// Remembers the Gateways in a hello that comes before the history has begun. The shard cannot
    /// be answered yet, and so goes on to another replica.
    pub(super) fn note_early_hello(&mut self, shard: ShardId, hello: &Hello) {
        if self.snapshot.read().epoch() == Epoch::NONE {
            self.early_hellos.insert(shard, served_gateways(hello));
        }
    }

    /// The Gateways of each shard that has connected. Empty once the history has begun.
    pub(crate) fn early_hellos(&mut self) -> EarlyHellos {
        if !self.early_hellos.is_empty() && self.snapshot.read().epoch() != Epoch::NONE {
            self.early_hellos.clear();
        }
        self.early_hellos.clone()
    }

    /// Lets [`Streams::answer_waiting`] answer these shards.
    pub(crate) fn admit(&mut self, shards: &[ShardId]) {
        for shard in shards {
            self.lost
                .entry(*shard)
                .and_modify(|is_admitted| *is_admitted = true);
        }
    }
}

fn served_gateways(hello: &Hello) -> Arc<[GatewayKey]> {
    let served = hello.gateways.iter();
    served
        .filter_map(|served| gateway_key(served.gateway.clone()).ok())
        .collect()
}

/// Whether a shard serves a revision that is newer than the active one, and will never be activated here.
fn is_unknown(served: &ServedGateway, snapshot: &RoutingSnapshot) -> bool {
    let gateway = gateway_key(served.gateway.clone()).ok();
    let chain = gateway.and_then(|gateway| snapshot.gateway(&gateway));
    let (revision, hash) = (Revision(served.revision), SetHash::from_bytes(&served.hash));
    chain.is_some_and(|chain| {
        let mut pending = chain.pending().iter();
        // Without an active revision, the shard may have an older Gateway with this name.
        chain.active() != Revision(0)
            && revision > chain.active()
            && !pending.any(|of| of.revision == revision && Some(of.delta.hash) == hash)
    })
}
