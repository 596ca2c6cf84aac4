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
    /// Changed backends; `None` if no entry refers to the backend any more.
    pub backends: BTreeMap<BackendKey, Option<Backend>>,
    /// Changed certificates; `None` if no entry refers to the certificate any more.
    pub certificates: BTreeMap<CertificateKey, Option<Certificate>>,
    /// Changed trusted certificates; `None` if no entry refers to them any more.
    pub trust_bundles: BTreeMap<TrustBundleKey, Option<TrustBundle>>,
    /// Changed content of the Secrets and ConfigMaps of policies; `None` if no entry refers to it any more.
    pub policy_data: BTreeMap<PolicyDataKey, Option<PolicyData>>,
    /// Objects whose status has changed or is gone. [`crate::Translation::status`] returns it.
    pub statuses: BTreeSet<ObjectKey>,
    /// Gateways that were translated, with or without a change of their entries.
    pub translated_gateways: BTreeSet<GatewayKey>,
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
    /// Whether nothing has changed.
    pub fn is_empty(&self) -> bool {
        self.gateways.is_empty()
            && self.backends.is_empty()
            && self.certificates.is_empty()
            && self.trust_bundles.is_empty()
            && self.policy_data.is_empty()
            && self.statuses.is_empty()
    }
}
