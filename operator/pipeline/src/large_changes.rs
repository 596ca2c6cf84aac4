//! Gives the large changes their turns.

use operator_versions::Input;

use crate::pipeline::Pipeline;
use crate::proposer::Cause;

impl Pipeline {
    pub(crate) fn has_large_changes(&self) -> bool {
        self.planner.translation().large_changes().len() > 0
    }

    /// Translates one turn, and commits the large changes that end. Call it between any two other
    /// steps, so that neither starves.
    pub(crate) async fn continue_large_changes(&mut self) {
        if self.has_large_changes()
            && !self.proposer.needs_resync()
            && let Some(change) = self.plan(Input::ContinueLargeChanges)
        {
            self.commit_change(change, Cause::internal("a change of many routes"))
                .await;
        }
    }
}
