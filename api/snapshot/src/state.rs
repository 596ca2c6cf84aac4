//! The replicated state machine: all replicas have the same state after the same Raft entries.

mod whole;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use api::{GatewayKey, Revision};
use minicbor::encode::Write;
use minicbor::{Decode, Encode, Encoder};

pub use self::whole::WholeGateway;
use crate::chain::GatewayChain;
use crate::spec_history::SpecHistory;
use crate::{
    Command, CommittedDelta, Delta, EntrySet, Epoch, Fact, FactKey, FactsDelta, GatewayDelta,
    Level, Op, Origin, SetHash, SpecSet,
};

/// The effect of one Raft entry; identical on every replica.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// A delta was committed.
    Committed {
        /// Facts that changed.
        facts: FactsDelta,
        /// Changes of Gateways that now wait for activation.
        gateways: Vec<GatewayDelta>,
        /// The cause.
        origin: Origin,
    },
    /// Revisions were activated.
    Activated {
        /// The Gateways whose active revision changed.
        gateways: Vec<Activation>,
    },
    /// The history of revisions has an epoch.
    Begun {
        /// The epoch of the first such entry, which can differ from the one in this entry.
        epoch: Epoch,
    },
    /// The level or the list of revisions changed. Shards are not affected.
    Noted,
    /// Nothing changed: the entry is faulty.
    Invalid {
        /// The fault.
        reason: String,
    },
    /// Nothing changed: the entry was proposed against an older state.
    Rejected {
        /// The Gateway whose delta has another base.
        gateway: GatewayKey,
        /// The delta's base.
        base: Option<Revision>,
        /// The Gateway's newest committed revision.
        tip: Revision,
    },
}

/// A Gateway whose active revision changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Activation {
    /// The Gateway.
    pub gateway: GatewayKey,
    /// Its new active revision.
    pub revision: Revision,
    /// Whether the activation removed the Gateway.
    pub gone: bool,
    /// W3C `traceparent` of the activated change, or empty.
    pub traceparent: String,
}

/// A stored state could not be restored.
#[derive(Debug, thiserror::Error)]
#[error("restore routing snapshot: {0}")]
pub struct RestoreError(String);

/// All facts, and the chain of each Gateway.
///
/// Applying is deterministic: replicas that applied the same entries have the same [`RoutingSnapshot::root_hash`]. A clone shares all
/// entries, and costs O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RoutingSnapshot {
    epoch: Epoch,
    level: Level,
    revision: Revision,
    facts: EntrySet,
    specs: SpecSet,
    history: SpecHistory,
    gateways: imbl::OrdMap<GatewayKey, Arc<GatewayChain>>,
    /// The keys of `gateways` that are parts, by their Gateway. No set is empty.
    parts: imbl::OrdMap<GatewayKey, imbl::OrdSet<GatewayKey>>,
    active_root: SetHash,
}

impl RoutingSnapshot {
    /// The epoch of all revisions here; [`Epoch::NONE`] before [`Command::Begin`].
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// The active level.
    pub fn level(&self) -> Level {
        self.level
    }

    /// The level at which the installation began. It selects the defaults that a release has changed.
    /// `None` if the installation has ever had a level below [`Level::FIRST_LEVEL_FACT`].
    pub fn first_level(&self) -> Option<Level> {
        let bytes = self.facts.value(&crate::encode(&FactKey::FirstLevel))?;
        match crate::decode("fact", bytes) {
            Ok(Fact::FirstLevel(level)) => Some(level),
            _ => None,
        }
    }

    /// The last valid version of each object, by its encoded key. Empty below [`Level::SPECS`].
    pub fn specs(&self) -> &SpecSet {
        &self.specs
    }

    /// The earlier specs. Empty below [`Level::HISTORY`].
    pub fn history(&self) -> &SpecHistory {
        &self.history
    }

    /// Index of the last applied entry.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// All facts.
    pub fn facts(&self) -> &EntrySet {
        &self.facts
    }

    /// Chain of one Gateway.
    pub fn gateway(&self, key: &GatewayKey) -> Option<&GatewayChain> {
        self.gateways.get(key).map(Arc::as_ref)
    }

    /// All chains in canonical order.
    pub fn gateways(&self) -> impl Iterator<Item = (&GatewayKey, &GatewayChain)> {
        self.gateways.iter().map(|(key, chain)| (key, &**chain))
    }

    /// Hash over the facts, the specs and, for each Gateway, its key, active revision and hash. O(1).
    pub fn root_hash(&self) -> SetHash {
        let mut root = self.active_root;
        root.insert(b"facts", &self.facts.hash().to_bytes());
        if !self.specs.is_empty() {
            root.insert(b"specs", &self.specs.hash().to_bytes());
        }
        root
    }

