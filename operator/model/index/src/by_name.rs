//! Objects that a source reads one by one, because another object refers to them.

use std::collections::BTreeSet;

use api::kind::Watch;
use api::{Kind, ObjectKey};

use crate::Index;

/// Which Secrets and ConfigMaps do not exist. All others that are not in the index may exist: they have not been read yet.
#[derive(Debug, Default)]
pub(crate) struct ByName {
    is_used: bool,
    /// Bounded by the references.
    missing: BTreeSet<ObjectKey>,
}

impl ByName {
    fn has_kind(key: &ObjectKey) -> bool {
        Kind::of(key).is_some_and(|kind| kind.info().watch == Watch::Referenced)
    }

    /// Records that an object does not exist.
    pub(crate) fn set_missing(&mut self, key: &ObjectKey) {
        if self.is_used && Self::has_kind(key) {
            self.missing.insert(key.clone());
        }
    }

    /// Records that an object exists, or that it is unknown whether it does. Returns whether it was missing.
    pub(crate) fn unset_missing(&mut self, key: &ObjectKey) -> bool {
        self.missing.remove(key)
    }
}

impl Index {
    /// From now on, the source reads Secrets and ConfigMaps one by one, when another object refers to them: an absent one is
    /// unread until an event reports that it does not exist.
    pub fn enable_reads_by_name(&mut self) {
        self.by_name.is_used = true;
    }

    /// Whether [`Index::enable_reads_by_name`] was called.
    pub fn reads_by_name(&self) -> bool {
        self.by_name.is_used
    }

    /// Whether a Secret or a ConfigMap has not been read yet: it may exist. What is served must not change because of this.
    pub fn is_unread(&self, key: &ObjectKey) -> bool {
        let is_stored = || match Kind::of(key) {
            Some(Kind::Secret) => {
                let key = api::CertificateKey::new(&key.namespace, &key.name);
                self.secrets.contains_key(&key)
            }
            _ => self.config_maps.contains_key(key),
        };
        (self.by_name.is_used || self.unread.contains(key))
            && ByName::has_kind(key)
            && !self.by_name.missing.contains(key)
            && !self.rejected.contains_key(key)
            && !is_stored()
    }
}
