//! The ConfigMaps and Secrets in the index. A site is converted again when one that it has read changes.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use api::{CertificateKey, Name, ObjectKey};
use operator_index::Index;
use operator_objects::certificate::{certificate, name_mismatch};

use crate::stores::Stores;

/// What a conversion has read, beside the Ingresses of its site.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Input {
    /// A Service, a ConfigMap or a Secret.
    Object(ObjectKey),
    /// The Ingresses for this host.
    Host(String),
    /// The Gateways with this name.
    Gateway(Name),
}

pub(super) struct Stored<'a> {
    pub(super) index: &'a Index,
    pub(super) inputs: &'a RefCell<BTreeSet<Input>>,
}

impl Stored<'_> {
    /// Notes the read. Returns whether the index has the whole truth: an unread or rejected object can have a committed version.
    fn knows(&self, key: &ObjectKey) -> bool {
        self.inputs.borrow_mut().insert(Input::Object(key.clone()));
        !self.index.is_unread(key) && self.index.rejected(key).is_none()
    }
}

impl Stores for Stored<'_> {
    fn config_map(&self, key: &ObjectKey) -> Option<BTreeMap<String, String>> {
        self.knows(key);
        let mut data = self.index.config_map(key)?.data.clone();
        data.remove(api::ingress::IGNORE_ANNOTATION);
        Some(data)
    }

    fn lacks_secret(&self, key: &ObjectKey) -> bool {
        self.knows(key)
            && self
                .index
                .secret(&CertificateKey::new(&key.namespace, &key.name))
                .is_none()
    }

    fn lacks_certificate(&self, key: &ObjectKey, host: &str) -> bool {
        let secret = self
            .index
            .secret(&CertificateKey::new(&key.namespace, &key.name));
        let names = || Some(certificate(&secret?.data).ok()?.dns_names);
        self.knows(key)
            && names().is_none_or(|names| name_mismatch(host, [&names[..]].into_iter()).is_some())
    }
}
