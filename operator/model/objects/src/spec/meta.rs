//! `metadata`.

use std::collections::BTreeMap;

use api::Timestamp;
use serde::{Deserialize, Serialize};

/// The fields of `metadata` that the operator uses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Meta {
    /// Namespace; empty for cluster-scoped kinds.
    pub namespace: String,
    /// Name.
    pub name: String,
    /// `uid`: a deleted and recreated object has another one.
    pub uid: String,
    /// `generation`: increases with each change of the spec.
    pub generation: i64,
    /// `creationTimestamp`: of two objects in conflict the older one wins.
    pub created_at: Timestamp,
    /// Labels.
    pub labels: BTreeMap<String, String>,
    /// The last change, if the source records changes.
    pub changed_by: Option<ChangedBy>,
    /// The whole version, until the planner takes it.
    #[serde(skip)]
    pub stored: crate::stored::StoredSpec,
}

/// The author of the last change of an object, from `metadata.managedFields`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChangedBy {
    /// `manager`: `kubectl-client-side-apply`, `argocd-controller`.
    pub manager: String,
    /// Time of the change.
    pub at: Timestamp,
}
