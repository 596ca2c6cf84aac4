//! The history of changes.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::ObjectRef;

/// A revision that changed objects.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Change {
    /// Its number.
    pub revision: u64,
    /// Whether a backup has brought it from an earlier epoch. Its number then means nothing to a diff or a Rollback.
    #[serde(default)]
    pub is_restored: bool,
    /// When the operator saw the change, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The reader's objects among the first 16.
    pub objects: Vec<ChangedObject>,
    /// The number of further objects; always 0 for a reader of some namespaces.
    pub more_objects: usize,
    /// The reader's Gateways whose configuration it changed.
    pub gateways: Vec<ObjectRef>,
}

/// An object in a [`Change`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct ChangedObject {
    /// The object.
    pub object: ObjectRef,
    /// What happened to it.
    pub action: Action,
    /// The field manager that made the change: `kubectl-edit`, `argocd-controller`, or `shardway-console:USER`. A client chooses this name
    /// itself. A deletion and a change in a folder have none.
    pub author: Option<String>,
    /// In a folder: the file that has the object now.
    pub file: Option<String>,
}

/// What happened to an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub enum Action {
    /// It is new.
    Created,
    /// It has another version.
    Changed,
    /// It is gone.
    Deleted,
}