    /// Applies the entry at `index`.
    ///
    /// Cost: O(operations in the entry); for an activation, those of the deltas that it activates.
    ///
    /// # Panics
    /// If the command sets a level above [`Level::MAX`]. This program would miss restrictions then.
    pub fn apply(&mut self, index: Revision, command: Command) -> Applied {
        self.revision = index;
        match command {
            Command::Commit(delta) => self.commit(index, delta),
            Command::Activate(gateways) => self.activate(gateways),
            Command::Begin(epoch) => {
                if self.epoch == Epoch::NONE {
                    self.epoch = epoch;
                }
                Applied::Begun { epoch: self.epoch }
            }
            Command::SetLevel(level) => self.set_level(level),
            Command::RestoreHistory(_) if self.level < Level::SPECS => {
                self.skip(index, "a restored history needs format level 2".into())
            }
            Command::RestoreHistory(_) => Applied::Noted,
        }
    }

    /// Passes an entry that is not a command. No newer program can have applied it, because the level would be higher then.
    pub fn skip(&mut self, index: Revision, reason: String) -> Applied {
        self.revision = index;
        Applied::Invalid { reason }
    }

    /// Returns the pools other than the main one, also those that are gone. They stay when the level
    /// is lowered, because their shards can still have valid certificates. Cost: O(pools).
    pub fn additional_pools(&self) -> Vec<(api::Name, crate::tenancy::AdditionalPool)> {
        // The name ends the key, and an empty one has one byte.
        let mut prefix = crate::encode(&FactKey::AdditionalPool("".into()));
        prefix.pop();
        let later = self.facts.iter_after(&prefix);
        let facts = later.take_while(|(key, _)| key.starts_with(&prefix));
        let pools = facts.filter_map(|(key, _)| {
            let Ok(FactKey::AdditionalPool(name)) = crate::decode("fact key", key) else {
                return None;
            };
            let pool = self.additional_pool(&name)?;
            Some((name, pool))
        });
        pools.collect()
    }

    /// Returns a pool other than the main one.
    pub fn additional_pool(&self, name: &str) -> Option<crate::tenancy::AdditionalPool> {
        let key = crate::encode(&FactKey::AdditionalPool(name.into()));
        match crate::decode("fact", self.facts.value(&key)?) {
            Ok(Fact::AdditionalPool(pool)) => Some(pool),
            _ => None,
        }
    }

    /// The fronts that have a [`FactKey::ShardedFront`]. Cost: O(fronts).
    pub fn sharded_fronts(&self) -> impl Iterator<Item = GatewayKey> {
        // The keys of all fronts are equal up to the length of the namespace.
        let [mut prefix, other] = ["", "a"]
            .map(|namespace| crate::encode(&FactKey::ShardedFront(GatewayKey::new(namespace, ""))));
        let common = prefix.iter().zip(&other).take_while(|(a, b)| a == b);
        prefix.truncate(common.count());
        let later = self.facts.iter_after(&prefix);
        let facts = later.take_while(|(key, _)| key.starts_with(&prefix));
        let keys: Vec<_> = facts
            .map(|(key, _)| crate::decode("fact key", key))
            .collect();
        let keys = keys.into_iter();
        keys.filter_map(|key| match key {
            Ok(FactKey::ShardedFront(front)) => Some(front),
            _ => None,
        })
    }

    /// The objects that have a [`FactKey::VersionNote`]. Cost: O(notes).
    pub fn objects_with_version_notes(&self) -> Vec<api::ObjectKey> {
        // The keys of all notes are equal up to the length of the group.
        let [mut prefix, other] = ["", "a"].map(|group| {
            let object = api::ObjectKey::new(group, "", "", "");
            crate::encode(&FactKey::VersionNote(object))
        });
        let common = prefix.iter().zip(&other).take_while(|(a, b)| a == b);
        prefix.truncate(common.count());
        let later = self.facts.iter_after(&prefix);
        later
            .take_while(|(key, _)| key.starts_with(&prefix))
            .filter_map(|(key, _)| match crate::decode("fact key", key) {
                Ok(FactKey::VersionNote(object)) => Some(object),
                _ => None,
            })
            .collect()
    }

