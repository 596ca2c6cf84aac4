//! BackendTLSPolicies and the objects with the certificates that they trust.

use std::collections::BTreeSet;

use api::{BackendTlsPolicyKey, ObjectKey, TrustBundleKey};
use operator_objects::spec::BackendTlsPolicy;

use super::replace;
use crate::references::TlsPolicyRefs;
use crate::{Dirty, Index, ServiceKey};

impl Index {
    pub(super) fn set_backend_tls_policy(
        &mut self,
        key: &BackendTlsPolicyKey,
        new: Option<BackendTlsPolicy>,
        dirty: &mut Dirty,
    ) {
        let Some((old, new)) = replace(&mut self.backend_tls_policies, key, new) else {
            return;
        };
        let links = &mut self.links;
        let none = BTreeSet::new();
        let by_target = &mut links.tls_policies_by_target;
        if let Some(old) = &old {
            let targets = TlsPolicyRefs::of(Some(old)).targets;
            by_target.relink(&(old.meta.created_at, key.clone()), &targets, &none);
        }
        if let Some(new) = &new {
            let targets = TlsPolicyRefs::of(Some(new)).targets;
            by_target.relink(&(new.meta.created_at, key.clone()), &none, &targets);
        }
        let old = TlsPolicyRefs::of(old.as_deref());
        let new = TlsPolicyRefs::of(new.as_deref());
        links
            .tls_policies_by_service
            .relink(key, &old.services, &new.services);
        links
            .tls_policies_by_bundle
            .relink(key, &old.bundles, &new.bundles);
        dirty.tls_policies.insert(key.clone());
        for service in old.services.iter().chain(&new.services) {
            self.mark_tls_policies(service, dirty);
            self.mark_users_of(service, dirty);
        }
    }

    /// Marks all policies for a Service: the oldest one wins.
    pub(super) fn mark_tls_policies(&self, service: &ServiceKey, dirty: &mut Dirty) {
        let policies = self.links.tls_policies_by_service.of(service);
        dirty.tls_policies.extend(policies.cloned());
    }

    /// Marks an object that may contain trusted certificates, the policies that trust them, and the routes to their Services.
    pub(super) fn mark_trust_bundle(&self, object: &ObjectKey, dirty: &mut Dirty) {
        dirty.trust_bundles.extend(TrustBundleKey::of(object));
        self.mark_xbackends(object.clone(), dirty);
        self.mark_policies_using(object, dirty);
        let mut services = BTreeSet::new();
        for key in self.links.tls_policies_by_bundle.of(object) {
            dirty.tls_policies.insert(key.clone());
            let policy = self.backend_tls_policy(key).map(AsRef::as_ref);
            services.extend(TlsPolicyRefs::of(policy).services);
        }
        for service in &services {
            self.mark_users_of(service, dirty);
        }
    }
}
