//! The causes by which the problems of statuses and manifests are grouped. [pure]

use api::condition::{Reason, types};
use api_admin::{ProblemCause, Runbook};
use operator_status::Defect;

/// Whether a defect says that no shard of its object reports.
pub(crate) fn is_cut_off(defect: &Defect) -> bool {
    defect.condition == types::DEGRADED && defect.reason.is_in(&[Reason::Partial])
}

/// The cause of shards that do not report, and of the objects that only they serve.
pub fn cut_off_cause() -> ProblemCause {
    ProblemCause::of_platform("shards", "Shards do not report", Runbook::ShardMissing)
}

/// The defects of a namespace with the same reason have the same cause.
pub fn defect_cause(namespace: &str, defect: &Defect) -> ProblemCause {
    let reason = defect.reason.as_str();
    let id = format!("{reason} {namespace}");
    if is_cut_off(defect) {
        cut_off_cause()
    } else if defect
        .reason
        .is_in(&[Reason::WriteFailed, Reason::EndpointsStale])
    {
        let title = "The API server refuses objects of the operator";
        ProblemCause::of_platform("writes", title, Runbook::RefusedWrite)
    } else if defect.reason.is_in(&[Reason::Reverted]) {
        ProblemCause::of_tenant(id, "A change was reverted", Runbook::RevertedChange)
    } else {
        ProblemCause::of_tenant(
            id,
            format!("Configuration error: {reason}"),
            Runbook::UndoChange,
        )
    }
}

/// The cause of the manifests of a namespace that cannot be read or served.
pub fn manifest_cause(namespace: &str) -> ProblemCause {
    let id = format!("manifests {namespace}");
    ProblemCause::of_tenant(id, "A manifest has an error", Runbook::UndoChange)
}
