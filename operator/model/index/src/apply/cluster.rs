//! Objects that configure an installation: ConfigMaps with parameters, the ShardPool and the CRDs.

use std::sync::Arc;

use api::{Kind, ObjectKey, PoolKey};
use operator_objects::spec::{ConfigMap, Crd, ShardPool};

use super::replace;
use crate::{Dirty, Index};

impl Index {
    pub(super) fn set_config_map(
        &mut self,
        key: &ObjectKey,
        new: Option<ConfigMap>,
        dirty: &mut Dirty,
    ) {
        let Some((old, new)) = replace(&mut self.config_maps, key, new) else {
            return;
        };
        let data = |map: &Option<Arc<ConfigMap>>| map.as_ref().map(|map| map.data.clone());
        if data(&old) != data(&new) {
            self.mark_content(key, dirty);
            let gateways = self.links.gateways_by_config_map.of(key);
            dirty.gateways.extend(gateways.cloned());
        }
    }

    pub(super) fn set_pool(&mut self, key: &PoolKey, new: Option<ShardPool>, dirty: &mut Dirty) {
        let auth_headers = self.external_auth_headers();
        let Some((old, new)) = replace(&mut self.pools, key, new) else {
            return;
        };
        self.mark_if_auth_headers_changed(auth_headers, dirty);
        let [before, after] = [&old, &new].map(|pool| pool.as_ref()?.http3_delay_secs());
        let [old_problem, new_problem] = [&old, &new].map(|pool| pool.as_ref()?.service_problem());
        if before != after || old_problem != new_problem {
            dirty.merge(Dirty::all_but_routes(self));
        }
        // The parameters of a Gateway override those of the pool.
        let with_parameters = self.links.gateways_by_config_map.values();
        dirty.gateways.extend(with_parameters.cloned());
        // Members of a shared address depend on the pool of their front.
        let [was_usable, is_usable] =
            [&old, &new].map(|pool| pool.as_ref().map(|pool| !pool.is_terminating));
        for (name, class) in &self.classes {
            let refers_to_it = class.parameters_ref.as_ref().is_some_and(|of| {
                of.name == key.name && of.namespace.as_deref() == Some(key.namespace.as_str())
            });
            if refers_to_it {
                dirty.classes.insert(name.clone());
            }
            if was_usable != is_usable && (refers_to_it || class.front().is_some()) {
                dirty.classes.insert(name.clone());
                let gateways = self.links.gateways_by_class.of(name);
                dirty.gateways.extend(gateways.cloned());
            }
        }
    }

    /// Without a valid version of a pool, the statuses say whether it is missing or rejected.
    pub(super) fn mark_users_of_missing_pool(&self, key: &ObjectKey, dirty: &mut Dirty) {
        if self
            .pools
            .contains_key(&PoolKey::new(&key.namespace, &key.name))
        {
            return;
        }
        for (name, class) in &self.classes {
            let reference = class.parameters_ref.as_ref();
            if reference.is_some_and(|reference| reference.name == key.name)
                || class.front().is_some()
            {
                dirty.classes.insert(name.clone());
                let gateways = self.links.gateways_by_class.of(name);
                dirty.gateways.extend(gateways.cloned());
            }
        }
    }

    /// The features that a GatewayClass supports depend on the installed CRDs.
    pub(super) fn set_crd(&mut self, name: &str, new: Option<Crd>, dirty: &mut Dirty) {
        let had_bundles = self.has_gated_kind(Kind::ClusterTrustBundle);
        if replace(&mut self.crds, &name.to_owned(), new).is_some() {
            if had_bundles != self.has_gated_kind(Kind::ClusterTrustBundle) {
                dirty.merge(Dirty::all(self));
            }
            dirty.classes.extend(self.classes.keys().cloned());
            // A rejected class without a valid version has a status too.
            let is_class = |key: &&ObjectKey| Kind::of(key) == Some(Kind::GatewayClass);
            for key in self.rejected.keys().filter(is_class) {
                dirty.mark(key);
            }
        }
    }
}
