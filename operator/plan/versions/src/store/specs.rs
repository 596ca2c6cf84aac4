//! The last valid version of each object: as this replica has read it, and as it is committed.
//!
//! | the object is | the index gets |
//! |---|---|
//! | valid | the object, without the fields that need a higher format level |
//! | rejected | the committed version, unless this replica has read a later valid one |
//! | unread | the same. A grant may be revoked, so it permits only other unread objects. In a cluster, Gateways and routes keep their committed entries, because Services have no stored spec there |

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api::{Kind, ObjectKey};
use api_snapshot::{Fact, FactKey, Level, Op, RoutingSnapshot, SpecSet, decode, encode};
use operator_index::{Dirty, Index};
use operator_last_good::committed::{committed_fact, decode_stored};
use operator_objects::Unread;
use operator_objects::spec::{Event, Object, PolicyTargetRef};
use operator_objects::stored::{self, Identity, StoredTarget};

use crate::batch_members::BatchMembers;

/// Size of the specs of one namespace, bytes: about 30,000 routes. Further ones are not stored, so that a tenant cannot fill the log.
pub(crate) const NAMESPACE_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Changes after which the values are shared with the committed state again.
const SHARE_AFTER: usize = 1000;

/// The versions that must be committed.
#[derive(Debug)]
pub(crate) struct Specs {
    desired: SpecSet,
    batches: BatchMembers,
    /// Keys that have changed since the last plan.
    changed: BTreeSet<Vec<u8>>,
    /// Those of them that wait for the entries of a large change, by namespace.
    withheld: BTreeMap<api::Name, BTreeSet<Vec<u8>>>,
    unshared: usize,
    bytes_by_namespace: BTreeMap<String, usize>,
    /// Objects above [`NAMESPACE_BYTES_MAX`].
    omitted: BTreeSet<ObjectKey>,
    /// The committed identities that differ from those of this replica's folder.
    inherited: BTreeMap<ObjectKey, Identity>,
    level: Level,
    /// The complete objects that need more than the first level.
    above_first_level: BTreeMap<ObjectKey, Object>,
}

impl Default for Specs {
    fn default() -> Self {
        Self {
            desired: SpecSet::default(),
            batches: Default::default(),
            changed: BTreeSet::new(),
            withheld: BTreeMap::new(),
            unshared: 0,
            bytes_by_namespace: BTreeMap::new(),
            omitted: BTreeSet::new(),
            inherited: BTreeMap::new(),
            level: Level::MAX,
            above_first_level: BTreeMap::new(),
        }
    }
}

impl Specs {
    /// Records an event of the source, and returns the event for the index.
    pub(super) fn record(&mut self, event: Event) -> Event {
        let key = event.key();
        match event {
            Event::Apply(mut object) => {
                let bytes = object.meta_mut().stored.0.take();
                let identity = self.inherited.get(&key);
                let inherited =
                    identity.and_then(|identity| with_identity(&key, bytes.as_ref()?, identity));
                let (object, bytes) = inherited.unwrap_or((object, bytes));
                Event::Apply(self.accept(&key, object, bytes))
            }
            Event::Reject(_) => event,
            Event::Delete(_) | Event::Forget(_) => {
                self.store(&key, None);
                self.inherited.remove(&key);
                self.above_first_level.remove(&key);
                event
            }
        }
    }

    fn accept(&mut self, key: &ObjectKey, mut object: Object, bytes: Option<Arc<[u8]>>) -> Object {
        self.store(key, bytes);
        if object.level() > Level::FIRST {
            self.above_first_level.insert(key.clone(), object.clone());
            object.limit_to(self.level);
        } else {
            self.above_first_level.remove(key);
        }
        object
    }

    /// Copies the specs of some objects.
    pub(super) fn excerpt(&self, keys: &BTreeSet<ObjectKey>) -> Self {
        let mut copy = Self {
            level: self.level,
            ..Self::default()
        };
        for key in keys {
            copy.store(key, self.desired.value(&encode(key)).map(Arc::from));
        }
        copy.omitted = &self.omitted & keys;
        copy
    }

