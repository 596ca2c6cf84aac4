//! The state of one open stream: the facts that the shard has, and what it reported.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use api::{GatewayKey, Revision, ShardId};
use api_snapshot::{EntrySet, FactKey, Level, Op, RoutingSnapshot, SetHash, encode};
use api_wire::delivery;
use tokio::sync::mpsc;

use super::Batch;
use super::messages::{self, CatchUp, Held};
use crate::directory::Directories;
use crate::event::{DirectoryUpdate, ShardLoad};
use crate::interest::{FactBytes, Interest};

/// One open stream.
pub(crate) struct Stream {
    shard: ShardId,
    pub(crate) session: u64,
    pub(crate) out: mpsc::Sender<Batch>,
    /// Gateways for which the shard serves a revision of another epoch. Removed when a revision of this epoch is activated.
    pub(crate) other_epoch: BTreeSet<GatewayKey>,
    /// Gateways that the shard does not get, because it cannot read their format level.
    pub(crate) withheld: BTreeSet<GatewayKey>,
    /// Active revisions from resync requests that were not answered yet.
    pub(crate) active: HashMap<GatewayKey, Revision>,
    pub(crate) load: ShardLoad,
    revision: Revision,
    /// The facts that the shard has, except those of `directories`, and their hash.
    facts: HashMap<FactBytes, SetHash>,
    hash: SetHash,
    /// The directories that the shard has, by their fronts. All streams share their memory.
    directories: BTreeMap<GatewayKey, EntrySet>,
    /// The newest facts message that the shard must acknowledge, until it does.
    unacknowledged: Option<Revision>,
    /// The last revision at which the directories were reported as current.
    reported: Revision,
}