    fn set_level(&mut self, level: Level) -> Applied {
        assert!(level <= Level::MAX, "{}", too_new(level));
        self.level = level.max(Level::FIRST);
        // An older release can run from now on, and objects can then rely on its defaults.
        if self.level < Level::FIRST_LEVEL_FACT {
            self.facts.apply(&Op::remove(&FactKey::FirstLevel));
        }
        if self.level < Level::VERSION_NOTES {
            for object in self.objects_with_version_notes() {
                self.facts.apply(&Op::remove(&FactKey::VersionNote(object)));
            }
        }
        if self.level < Level::EPISODES {
            for key in crate::episode_facts::keys(&self.facts) {
                self.facts.apply(&Op::remove(&FactKey::Episode(key)));
            }
        }
        if self.level < Level::HISTORY {
            self.history = SpecHistory::default();
        }
        if self.level < Level::SPECS {
            self.specs = SpecSet::default();
        }
        Applied::Noted
    }

    /// Prepares one part of a split delta for its proposal. `previous` is the revision of the part before it, which can have changed the
    /// same Gateway. A part whose Gateway was changed by another proposal keeps its old base, so it will be rejected. Cost:
    /// O(operations).
    pub fn rebase(&self, delta: &mut Delta, previous: Option<Revision>) {
        let none = GatewayChain::default();
        for gateway in delta.gateways.iter_mut().filter(|delta| !delta.removed) {
            let chain = self.gateway(&gateway.gateway).unwrap_or(&none);
            if previous == Some(chain.tip()) {
                gateway.base = previous;
            }
            gateway.hash = chain.tip_hash_after(&gateway.ops);
        }
    }

    fn commit(&mut self, index: Revision, delta: Delta) -> Applied {
        for gateway in &delta.gateways {
            let tip = self
                .gateway(&gateway.gateway)
                .map_or(Revision(0), GatewayChain::tip);
            if gateway.base != Some(tip) {
                return Applied::Rejected {
                    gateway: gateway.gateway.clone(),
                    base: gateway.base,
                    tip,
                };
            }
        }
        if let Some(reason) = self.fault(&delta) {
            return Applied::Invalid { reason };
        }
        self.facts.apply_all(&delta.facts.ops);
        self.record_replaced_specs(index, &delta);
        self.specs.apply_all(&delta.specs);
        for gateway in &delta.gateways {
            self.add_if_part(&gateway.gateway);
            let chain = self.gateways.entry(gateway.gateway.clone()).or_default();
            Arc::make_mut(chain).push(index, gateway, &delta.origin);
        }
        Applied::Committed {
            facts: delta.facts,
            gateways: delta.gateways,
            origin: delta.origin,
        }
    }

    fn record_replaced_specs(&mut self, index: Revision, delta: &Delta) {
        if self.level < Level::HISTORY {
            return;
        }
        // A rollback to a part of the first state would remove all other objects.
        if self.epoch == Epoch::NONE || self.history.is_unused() {
            self.history = SpecHistory::starting_at(index);
            return;
        }
        for op in &delta.specs {
            if let Some(key) = crate::decode("object key", &op.key)
                .ok()
                .filter(SpecHistory::records)
            {
                let tenant = match delta.origin.tenants.get(key.namespace.as_str()) {
                    Some(name) => api::TenantId::Tenant(name.clone()),
                    None => api::TenantId::Namespace(key.namespace.to_string()),
                };
                self.history
                    .record(index, tenant, key, self.specs.value(&op.key));
            }
        }
    }

    /// Why a delta with the right bases cannot be applied.
    fn fault(&self, delta: &Delta) -> Option<String> {
        if !delta.specs.is_empty() && self.level < Level::SPECS {
            return Some("specs need format level 2".into());
        }
        let (none, mut seen) = (GatewayChain::default(), BTreeSet::new());
        let faulty = delta.gateways.iter().find(|delta| {
            let chain = self.gateway(&delta.gateway).unwrap_or(&none);
            !seen.insert(&delta.gateway) || !chain.accepts(delta)
        })?;
        let gateway = &faulty.gateway;
        Some(format!(
            "the change of Gateway {gateway} does not lead to its hash"
        ))
    }

    fn activate(&mut self, gateways: Vec<(GatewayKey, Revision)>) -> Applied {
        let mut activated = Vec::with_capacity(gateways.len());
        for (key, revision) in gateways {
            // Activating an active revision, or one that was never committed, changes nothing.
            let Some(chain) = self.gateways.get_mut(&key) else {
                continue;
            };
            if !chain.is_behind(revision) {
                continue;
            }
            let chain = Arc::make_mut(chain);
            root_remove(&mut self.active_root, &key, chain);
            let (gone, traceparent) = chain.advance(&key, revision);
            let active = chain.active();
            if gone {
                self.gateways.remove(&key);
                self.remove_if_part(&key);
            } else {
                root_insert(&mut self.active_root, &key, chain);
            }
            activated.push(Activation {
                gateway: key,
                revision: active,
                gone,
                traceparent,
            });
        }
        Applied::Activated {
            gateways: activated,
        }
    }

