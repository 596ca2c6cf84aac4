//! Differences between revisions, and the changes that are not served yet or any more.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::change::Action;
use crate::object::ObjectRef;
use crate::version::VersionRecord;

/// Items in each list.
pub const LISTED_MAX: usize = 1000;

/// `/api/v1/diff?from=41&to=44`. Without `to`, it compares with the newest revision.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RevisionDiff {
    /// The first objects that differ.
    pub objects: Vec<ObjectDiff>,
    /// The number of all.
    pub total: usize,
}

/// How two versions of an object differ.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct ObjectDiff {
    /// The object.
    pub object: ObjectRef,
    /// What has happened to it.
    pub action: Action,
    /// A sentence for each host, rule, backend or other field. They quote the object.
    pub lines: Vec<String>,
}

/// `/api/v1/rollback-plan?revision=41`, optionally with `tenant=NAME` and with `target=KIND/NAMESPACE/NAME`: what Rollbacks would do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RollbackPlan {
    /// For `spec.epoch`.
    pub epoch: String,
    /// Each needs a Rollback.
    pub namespaces: Vec<String>,
    /// From the served versions to the earlier ones.
    pub diff: RevisionDiff,
    /// The restrictions that would be lost. With any, the Rollbacks need `force`.
    pub lost: Vec<String>,
    /// The changes that stay, and the backends that no longer exist.
    pub notes: Vec<String>,
}

/// `/api/v1/rollouts`. Only the leader has the lists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Rollouts {
    /// The history of the revisions.
    pub epoch: String,
    /// The oldest revision to which all selected namespaces can go back.
    pub oldest_revision: Option<u64>,
    /// The running stages, then the last ones of this leader, newest first.
    pub stages: Vec<StageReport>,
    /// The first objects whose newest version is not served everywhere.
    pub held: Vec<HeldObject>,
    /// The number of all such objects.
    pub held_total: usize,
    /// The Rollbacks, each with the reason and the message of its condition Accepted.
    pub rollbacks: Vec<HeldObject>,
    /// The first objects that are served in an earlier version for any cause, with the held ones.
    #[serde(default)]
    pub earlier: Vec<VersionRecord>,
    /// The number of all such objects.
    #[serde(default)]
    pub earlier_total: usize,
    /// The objects whose hold has ended in the last 24 hours, the latest first.
    #[serde(default)]
    pub ended: Vec<VersionRecord>,
}

/// Changes of one tenant on their first shard.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct StageReport {
    /// The revision that is tried.
    pub revision: u64,
    /// The first objects.
    pub objects: Vec<ObjectRef>,
    /// The number of all.
    pub objects_total: usize,
    /// The first shard of each Gateway, without duplicates.
    pub shards: Vec<u32>,
    /// Its result.
    pub state: StageState,
    /// The figures, or the cause.
    pub message: String,
}

/// The result of a stage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub enum StageState {
    /// It has none yet.
    Running,
    /// The first shard was not worse than the others. All shards get the change.
    Passed,
    /// There were too few requests. All shards get the change.
    NoVerdict,
    /// The previous versions are served.
    Reverted,
    /// Another change could not wait. The stage starts again.
    Interrupted,
}

/// An object with the reason of its condition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct HeldObject {
    /// The object.
    pub object: ObjectRef,
    /// For example `Pinned`, `Staged`, `Reverted` or `BatchIncomplete`.
    pub reason: String,
    /// The cause, and what to do.
    pub message: String,
}

/// Whether shards serve versions of objects that have no status.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "camelCase")]
pub enum Receipt {
    /// Each shard that can use them serves them.
    Served,
    /// They are on their way.
    Pending {
        /// What they wait for.
        reason: String,
        /// A revision that has them, once they are committed. The next request passes it as `until`.
        revision: Option<u64>,
    },
    /// An earlier version of one stays until someone acts.
    Refused {
        /// The object and the cause.
        reason: String,
    },
}