    /// The specs that the next plan commits.
    pub(super) fn desired(&self) -> &SpecSet {
        &self.desired
    }

    /// The batches of the desired specs.
    pub(crate) fn batches(&self) -> &BatchMembers {
        &self.batches
    }

    /// Whether the next revision has another spec of an object.
    pub(crate) fn differs(&self, committed: &RoutingSnapshot, key: &ObjectKey) -> bool {
        self.desired.differs(committed.specs(), &encode(key))
    }

    pub(crate) fn is_omitted(&self, key: &ObjectKey) -> bool {
        self.omitted.contains(key)
    }

    pub(super) fn store(&mut self, key: &ObjectKey, bytes: Option<Arc<[u8]>>) {
        self.batches.set(key, bytes.as_deref());
        self.omitted.remove(key);
        let encoded = encode(key);
        let before = self.desired.value(&encoded);
        if before.as_deref() == bytes.as_deref() {
            return;
        }
        let used = self
            .bytes_by_namespace
            .remove(key.namespace.as_str())
            .unwrap_or(0);
        let others = used - before.as_ref().map_or(0, Vec::len);
        let mut value = bytes.as_deref();
        if value
            .take_if(|value| others + value.len() > NAMESPACE_BYTES_MAX)
            .is_some()
        {
            self.omitted.insert(key.clone());
        }
        let used = others + value.map_or(0, <[u8]>::len);
        if used > 0 {
            self.bytes_by_namespace
                .insert(key.namespace.to_string(), used);
        }
        self.desired.replace(&encoded, before.as_deref(), value);
        self.changed.insert(encoded);
        self.unshared += 1;
    }

    /// Takes over the committed level and versions. Returns whether the index may have changed: then translate all objects.
    /// Adds what it deletes to `outdated`. Cost: O(specs).
    pub(super) fn restore(
        &mut self,
        committed: &RoutingSnapshot,
        index: &mut Index,
        unread: &Unread,
        outdated: &mut Dirty,
    ) -> bool {
        index.set_level(committed.level());
        let mut has_changed = self.level != committed.level();
        self.level = committed.level();
        if has_changed {
            for mut object in self.above_first_level.values().cloned() {
                object.limit_to(self.level);
                index.set_last_valid(object);
            }
        }
        let gone = index.unread_objects().filter(|key| !unread.contains(key));
        for key in Vec::from_iter(gone.cloned()) {
            outdated.merge(index.apply(self.record(Event::Delete(key))));
            has_changed = true;
        }
        // No spec has a key or a password, so the committed facts stand in for the Secrets of a broken file.
        for secret in committed
            .facts()
            .iter()
            .filter(|_| unread.any)
            .filter_map(|(key, _)| secret_of(decode("fact key", key).ok()?))
        {
            if index.copy_of(&secret).is_none()
                && index.rejected(&secret).is_none()
                && !index.is_unread(&secret)
            {
                index.set_unread(&secret);
                has_changed = true;
            }
        }
        let before = self.desired.clone();
        for encoded in committed.specs().keys_that_differ(&before) {
            let own: Option<Arc<[u8]>> = before.value(encoded).map(Arc::from);
            let bytes: &Arc<[u8]> = &committed.specs().value(encoded).unwrap_or_default().into();
            let Ok(key) = decode::<ObjectKey>("object key", encoded) else {
                continue;
            };
            let is_rejected = index.rejected(&key).is_some();
            let is_missing = own.is_none() && !self.omitted.contains(&key);
            let found = match own {
                Some(own) => {
                    let of_pin = live_spec_in_pin(committed, &key);
                    self.replacement_for_own(&key, &own, bytes, of_pin.as_deref(), is_rejected)
                }
                None if is_rejected && !api::mutation::Mutation::ForgetLastValid.is_active() => {
                    read(&key, bytes)
                }
                None if is_missing && unread.contains(&key) => {
                    index.set_unread(&key);
                    self.store(&key, Some(Arc::clone(bytes)));
                    read(&key, bytes).filter(|_| spec_stands_in(unread, &key))
                }
                None => None,
            };
            // The object may have been deleted and created again.
            let uid = index
                .rejected(&key)
                .and_then(|rejected| rejected.uid.as_ref());
            let found = found.filter(|(object, _)| uid.is_none_or(|uid| *uid == object.meta().uid));
            if let Some((object, bytes)) = found {
                index.set_last_valid(self.accept(&key, object, bytes));
                has_changed = true;
            }
            // This replica may have missed the edit that mistyped a target.
            if Kind::of(&key).is_some_and(|kind| Kind::REQUEST_POLICIES.contains(&kind))
                && let Some(earlier) = decode_stored(&key, bytes)
            {
                let former = stored::former_targets(bytes)
                    .into_iter()
                    .map(PolicyTargetRef::from);
                index.add_former_targets(
                    &key,
                    former.chain(earlier.targets().iter().cloned()).collect(),
                );
                has_changed = true;
            }
        }
        has_changed
    }