    /// Serializes the state for [`RoutingSnapshot::restore`]. Cost: O(state).
    pub fn to_bytes(&self) -> Vec<u8> {
        crate::encode_large(self)
    }

    /// Inverse of [`RoutingSnapshot::to_bytes`].
    ///
    /// # Errors
    /// [`RestoreError`] if the bytes are damaged, have another format, or do not match their stored hash.
    pub fn restore(bytes: &[u8]) -> Result<Self, RestoreError> {
        // The level comes first, because a newer state may have another layout.
        let unreadable = |error| RestoreError(format!("{error:?}"));
        let StoredLevel { level } = crate::decode("state", bytes).map_err(unreadable)?;
        if level > Level::MAX {
            return Err(RestoreError(too_new(level)));
        }
        let stored: Stored<'_> = crate::decode("state", bytes).map_err(unreadable)?;
        let mut state = Self {
            epoch: stored.epoch,
            level,
            history: stored.history,
            specs: stored.specs.into_owned(),
            revision: stored.revision,
            facts: stored.facts.into_owned(),
            ..Self::default()
        };
        for chain in stored.gateways {
            let (entries, pending) = (chain.entries.into_owned(), chain.pending.into_owned());
            let restored = GatewayChain::restore(chain.active, entries, pending);
            root_insert(&mut state.active_root, &chain.gateway, &restored);
            state.add_if_part(&chain.gateway);
            state
                .gateways
                .insert(chain.gateway.into_owned(), Arc::new(restored));
        }
        if state.root_hash() != stored.root {
            return Err(RestoreError(
                "the entries do not match their stored hash".into(),
            ));
        }
        Ok(state)
    }
}

/// The bytes of [`RoutingSnapshot::to_bytes`]. Copies no entries except to the writer.
impl<C> Encode<C> for RoutingSnapshot {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        context: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        let gateways = self.gateways.iter().map(|(key, chain)| StoredChain {
            gateway: Cow::Borrowed(key),
            active: chain.active(),
            entries: Cow::Borrowed(chain.entries()),
            pending: Cow::Borrowed(chain.pending()),
        });
        let stored = Stored {
            level: self.level,
            revision: self.revision,
            facts: Cow::Borrowed(&self.facts),
            gateways: gateways.collect(),
            root: self.root_hash(),
            epoch: self.epoch,
            history: self.history.clone(),
            specs: Cow::Borrowed(&self.specs),
        };
        stored.encode(encoder, context)
    }
}

fn too_new(level: Level) -> String {
    format!(
        "the state has format level {level}, and this release reads up to {max}. Run the newer release; before a rollback, set formatLevel: {max} in the ShardPool",
        max = Level::MAX
    )
}

fn root_insert(root: &mut SetHash, key: &GatewayKey, chain: &GatewayChain) {
    if chain.active() != Revision(0) {
        let (key, value) = root_leaf(key, chain);
        root.insert(&key, &value);
    }
}

fn root_remove(root: &mut SetHash, key: &GatewayKey, chain: &GatewayChain) {
    if chain.active() != Revision(0) {
        let (key, value) = root_leaf(key, chain);
        root.remove(&key, &value);
    }
}

fn root_leaf(key: &GatewayKey, chain: &GatewayChain) -> (Vec<u8>, Vec<u8>) {
    (
        crate::encode(key),
        crate::encode(&(chain.active(), chain.entries().hash())),
    )
}

#[derive(Decode)]
struct StoredLevel {
    #[n(0)]
    level: Level,
}

#[derive(Encode, Decode)]
struct Stored<'a> {
    #[n(0)]
    level: Level,
    #[n(1)]
    revision: Revision,
    #[n(2)]
    facts: Cow<'a, EntrySet>,
    #[n(3)]
    gateways: Vec<StoredChain<'a>>,
    #[n(4)]
    root: SetHash,
    #[n(5)]
    epoch: Epoch,
    #[cbor(n(6), default, skip_if = "SpecSet::is_empty")]
    specs: Cow<'a, SpecSet>,
    #[cbor(n(7), default, skip_if = "SpecHistory::is_unused")]
    history: SpecHistory,
}

#[derive(Encode, Decode)]
struct StoredChain<'a> {
    #[n(0)]
    gateway: Cow<'a, GatewayKey>,
    #[n(1)]
    active: Revision,
    #[n(2)]
    entries: Cow<'a, EntrySet>,
    #[n(3)]
    pending: Cow<'a, [CommittedDelta]>,
}

#[cfg(test)]
mod tests;