impl Stream {
    pub(crate) fn new(
        shard: ShardId,
        session: u64,
        hello: &delivery::Hello,
        out: mpsc::Sender<Batch>,
    ) -> Self {
        let load = ShardLoad {
            version: hello.version.clone(),
            level_max: Level::announced(hello.level_max),
            admin: hello.admin.clone(),
            ..ShardLoad::default()
        };
        Self {
            shard,
            session,
            out,
            other_epoch: BTreeSet::new(),
            withheld: BTreeSet::new(),
            active: HashMap::new(),
            load,
            revision: Revision(0),
            facts: HashMap::new(),
            hash: SetHash::default(),
            directories: BTreeMap::new(),
            unacknowledged: None,
            reported: Revision(0),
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

    /// Whether the shard has been sent any directory.
    pub(crate) fn has_directories(&self) -> bool {
        !self.directories.is_empty()
    }

    /// Whether the shard gains or loses a directory, or must acknowledge an update of one.
    pub(crate) fn has_directory_changes(
        &self,
        all: &Directories,
        update: &DirectoryUpdate,
    ) -> bool {
        let mut fronts = self.directories.keys();
        self.needed(all).map(|(front, _)| front).ne(fronts.clone())
            || fronts.any(|front| update.ops.contains_key(front))
    }

    /// Messages that apply `ops` to the shard's facts, and bring its directories up to date.
    pub(crate) fn facts_delta(
        &mut self,
        revision: Revision,
        mut ops: Vec<Op>,
        all: &Directories,
        update: &DirectoryUpdate,
    ) -> Batch {
        self.apply(&ops);
        let base = std::mem::replace(&mut self.revision, revision);
        let must_acknowledge = self.has_directory_changes(all, update);
        let mut before = self.replace_directories(all);
        let message = self.message(Some(base), must_acknowledge);
        let mut batch = Batch::default();
        for (front, facts) in &self.directories {
            match before.remove(front) {
                Some(_) => ops.extend(update.ops.get(front).into_iter().flatten().cloned()),
                None => batch.push_directory(&message, facts.clone(), false),
            }
        }
        for facts in before.into_values() {
            batch.push_directory(&message, facts, true);
        }
        batch.extend(messages::facts(&message, &ops));
        batch
    }

    /// Messages with all facts that the shard needs.
    pub(crate) fn all_facts(
        &mut self,
        snapshot: &RoutingSnapshot,
        interest: &Interest,
        all: &Directories,
    ) -> Batch {
        self.facts.clear();
        self.hash = SetHash::default();
        self.replace_directories(all);
        let peers = self.has_directories().then(|| encode(&FactKey::Peers));
        let ops = facts_for(snapshot, interest.facts_of(self.shard).chain(&peers));
        self.apply(&ops);
        self.revision = snapshot.revision();
        let message = self.message(None, true);
        let mut batch = Batch::default();
        for facts in self.directories.values() {
            batch.push_directory(&message, facts.clone(), false);
        }
        batch.extend(messages::facts(&message, &ops));
        batch
    }

    /// Same as [`Stream::all_facts`], but no messages if the shard already has these facts.
    pub(crate) fn initial_facts(
        &mut self,
        snapshot: &RoutingSnapshot,
        interest: &Interest,
        all: &Directories,
        hello: &delivery::Hello,
    ) -> Batch {
        let batch = self.all_facts(snapshot, interest, all);
        if hello.facts_hash != self.hash_of_all().to_bytes() {
            return batch;
        }
        self.revision = Revision(hello.facts_revision);
        self.unacknowledged = None;
        Batch::default()
    }

    /// The shard has applied a facts message. Returns whether it can be one that it had to acknowledge.
    pub(crate) fn facts_applied(&mut self, revision: Revision) -> bool {
        let is_expected = self.unacknowledged >= Some(revision);
        self.unacknowledged.take_if(|newest| *newest == revision);
        is_expected
    }

    /// Whether the shard has acknowledged its directories, and that was not reported for `revision` yet.
    pub(crate) fn report_current(&mut self, revision: Revision) -> bool {
        let is_news =
            self.has_directories() && self.unacknowledged.is_none() && self.reported < revision;
        if is_news {
            self.reported = revision;
        }
        is_news
    }

    /// An older shard cannot read a directory. It never acknowledges one, so the front loses it as an endpoint.
    fn needed<'a>(
        &self,
        all: &'a Directories,
    ) -> impl Iterator<Item = (&'a GatewayKey, &'a EntrySet)> + use<'a> {
        let can_read = self.load.level_max >= Level::SHARDED_FRONTS;
        all.of_shard(self.shard).filter(move |_| can_read)
    }

    /// Returns the previous directories.
    fn replace_directories(&mut self, all: &Directories) -> BTreeMap<GatewayKey, EntrySet> {
        let needed = self.needed(all);
        let needed = needed.map(|(front, facts)| (front.clone(), facts.clone()));
        std::mem::replace(&mut self.directories, needed.collect())
    }

    fn hash_of_all(&self) -> SetHash {
        let hashes = self.directories.values().map(EntrySet::hash);
        hashes.fold(self.hash, SetHash::plus)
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

    /// A facts message without its operations.
    fn message(
        &mut self,
        base: Option<Revision>,
        changes_directories: bool,
    ) -> delivery::FactsDelta {
        let acknowledge = changes_directories && self.has_directories();
        if acknowledge {
            self.unacknowledged = Some(self.revision);
        }
        delivery::FactsDelta {
            base: base.map(|base| base.0),
            revision: self.revision.0,
            hash: self.hash_of_all().to_bytes().to_vec(),
            acknowledge,
            ..delivery::FactsDelta::default()
        }
    }
}

fn facts_for<'a>(snapshot: &RoutingSnapshot, keys: impl Iterator<Item = &'a FactBytes>) -> Vec<Op> {
    let keys: BTreeSet<&FactBytes> = keys.collect();
    keys.into_iter()
        .filter_map(|key| {
            let value = snapshot.facts().value(key)?;
            Some(Op {
                key: key.clone(),
                value: Some(value.to_vec()),
            })
        })
        .collect()
}