    /// Writes the former targets of a policy into its version, so that the next leader protects them too.
    pub(super) fn store_former_targets(&mut self, index: &Index, key: &ObjectKey) {
        if let Some(policy) = index.request_policy(key)
            && let Some(bytes) = self.desired.value(&encode(key))
        {
            let former = Vec::from_iter(policy.former().iter().map(StoredTarget::from));
            if former != stored::former_targets(&bytes) {
                self.store(key, stored::with_former_targets(&bytes, former));
            }
        }
    }

    /// The version that replaces this replica's `own`, if any.
    fn replacement_for_own(
        &mut self,
        key: &ObjectKey,
        own: &Arc<[u8]>,
        committed: &Arc<[u8]>,
        of_pin: Option<&[u8]>,
        is_rejected: bool,
    ) -> Option<Decoded> {
        let (own_generation, own_identity) = stored::summary(own)?;
        let (generation, identity) = stored::summary(committed)?;
        if is_rejected && generation > own_generation {
            return read(key, committed);
        }
        // A pinned version can be of an object that was deleted and created again.
        let identity = of_pin
            .and_then(stored::summary)
            .map_or(identity, |(_, live)| live);
        // Each replica with a folder assigns its own. A change would rewrite the rules, end sessions, and decide conflicts differently.
        let identity =
            identity.filter(|identity| own_identity.is_some_and(|own| own != *identity))?;
        let version = with_identity(key, own, &identity);
        self.inherited.insert(key.clone(), identity);
        version
    }

    /// The operations for the objects that have changed since the last call.
    pub(super) fn take_changes(
        &mut self,
        committed: &RoutingSnapshot,
        translation: &operator_translate::Translation,
    ) -> Vec<Op> {
        let mut keys = std::mem::take(&mut self.changed);
        let released = self
            .withheld
            .extract_if(.., |namespace, _| !translation.is_busy(namespace));
        keys.extend(released.flat_map(|(_, keys)| keys));
        // A revision must have the specs of its entries, so that a Rollback can undo it.
        if translation.large_changes().len() > 0 {
            keys.retain(
                |key| match api_snapshot::decode::<ObjectKey>("object key", key) {
                    Ok(object) if translation.is_busy(&object.namespace) => {
                        self.withheld
                            .entry(object.namespace)
                            .or_default()
                            .insert(key.clone());
                        false
                    }
                    Ok(_) | Err(_) => true,
                },
            );
        }
        let keys = keys.into_iter();
        let is_stored = committed.level() >= Level::SPECS;
        let ops = keys.filter(|_| is_stored).map(|key| self.desired.op(&key));
        ops.filter(|op| committed.specs().value(&op.key) != op.value)
            .collect()
    }

    /// The next plan has the operations for all objects. Cost: O(specs).
    pub(super) fn mark_all(&mut self, committed: &RoutingSnapshot) {
        self.changed = self.differing(committed).map(<[u8]>::to_vec).collect();
    }

    /// Forgets which specs have changed. Call [`Specs::mark_all`] before the next plan.
    pub(super) fn forget_changes(&mut self) {
        self.changed.clear();
    }

