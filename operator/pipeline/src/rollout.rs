//! The two Raft entries of every change, and what happens between them:
//!
//! ```text
//!   Commit(delta)   -- every replica applies it --> distribute_committed --> shards prepare the revision
//!   Activate(...)   <-- activate_prepared <-- the distributor: every live shard is prepared
//!                   -- every replica applies it --> distribute_committed --> shards swap their tables
//! ```

use std::sync::Arc;
use std::time::Duration;

use api::{GatewayKey, Revision};
use api_snapshot::Command;
use api_telemetry::Chain;
use operator_consensus::{Log, Observed, ProposeError};
use operator_distribute::{AppliedEvent, Distributor};
use tokio::sync::mpsc;

use crate::state::Output;

/// Pause before an activation is proposed again.
const RETRY_AFTER: Duration = Duration::from_millis(500);

/// Gives every applied entry to the distributor, which sends it to the shards. Runs on Raft's thread, in the order of the log.
pub fn distribute_committed(
    distributor: Distributor,
) -> impl FnMut(Observed<Output>) + Send + 'static {
    move |observed| match observed {
        Observed::Applied(entry) => {
            let index = Revision(entry.index);
            let applied = entry.output.applied;
            distributor.applied(AppliedEvent { index, applied });
        }
        Observed::Restored { .. } => distributor.restored(),
    }
}

/// Proposes the activation of each revision that every live shard has prepared.
pub async fn activate_prepared(
    node: Arc<dyn Log<Output>>,
    mut prepared: mpsc::Receiver<Vec<(GatewayKey, Revision)>>,
) {
    while let Some(gateways) = prepared.recv().await {
        let command = Command::Activate(gateways).to_bytes();
        while let Err(error) = node.propose(command.clone()).await {
            match error {
                ProposeError::Stopped => return,
                ProposeError::QueueFull | ProposeError::DiskFull(_) => {}
                // A transfer of the leadership is in progress, and can fail.
                ProposeError::NotLeader { .. } if node.leadership().borrow().leads => {}
                // The next leader asks the shards which revisions are prepared.
                _ => break,
            }
            tracing::error!(error = %Chain(&error), "cannot propose the activation; retrying");
            tokio::time::sleep(RETRY_AFTER).await;
        }
    }
}
