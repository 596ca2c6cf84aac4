//! The specs that commits have replaced, for `shardway diff` and Rollbacks. It is not part of any hash.

use std::collections::{BTreeMap, BinaryHeap};
use std::sync::Arc;

use api::{Kind, Name, ObjectKey, Revision, TenantId};
use minicbor::encode::Write;
use minicbor::{Decode, Decoder, Encode, Encoder};

/// Size of the history: about 40,000 changes of routes. Above it, the tenant that uses the most loses its oldest changes.
pub const BYTES_MAX: usize = 32 * 1024 * 1024;
/// Each trim sorts the tenants, so it frees this much more than necessary.
const SLACK_BYTES: usize = 256 * 1024;
/// An estimate for a change without its spec. It also covers the share of a tenant with only this change.
const CHANGE_BYTES: usize = 256;
/// Namespaces that have their own oldest revision. Above it, the older half raises that of all.
const NAMESPACES_MAX: usize = 20_000;

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
struct Change {
    #[n(0)]
    revision: Revision,
    #[n(1)]
    key: ObjectKey,
    /// `None` if the revision has created the object.
    #[cbor(n(2), with = "minicbor::bytes")]
    replaced: Option<Box<[u8]>>,
}

/// Ordered by tenant, and then by revision.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct TenantChange {
    tenant: Arc<TenantId>,
    change: Change,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Share {
    bytes: usize,
    newest: Revision,
}

/// A clone costs O(1).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SpecHistory {
    /// The oldest revision whose specs are known. `None` before the first commit.
    since: Option<Revision>,
    /// The same for each namespace that has lost changes.
    trimmed: imbl::OrdMap<Name, Revision>,
    shares: imbl::OrdMap<Arc<TenantId>, Share>,
    /// One set for all tenants. A list for each would need up to 3 KiB, also for a deleted tenant with few changes.
    changes: imbl::OrdSet<Arc<TenantChange>>,
    bytes: usize,
}

impl Change {
    fn bytes(&self) -> usize {
        CHANGE_BYTES + self.replaced.as_ref().map_or(0, |spec| spec.len())
    }
}

impl SpecHistory {
    /// Whether changes of an object are recorded. Those of endpoints would displace all others, and a ConfigMap can contain secrets.
    pub fn records(key: &ObjectKey) -> bool {
        !key.namespace.is_empty()
            && !key.group.is_empty()
            && !matches!(
                Kind::of(key),
                Some(Kind::EndpointSlice | Kind::Rollback | Kind::ShardPool)
            )
    }

    /// Whether it has seen no commit.
    pub fn is_unused(&self) -> bool {
        self.since.is_none()
    }

    /// Its size, as it counts for [`BYTES_MAX`].
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The oldest revision for which the specs of these namespaces are known.
    pub fn oldest(&self, selects: impl Fn(&str) -> bool) -> Option<Revision> {
        let trimmed = self
            .trimmed
            .iter()
            .filter(|(namespace, _)| selects(namespace));
        Some(
            trimmed
                .map(|(_, revision)| *revision)
                .fold(self.since?, Revision::max),
        )
    }

    /// The objects in these namespaces that have changed after a revision, each with its spec at that revision. It is complete from
    /// [`SpecHistory::oldest`] on. Cost: O(tenants + later changes).
    pub fn at(
        &self,
        revision: Revision,
        selects: impl Fn(&str) -> bool,
    ) -> BTreeMap<&ObjectKey, Option<&[u8]>> {
        let changed = self.shares.iter().filter(|(_, of)| of.newest > revision);
        let later =
            changed.flat_map(|(tenant, _)| self.changes_from(tenant, Revision(revision.0 + 1)));
        let later = later.map(|of_tenant| &of_tenant.change);
        let mut later = Vec::from_iter(later.filter(|change| selects(&change.key.namespace)));
        // The last value of a key stays. A namespace can be in several shares, if its tenant has changed.
        later.sort_by_key(|change| std::cmp::Reverse(change.revision));
        later
            .into_iter()
            .map(|change| (&change.key, change.replaced.as_deref()))
            .collect()
    }

