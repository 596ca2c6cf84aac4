//! The BackendPolicy of each port. The Ingresses of several sites can use one port.

use std::collections::BTreeSet;

use api::ObjectKey;
use operator_index::{Dirty, Index};
use operator_objects::spec::Event;
use serde_json::json;

use super::Served;
use super::derive::{YOUNGEST, with_identity};
use crate::finding::Findings;
use crate::objects::{Generated, backend_policy, document};

impl Served {
    /// Returns the Ingresses whose findings have changed. Cost: O(uses of the port).
    pub(super) fn update_port(
        &mut self,
        key: ObjectKey,
        index: &mut Index,
        dirty: &mut Dirty,
    ) -> BTreeSet<ObjectKey> {
        let sites = self
            .sites_by_object
            .of(&key)
            .filter_map(|site| self.derived.get(site));
        let uses = sites
            .flat_map(|derived| &derived.ports)
            .filter(|(policy, _)| *policy == key);
        let mut findings = Findings::new();
        let policy = backend_policy(uses.map(|(_, one)| one).collect(), &mut findings).map(
            |(oldest, spec)| Generated {
                ingress: oldest.owner.clone(),
                document: document(&key, "v1alpha1", json!({"spec": spec})),
            },
        );
        // The readers of the annotations have checked all values.
        dirty.merge(match policy.and_then(|policy| policy.decode().ok()) {
            Some(policy) => index.set_last_valid(with_identity(policy, String::new(), YOUNGEST)),
            None => index.apply(Event::Delete(key.clone())),
        });
        let old = self.findings_by_port.remove(&key).unwrap_or_default();
        let changed = old
            .symmetric_difference(&findings)
            .map(|one| one.object.clone())
            .collect();
        if !findings.is_empty() {
            self.findings_by_port.insert(key, findings);
        }
        changed
    }
}
