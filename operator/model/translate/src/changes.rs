//! The changes of an update.

use std::collections::{BTreeMap, BTreeSet};

use api::{BackendKey, CertificateKey, GatewayKey, ObjectKey, TrustBundleKey};
use api_snapshot::facts::{Backend, Certificate, TrustBundle};
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use api_snapshot::{GatewayEntry, GatewayEntryKey};

/// The difference between the results before and after an update.
///
/// Facts take effect immediately, entries only when their revision is activated. So commit changed facts before or together with
/// the entries of the Gateways. Remove facts only after the revisions of this update are activated, because the active entries
/// still refer to them. Before that, check with [`crate::Translation::backend`] or [`crate::Translation::certificate`] that
/// nothing refers to the fact again.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Changes {
    /// Gateways with changed entries.
    pub gateways: BTreeMap<GatewayKey, GatewayChange>,
    /// Those of `gateways` whose operations lack the removal of their earlier entries, because an
    /// update has removed them and a later one has added them again.
    pub recreated: Vec<GatewayKey>,
    /// Changed backends; `None` if no entry refers to the backend any more.
    pub backends: BTreeMap<BackendKey, Option<Backend>>,
    /// Changed certificates; `None` if no entry refers to the certificate any more.
    pub certificates: BTreeMap<CertificateKey, Option<Certificate>>,
    /// Changed trusted certificates; `None` if no entry refers to them any more.
    pub trust_bundles: BTreeMap<TrustBundleKey, Option<TrustBundle>>,
    /// Changed content of the Secrets and ConfigMaps of policies; `None` if no entry refers to it any more.
    pub policy_data: BTreeMap<PolicyDataKey, Option<PolicyData>>,
    /// Changed reservations of hostnames; `None` if one has ended.
    pub reservations: BTreeMap<String, Option<api_snapshot::tenancy::Reservation>>,
    /// Objects whose status has changed or is gone. [`crate::Translation::status`] returns it.
    pub statuses: BTreeSet<ObjectKey>,
    /// Gateways that were translated, with or without a change of their entries, and those whose ListenerSets have changed their ports.
    pub translated_gateways: BTreeSet<GatewayKey>,
    /// Gateways that must be in another pool. Their entries can be unchanged.
    pub pools: BTreeSet<GatewayKey>,
    /// Number of translations of ListenerSets.
    pub translated_listener_sets: usize,
    /// Number of translations of routes.
    pub translated_routes: usize,
}

/// The changes of one Gateway.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct GatewayChange {
    /// Changed entries, by key; `None` removes the entry. Empty if `removed`.
    pub ops: Vec<(GatewayEntryKey, Option<GatewayEntry>)>,
    /// Whether the Gateway was deleted or now belongs to another controller.
    pub removed: bool,
}

impl Changes {
    /// Adds the changes of the next update.
    pub fn append(&mut self, mut later: Self) {
        self.recreated.append(&mut later.recreated);
        for (gateway, change) in later.gateways {
            let earlier = self.gateways.remove(&gateway).unwrap_or_default();
            self.recreated
                .extend((earlier.removed && !change.removed).then(|| gateway.clone()));
            let ops = BTreeMap::from_iter(
                earlier
                    .ops
                    .into_iter()
                    .filter(|_| !change.removed)
                    .chain(change.ops),
            );
            self.gateways.insert(
                gateway,
                GatewayChange {
                    ops: Vec::from_iter(ops),
                    ..change
                },
            );
        }
        self.backends.append(&mut later.backends);
        self.certificates.append(&mut later.certificates);
        self.trust_bundles.append(&mut later.trust_bundles);
        self.policy_data.append(&mut later.policy_data);
        self.translated_listener_sets += later.translated_listener_sets;
        self.translated_routes += later.translated_routes;
        self.reservations.append(&mut later.reservations);
        self.pools.append(&mut later.pools);
        self.statuses.append(&mut later.statuses);
        self.translated_gateways
            .append(&mut later.translated_gateways);
    }

    /// Whether nothing has changed.
    pub fn is_empty(&self) -> bool {
        self.gateways.is_empty()
            && self.backends.is_empty()
            && self.certificates.is_empty()
            && self.trust_bundles.is_empty()
            && self.policy_data.is_empty()
            && self.reservations.is_empty()
            && self.pools.is_empty()
            && self.statuses.is_empty()
    }
}
