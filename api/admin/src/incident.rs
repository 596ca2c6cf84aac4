//! Problems with the same cause, and their times.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Change, ObjectProblem, ProblemCause};

/// The reader's problems that have the same cause at the same time.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Incident {
    /// Their cause.
    pub cause: ProblemCause,
    /// When the leader first saw one of them, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// When it last saw one; `None` while the incident is open.
    pub ended_ms: Option<u64>,
    /// Whether it is open, although no problem shows at this moment.
    pub is_recovering: bool,
    /// The last text of each problem, the current ones first; at most 20.
    pub problems: Vec<ObjectProblem>,
    /// The number of further problems.
    pub more_problems: usize,
    /// The last change in their namespaces within the 15 minutes before it began.
    pub change: Option<Change>,
}
