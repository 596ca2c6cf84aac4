//! The state of one open stream: the facts that the shard has, and what it reported.

use std::collections::{BTreeSet, HashMap};

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{Level, Op, RoutingSnapshot, SetHash};
use api_wire::delivery::{self, ToShard};
use tokio::sync::mpsc;

use super::messages::{self, CatchUp, Held};
use crate::event::ShardLoad;
use crate::interest::{FactBytes, Interest};

/// One open stream.
pub(crate) struct Stream {
    shard: ShardId,
    pub(crate) session: u64,
    pub(crate) out: mpsc::Sender<Vec<ToShard>>,
    /// Gateways for which the shard serves a revision of another epoch. Removed when a revision of this epoch is activated.
    pub(crate) other_epoch: BTreeSet<GatewayKey>,
    /// Gateways that the shard does not get, because it cannot read their format level.
    pub(crate) withheld: BTreeSet<GatewayKey>,
    /// Active revisions from resync requests that were not answered yet.
    pub(crate) active: HashMap<GatewayKey, Revision>,
    pub(crate) load: ShardLoad,
    revision: Revision,
    facts: HashMap<FactBytes, SetHash>,
    hash: SetHash,
}

impl Stream {
    pub(crate) fn new(
        session: u64,
        hello: &delivery::Hello,
        out: mpsc::Sender<Vec<ToShard>>,
    ) -> Self {
        let load = ShardLoad {
            version: hello.version.clone(),
            level_max: Level::announced(hello.level_max),
            admin: hello.admin.clone(),
            ..ShardLoad::default()
        };
        Self {
            shard: ShardId(hello.shard),
            session,
            out,
            other_epoch: BTreeSet::new(),
            withheld: BTreeSet::new(),
            active: HashMap::new(),
            load,
            revision: Revision(0),
            facts: HashMap::new(),
            hash: SetHash::default(),
        }
    }

    /// As [`messages::catch_up`], unless the shard cannot read the Gateway. It would otherwise keep the table from before a restriction.
    pub(crate) fn catch_up(
        &mut self,
        snapshot: &RoutingSnapshot,
        gateway: &GatewayKey,
        held: Held,
    ) -> CatchUp {
        let level_max = self.load.level_max;
        let chain = snapshot
            .gateway(gateway)
            .filter(|_| level_max < snapshot.level());
        if chain.is_some_and(|chain| chain.level() > level_max) {
            self.withheld.insert(gateway.clone());
            let messages = vec![messages::drop_gateway(gateway)];
            return CatchUp {
                messages,
                acknowledged: None,
            };
        }
        self.withheld.remove(gateway);
        let mut catch_up = messages::catch_up(snapshot, gateway, held);
        catch_up
            .messages
            .extend(messages::activate_if_canary(snapshot, gateway, self.shard));
        catch_up
    }

    /// The shard's state of a Gateway for which it requested a resync.
    pub(crate) fn take_held(&mut self, gateway: &GatewayKey) -> Held {
        let active = self.active.remove(gateway);
        if self.other_epoch.contains(gateway) {
            return Held::OtherEpoch;
        }
        // The request contains no hash, so the entries are sent even if the revision is the active one.
        active.map_or(Held::Unknown, |revision| Held::Revision(revision, None))
    }

    /// Messages that apply `ops` to the shard's facts.
    pub(crate) fn facts_delta(&mut self, revision: Revision, ops: &[Op]) -> Vec<ToShard> {
        self.apply(ops);
        let base = std::mem::replace(&mut self.revision, revision);
        self.messages(Some(base), ops)
    }

    /// Messages with all facts that the shard needs.
    pub(crate) fn all_facts(
        &mut self,
        snapshot: &RoutingSnapshot,
        interest: &Interest,
        shard: ShardId,
    ) -> Vec<ToShard> {
        self.facts.clear();
        self.hash = SetHash::default();
        let ops = facts_for(snapshot, interest, shard);
        self.apply(&ops);
        self.revision = snapshot.revision();
        self.messages(None, &ops)
    }

    /// Same as [`Stream::all_facts`], but no messages if the shard already has these facts.
    pub(crate) fn initial_facts(
        &mut self,
        snapshot: &RoutingSnapshot,
        interest: &Interest,
        shard: ShardId,
        hello: &delivery::Hello,
    ) -> Vec<ToShard> {
        let messages = self.all_facts(snapshot, interest, shard);
        if hello.facts_hash != self.hash.to_bytes() {
            return messages;
        }
        self.revision = Revision(hello.facts_revision);
        Vec::new()
    }

    fn apply(&mut self, ops: &[Op]) {
        for op in ops {
            let new = op.value.as_ref().map(|value| SetHash::of(&op.key, value));
            let old = match new {
                Some(hash) => self.facts.insert(op.key.clone(), hash),
                None => self.facts.remove(&op.key),
            };
            self.hash = self
                .hash
                .minus(old.unwrap_or_default())
                .plus(new.unwrap_or_default());
        }
    }

    fn messages(&self, base: Option<Revision>, ops: &[Op]) -> Vec<ToShard> {
        let message = delivery::FactsDelta {
            base: base.map(|base| base.0),
            revision: self.revision.0,
            hash: self.hash.to_bytes().to_vec(),
            ..delivery::FactsDelta::default()
        };
        messages::facts(&message, ops)
    }
}

fn facts_for(snapshot: &RoutingSnapshot, interest: &Interest, shard: ShardId) -> Vec<Op> {
    let mut ops: Vec<Op> = interest
        .facts_of(shard)
        .filter_map(|key| {
            let value = snapshot.facts().value(key)?;
            Some(Op {
                key: key.clone(),
                value: Some(value.to_vec()),
            })
        })
        .collect();
    ops.sort_by(|a, b| a.key.cmp(&b.key));
    ops
}