    /// Frees the second copy of the committed values, and on a follower the list of changes.
    pub(super) fn compact(&mut self, committed: &RoutingSnapshot, leads: bool) {
        if !leads {
            self.changed.clear();
            self.withheld.clear();
        }
        if self.unshared >= SHARE_AFTER && self.desired.hash() == committed.specs().hash() {
            self.desired.clone_from(committed.specs());
            self.unshared = 0;
        }
    }

    /// An object that needs more than this level: for one of its fields, or to keep its last valid version.
    pub(crate) fn needing_more_than<'a>(
        &'a self,
        level: Level,
        index: &'a Index,
    ) -> Option<&'a ObjectKey> {
        // The entries of former targets are Additive only where the level permits that, so they raise no level.
        let is_additive = |key| {
            (level < Level::ADDITIVE && index.level() >= Level::ADDITIVE)
                && index
                    .request_policy(key)
                    .is_some_and(|policy| policy.former_targets > 0)
        };
        let above_first_level = self
            .above_first_level
            .iter()
            .filter(|(key, object)| object.level() > level || is_additive(key));
        let rejected = index
            .rejections()
            .map(|rejected| &rejected.key)
            .filter(|key| {
                level < Level::SPECS
                    && !keeps_entries(key)
                    && self.desired.value(&encode(key)).is_some()
            });
        above_first_level.map(|(key, _)| key).chain(rejected).next()
    }

    /// The objects whose desired spec is not the committed one. A changed one comes twice. Cost: O(specs).
    pub(crate) fn uncommitted<'a>(
        &'a self,
        committed: &'a RoutingSnapshot,
    ) -> impl Iterator<Item = ObjectKey> + 'a {
        self.differing(committed)
            .filter_map(|key| decode("object key", key).ok())
    }

    fn differing<'a>(&'a self, committed: &'a RoutingSnapshot) -> impl Iterator<Item = &'a [u8]> {
        let (desired, stored) = (&self.desired, committed.specs());
        desired
            .keys_that_differ(stored)
            .chain(stored.keys_that_differ(desired))
    }

    /// Number of objects whose version is not stored.
    pub(crate) fn omitted(&self) -> usize {
        self.omitted.len()
    }
}

/// An object and its stored spec.
type Decoded = (Object, Option<Arc<[u8]>>);

/// The live version that the last leader has stored with the pin of an object.
fn live_spec_in_pin(committed: &RoutingSnapshot, key: &ObjectKey) -> Option<Vec<u8>> {
    match committed_fact(committed, &FactKey::Pin(key.clone()))? {
        Fact::Pin(_, live) => live?.bytes,
        _ => None,
    }
}

/// The Secret from which a fact was made.
fn secret_of(fact: FactKey) -> Option<ObjectKey> {
    let object = match fact {
        FactKey::Certificate(key) => Kind::Secret.object(&key.namespace, &key.name),
        FactKey::TrustBundle(key) => key.object(),
        FactKey::PolicyData(key) => key.object,
        _ => return None,
    };
    (Kind::of(&object) == Some(Kind::Secret)).then_some(object)
}

fn read(key: &ObjectKey, bytes: &Arc<[u8]>) -> Option<Decoded> {
    let object = decode_stored(key, bytes)?;
    Some((object, Some(Arc::clone(bytes))))
}

fn with_identity(key: &ObjectKey, bytes: &Arc<[u8]>, identity: &Identity) -> Option<Decoded> {
    let bytes = stored::with_identity(bytes, identity)?;
    read(key, &bytes)
}

/// Whether an unread object is translated from a stored spec.
pub(crate) fn spec_stands_in(unread: &Unread, key: &ObjectKey) -> bool {
    unread.any || !keeps_entries(key)
}

/// Whether the committed entries show the last valid version of such an object; see `LastGood`.
fn keeps_entries(key: &ObjectKey) -> bool {
    Kind::of(key).is_some_and(|kind| {
        kind.route().is_some()
            || matches!(kind, Kind::Gateway | Kind::GatewayClass | Kind::ListenerSet)
    })
}
