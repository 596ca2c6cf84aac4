//! Selects the observed states that have changed since they were published. [pure]

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster_state::ClusterState;
use crate::observed::ObservedService;
use crate::store::ObjectRef;

#[derive(Debug, Default)]
pub(super) struct Publisher {
    /// Services whose observed state may have changed.
    stale: BTreeSet<ObjectRef>,
    published: BTreeMap<ObjectRef, ObservedService>,
}

impl Publisher {
    pub(super) fn mark_changed(&mut self, services: impl IntoIterator<Item = ObjectRef>) {
        self.stale.extend(services);
    }

    /// Returns the next observed state to publish. The caller reports the publication with [`Publisher::published`].
    pub(super) fn next(&mut self, state: &ClusterState) -> Option<(ObjectRef, ObservedService)> {
        while let Some(service) = self.stale.pop_first() {
            // An address that was not listed yet would be reported as missing. After the list, the Service is stale again.
            if !state.is_listed(&service) {
                continue;
            }
            let Some(observed) = state.observed(&service) else {
                self.published.remove(&service);
                continue;
            };
            if self.published.get(&service) != Some(&observed) {
                self.stale.insert(service.clone());
                return Some((service, observed));
            }
        }
        None
    }

    pub(super) fn published(&mut self, service: ObjectRef, observed: ObservedService) {
        self.stale.remove(&service);
        self.published.insert(service, observed);
    }

    /// Forgets everything that was published or is stale.
    pub(super) fn reset(&mut self) {
        *self = Self::default();
    }
}
