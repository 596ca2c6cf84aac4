//! Updates the trusted certificates.

use std::collections::BTreeMap;

use api::TrustBundleKey;
use api_snapshot::facts::TrustBundle;
use operator_index::Index;

use super::Translation;
use crate::trust::trust_bundle;

impl Translation {
    /// Ends the update of trusted certificates and returns those that have changed; `None` for those without references.
    pub(super) fn finish_trust_bundles(
        &mut self,
        view: &Index,
    ) -> BTreeMap<TrustBundleKey, Option<TrustBundle>> {
        let (used, unused): (Vec<_>, Vec<_>) = (self.trust_bundles.pending().cloned())
            .partition(|key| self.trust_bundles.is_referenced(key));
        // These come first, because they free room.
        for key in unused {
            self.fit_trust_bundle(view, &key, TrustBundle::default());
        }
        let mut served = BTreeMap::new();
        for key in used {
            if let Some(bundle) = trust_bundle(view, &key) {
                let bundle = self.fit_trust_bundle(view, &key, bundle);
                served.insert(key, bundle);
            }
        }
        self.trust_bundles
            .finish_some(|key| served.get(key).cloned(), TrustBundle::ne)
    }

    /// All trusted certificates to which an entry refers.
    pub fn trust_bundles(&self) -> impl Iterator<Item = (&TrustBundleKey, &TrustBundle)> {
        self.trust_bundles.iter()
    }

    /// Whether an object trusts the certificates in this ConfigMap or Secret, also if it has not been read yet.
    pub fn refers_to_trust_bundle(&self, key: &TrustBundleKey) -> bool {
        self.trust_bundles.is_referenced(key)
    }
}