    /// The specs that changes have replaced or deleted, for each selected object, the oldest change
    /// first. Cost: O(history).
    pub fn replaced(
        &self,
        selects: impl Fn(&ObjectKey) -> bool,
    ) -> BTreeMap<&ObjectKey, Vec<&[u8]>> {
        let all = self.changes.iter().map(|of_tenant| &of_tenant.change);
        let mut selected: Vec<_> = all.filter(|change| selects(&change.key)).collect();
        selected.sort_by_key(|change| change.revision);
        let mut specs = BTreeMap::<_, Vec<_>>::new();
        for change in selected {
            specs
                .entry(&change.key)
                .or_default()
                .extend(change.replaced.as_deref());
        }
        specs
    }

    /// The revisions that have changed an object, each with whether the object was new. Cost: O(history).
    pub fn revisions_of(&self, key: &ObjectKey) -> Vec<(Revision, bool)> {
        let all = self.changes.iter().map(|of_tenant| &of_tenant.change);
        let own = all.filter(|change| change.key == *key);
        Vec::from_iter(own.map(|change| (change.revision, change.replaced.is_none())))
    }

    /// Forgets all changes up to this revision.
    pub(crate) fn starting_at(revision: Revision) -> Self {
        Self {
            since: Some(revision),
            ..Self::default()
        }
    }

    pub(crate) fn record(
        &mut self,
        revision: Revision,
        tenant: TenantId,
        key: ObjectKey,
        replaced: Option<Vec<u8>>,
    ) {
        self.push(
            &tenant,
            Change {
                revision,
                key,
                replaced: replaced.map(Vec::into_boxed_slice),
            },
        );
        if self.bytes > BYTES_MAX {
            self.trim();
        }
    }

    /// The changes of a tenant from a revision on, the oldest first.
    fn changes_from<'a>(
        &'a self,
        tenant: &'a Arc<TenantId>,
        revision: Revision,
    ) -> impl Iterator<Item = &'a Arc<TenantChange>> {
        let first = Change {
            revision,
            key: ObjectKey::new("", "", "", ""),
            replaced: None,
        };
        let first = Arc::new(TenantChange {
            tenant: Arc::clone(tenant),
            change: first,
        });
        let later = self.changes.range(first..);
        later.take_while(move |of_tenant| of_tenant.tenant == *tenant)
    }

    fn push(&mut self, tenant: &TenantId, change: Change) {
        let known = self.shares.get_key_value(tenant);
        let tenant = known.map_or_else(|| Arc::new(tenant.clone()), |(known, _)| Arc::clone(known));
        let (bytes, revision) = (change.bytes(), change.revision);
        let change = Arc::new(TenantChange {
            tenant: Arc::clone(&tenant),
            change,
        });
        if self.changes.insert(change).is_none() {
            let share = self.shares.entry(tenant).or_default();
            share.bytes += bytes;
            share.newest = share.newest.max(revision);
            self.bytes += bytes;
        }
    }

    fn remove_oldest(&mut self, tenant: &Arc<TenantId>) -> Option<Arc<TenantChange>> {
        let oldest = Arc::clone(self.changes_from(tenant, Revision(0)).next()?);
        self.changes.remove(&oldest)
    }

    fn trim(&mut self) {
        let mut largest = BinaryHeap::from_iter(
            self.shares
                .iter()
                .map(|(tenant, share)| (share.bytes, tenant.clone())),
        );
        while self.bytes > BYTES_MAX - SLACK_BYTES
            && let Some((_, tenant)) = largest.pop()
            && let Some(TenantChange { change: oldest, .. }) =
                self.remove_oldest(&tenant).as_deref()
            && let Some(share) = self.shares.get_mut(&tenant)
        {
            share.bytes -= oldest.bytes();
            self.bytes -= oldest.bytes();
            let known = self
                .trimmed
                .entry(oldest.key.namespace.clone())
                .or_default();
            *known = oldest.revision.max(*known);
            match share.bytes == 0 {
                true => drop(self.shares.remove(&tenant)),
                false => largest.push((share.bytes, tenant)),
            }
        }
        if self.trimmed.len() > NAMESPACES_MAX {
            let mut all = Vec::from_iter(std::mem::take(&mut self.trimmed));
            all.sort_by_key(|(_, revision)| *revision);
            self.trimmed = all.drain(NAMESPACES_MAX / 2..).collect();
            self.since = self.since.max(all.last().map(|(_, revision)| *revision));
        }
    }
}

impl<C> Encode<C> for SpecHistory {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        let shares = self.shares.keys().map(|tenant| {
            let changes = self.changes_from(tenant, Revision(0));
            (
                &**tenant,
                Vec::from_iter(changes.map(|of_tenant| &of_tenant.change)),
            )
        });
        encoder
            .encode((
                self.since,
                Vec::from_iter(&self.trimmed),
                Vec::from_iter(shares),
            ))?
            .ok()
    }
}

impl<'b, C> Decode<'b, C> for SpecHistory {
    fn decode(decoder: &mut Decoder<'b>, _: &mut C) -> Result<Self, minicbor::decode::Error> {
        type Shares = Vec<(TenantId, Vec<Change>)>;
        let (since, trimmed, shares): (_, Vec<(Name, Revision)>, Shares) = decoder.decode()?;
        let mut history = Self {
            since,
            trimmed: trimmed.into_iter().collect(),
            ..Self::default()
        };
        for (tenant, changes) in shares {
            changes
                .into_iter()
                .for_each(|change| history.push(&tenant, change));
        }
        Ok(history)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_tenant_keeps_its_changes_in_the_order_of_their_revisions() {
        let mut history = SpecHistory::starting_at(Revision(1));
        let key = |namespace, name| Kind::HttpRoute.object(namespace, name);
        let changes = [
            (2, "b", "z", None),
            (3, "a", "y", None),
            (4, "b", "x", Some(vec![4])),
            (4, "b", "x", Some(vec![4])),
            (5, "b", "x", Some(vec![5])),
        ];
        for (revision, namespace, name, replaced) in changes {
            let tenant = TenantId::Namespace(namespace.into());
            history.record(Revision(revision), tenant, key(namespace, name), replaced);
        }
        assert_eq!(history.bytes(), 4 * CHANGE_BYTES + 2);
        let at = |revision| {
            let specs = history.at(Revision(revision), |_| true).into_iter();
            Vec::from_iter(specs.map(|(key, spec)| (key.name.as_str(), spec.map(|of| of[0]))))
        };
        assert_eq!(at(1), [("y", None), ("x", Some(4)), ("z", None)]);
        assert_eq!(at(3), [("x", Some(4))]);
        assert_eq!(at(4), [("x", Some(5))]);
        assert_eq!(at(u64::MAX), []);
    }

    #[test]
    fn a_busy_tenant_displaces_only_its_own_changes() {
        let mut history = SpecHistory::starting_at(Revision(1));
        let key = |namespace| Kind::HttpRoute.object(namespace, "r");
        for revision in 2..100_u8 {
            let namespace = if revision < 4 { "quiet" } else { "busy" };
            history.record(
                Revision(revision.into()),
                TenantId::Namespace(namespace.into()),
                key(namespace),
                Some(vec![revision; 1_000_000]),
            );
        }
        assert!(history.bytes() <= BYTES_MAX);
        assert_eq!(
            history.oldest(|namespace| namespace == "quiet"),
            Some(Revision(1))
        );
        assert_eq!(history.oldest(|_| true), Some(Revision(68)));
        let first_byte = |revision, namespace| {
            history.at(Revision(revision), |_| true)[&key(namespace)].map(|spec| spec[0])
        };
        assert_eq!(
            (first_byte(1, "quiet"), first_byte(68, "busy")),
            (Some(2), Some(69))
        );
        assert!(
            crate::decode("history", &crate::encode(&history))
                .is_ok_and(|copy: SpecHistory| copy == history)
        );
    }
}
