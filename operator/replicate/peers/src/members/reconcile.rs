//! Keeps the directory, the member table and Raft's members consistent while a replica runs.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use api_telemetry::Chain;
use futures::future::BoxFuture;
use operator_consensus::{MemberStatus, MembershipChange, MembershipError, Node};
use tokio::sync::watch;
use tokio::time::Instant;

use super::join::{Membership, random_id};
use super::plan::{Action, plan};
use super::record::LocalRecord;
use super::recovery::{Recovery, Situation, Step};
use super::store::{MemberStore, StoreError, VersionedTable};
use super::table::{IdStatus, MemberTable};
use crate::directory::Directory;

/// Timeout of a change of Raft's members.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// Shortest time between two warnings.
const WARN_INTERVAL: Duration = Duration::from_secs(30);
/// A cluster is replaced after more than this number of consecutive checks have found it lost.
const LOST_CHECKS: u32 = 15;
/// Checks between two updates of the members' indices in the table.
const INDEX_CHECKS: u32 = 5;
/// Raft IDs to skip when a deleted table is restored. Replicas may have claimed IDs that the local copy does not contain.
const SKIPPED_IDS: u64 = 100;

/// The Raft group; [`Node`] implements it.
pub trait RaftGroup: Send + Sync + 'static {
    /// Whether this replica leads, and has its lease.
    fn leads(&self) -> bool;

    /// Whether this replica knows a leader.
    fn has_leader(&self) -> bool;

    /// Returns the last committed index.
    fn commit(&self) -> u64;

    /// Returns the members of the group.
    fn members(&self) -> Vec<MemberStatus>;

    /// Changes the members of the group.
    fn change(&self, change: MembershipChange) -> BoxFuture<'_, Result<(), MembershipError>>;
}

impl<O: Send + Sync + Clone + 'static> RaftGroup for Node<O> {
    fn leads(&self) -> bool {
        // A leader whose disk hangs does not notice that it is deposed.
        let term = self.leadership().borrow().term;
        self.lease(term).is_some_and(|rest| !rest.is_zero())
    }

    fn has_leader(&self) -> bool {
        self.leadership().borrow().leader.is_some()
    }

    fn commit(&self) -> u64 {
        self.status().commit
    }

    fn members(&self) -> Vec<MemberStatus> {
        self.status().members
    }

    fn change(&self, change: MembershipChange) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(self.change_membership(change))
    }
}

/// Reconciles the membership of a running replica.
///
/// All replicas update their [`Directory`] from the member table, and their own address in the table. The leader also changes
/// Raft's members (see [`plan`](super::plan())) and restores a deleted table. If all replicas have lost their disks, a new
/// cluster replaces the lost one after half a minute. If only a majority has, a survivor starts the new cluster.
///
/// Nothing changes while the store is not available.
pub struct Reconciler {
    /// The ordinal of this replica.
    pub ordinal: u64,
    /// The result of [`join`](super::join()).
    pub membership: Membership,
    /// The path of the local record, as for [`join`](super::join()).
    pub record: PathBuf,
    /// The store of the member table.
    pub store: Arc<dyn MemberStore>,
    /// The directory to update.
    pub directory: Directory,
    /// The Raft group.
    pub group: Arc<dyn RaftGroup>,
    /// The wanted number of replicas.
    pub replicas: watch::Receiver<u64>,
    /// Time between two checks of the table, by default [`Reconciler::INTERVAL`]. Another replica with a new Raft ID is
    /// reachable after at most this time. After a change, the next check follows after a twentieth of it.
    pub interval: Duration,
}

/// Why the Raft ID of a replica is not valid any more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    /// The replica was removed, or its cluster was replaced.
    Replaced,
    /// The replica must start the cluster that replaces its own, with its state.
    Recovers,
}

/// What is counted over several checks.
#[derive(Default)]
struct Counts {
    recovery: Recovery,
    since_indices: u32,
}

enum Outcome {
    Unchanged,
    Changed,
    Ended(Ending),
    /// The table belongs to another cluster.
    OtherCluster,
    /// All replicas have lost their disks.
    ClusterLost,
}

#[derive(Debug, thiserror::Error)]
enum ReconcileError {
    #[error("access the member table")]
    Store(#[from] StoreError),
    #[error("change the members of raft: {0:?}")]
    Change(MembershipChange, #[source] MembershipError),
    #[error("change the members of raft: {0:?}: no result within {CHANGE_TIMEOUT:?}")]
    TimedOut(MembershipChange),
}

impl Reconciler {
    /// See [`Reconciler::interval`].
    pub const INTERVAL: Duration = Duration::from_secs(2);

    /// Runs until the Raft ID of this replica is not valid any more. The process must then restart without the Raft log and
    /// the local record.
    ///
    /// Cancel safety: a change of Raft's members may have been made.
    pub async fn run(mut self) -> Ending {
        self.directory.replace(self.membership.table.directory());
        self.save_record();
        let mut warned = None;
        let mut lost_checks = 0;
        let mut counts = Counts::default();
        loop {
            let outcome = self.reconcile(&mut counts).await;
            self.log(&outcome, &mut warned);
            let changed = match outcome {
                Ok(Outcome::Ended(ending)) => return ending,
                Ok(Outcome::Changed) | Err(ReconcileError::Store(StoreError::Conflict)) => true,
                Ok(_) | Err(_) => false,
            };
            if matches!(outcome, Ok(Outcome::ClusterLost)) {
                lost_checks += 1;
            } else {
                lost_checks = 0;
            }
            if lost_checks > LOST_CHECKS
                && let Err(error) = self.replace_cluster().await
            {
                tracing::warn!(error = %Chain(&error), "lost cluster not replaced; trying again");
            }
            let interval = self.interval;
            let pause = if changed { interval / 20 } else { interval };
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                Ok(()) = self.replicas.changed() => {}
            }
        }
    }

    /// Logs problems, at most one in [`WARN_INTERVAL`].
    fn log(&self, outcome: &Result<Outcome, ReconcileError>, warned: &mut Option<Instant>) {
        let (ordinal, id) = (self.ordinal, self.membership.id);
        let cluster = &self.membership.cluster_id;
        match outcome {
            Ok(Outcome::Unchanged | Outcome::Changed)
            | Err(ReconcileError::Store(StoreError::Conflict)) => return,
            Ok(Outcome::Ended(_)) => {
                tracing::error!(ordinal, id, "raft id of this replica is not valid any more");
                return;
            }
            _ if warned.is_some_and(|at| at.elapsed() < WARN_INTERVAL) => return,
            Ok(Outcome::OtherCluster) => {
                tracing::error!(
                    cluster,
                    "member table belongs to another cluster; restore the table of this cluster, or delete it"
                );
            }
            Ok(Outcome::ClusterLost) => {
                tracing::error!(
                    cluster,
                    "all replicas have lost their disks; a new cluster will replace this one"
                );
            }
            Err(error) => {
                tracing::warn!(error = %Chain(error), "members not reconciled; trying again");
            }
        }
        *warned = Some(Instant::now());
    }

    /// Compares the stored table with the state of this replica, and makes at most one change.
    async fn reconcile(&mut self, counts: &mut Counts) -> Result<Outcome, ReconcileError> {
        let Some(VersionedTable { table, version }) = self.store.get().await? else {
            return self.restore_table().await;
        };
        let Membership { cluster_id, id, .. } = &self.membership;
        let own = *id;
        match table.id_status(cluster_id, self.ordinal, own) {
            IdStatus::OtherCluster => return Ok(Outcome::OtherCluster),
            IdStatus::Replaced => {
                let recovers = table.replaces.as_ref() == Some(cluster_id)
                    && table.recovered_by == Some(self.ordinal);
                return Ok(Outcome::Ended(if recovers {
                    Ending::Recovers
                } else {
                    Ending::Replaced
                }));
            }
            IdStatus::Current => {}
        }
        if table.within(*self.replicas.borrow()).is_lost() {
            return Ok(Outcome::ClusterLost);
        }
        if let Some(updated) = self.with_own_address(&table) {
            self.store.put(&updated, Some(&version)).await?;
            return Ok(Outcome::Changed);
        }
        if table != self.membership.table {
            self.directory.replace(table.directory());
            self.membership.table = table.clone();
            self.save_record();
        }
        let replicas = *self.replicas.borrow_and_update();
        if let Some(updated) = self.recovery_step(&table, replicas, &mut counts.recovery) {
            self.store.put(&updated, Some(&version)).await?;
            return Ok(Outcome::Changed);
        }
        if !self.group.leads() {
            return Ok(Outcome::Unchanged);
        }
        counts.since_indices = (counts.since_indices + 1) % INDEX_CHECKS;
        let indices = || {
            self.with_indices(&table)
                .filter(|_| counts.since_indices == 0)
        };
        match plan(&table, own, &self.group.members(), replicas)
            .or_else(|| indices().map(Action::WriteTable))
        {
            None => return Ok(Outcome::Unchanged),
            Some(Action::WriteTable(updated)) => self.store.put(&updated, Some(&version)).await?,
            Some(Action::ChangeRaft(change)) => self.change_raft(change).await?,
        }
        Ok(Outcome::Changed)
    }

    /// Returns the table after the next step of a recovery, if one is due.
    fn recovery_step(
        &self,
        table: &MemberTable,
        replicas: u64,
        recovery: &mut Recovery,
    ) -> Option<MemberTable> {
        let voters = self
            .group
            .members()
            .into_iter()
            .filter(|member| member.voter);
        let voters = Vec::from_iter(voters.map(|member| member.id));
        let can_survive = self.ordinal < replicas && voters.contains(&self.membership.id);
        let step = recovery.check(Situation {
            ordinal: self.ordinal,
            leads: self.group.leads(),
            has_leader: self.group.has_leader(),
            has_lost_majority: can_survive && table.has_lost_majority(&voters, replicas),
            table,
        })?;
        match step {
            Step::Announce(None) => tracing::warn!(
                by = table.recovering,
                "recovery cancelled, because there is a leader"
            ),
            Step::Announce(Some(_)) => tracing::error!(
                "a majority of the replicas is lost; this replica will recover unless a leader objects"
            ),
            Step::Recover => tracing::error!("this replica starts a new cluster with its state"),
        }
        Some(match step {
            Step::Announce(recovering) => MemberTable {
                recovering,
                ..table.clone()
            },
            Step::Recover => table.recovery(random_id(), self.ordinal),
        })
    }

    /// Returns the table with the committed index that each member has reached, or `None` if it has them.
    fn with_indices(&self, table: &MemberTable) -> Option<MemberTable> {
        let (mut updated, commit) = (table.clone(), self.group.commit());
        for status in self.group.members() {
            let reached = status
                .matched
                .map(|matched| matched.min(commit))
                .filter(|index| *index > 0);
            if let Some(member) = updated.members.values_mut().find(|of| of.id == status.id) {
                member.index = member.index.max(reached);
            }
        }
        (updated != *table).then_some(updated)
    }

    async fn change_raft(&self, change: MembershipChange) -> Result<(), ReconcileError> {
        tokio::time::timeout(CHANGE_TIMEOUT, self.group.change(change))
            .await
            .map_err(|_| ReconcileError::TimedOut(change))?
            .map_err(|error| ReconcileError::Change(change, error))?;
        tracing::info!(?change, "members of raft changed");
        Ok(())
    }

    /// Returns the table with the current address of this replica, or `None` if the address has not changed.
    fn with_own_address(&self, table: &MemberTable) -> Option<MemberTable> {
        let address = &self.membership.address;
        let mut updated = table.clone();
        let own = updated.members.get_mut(&self.ordinal)?;
        if own.address == *address || address.is_empty() {
            return None;
        }
        own.address.clone_from(address);
        Some(updated)
    }

    /// Creates a new cluster in place of the lost one, unless another replica has already done it.
    async fn replace_cluster(&self) -> Result<(), StoreError> {
        let Some(VersionedTable { table, version }) = self.store.get().await? else {
            return Ok(());
        };
        let table = table.within(*self.replicas.borrow());
        if table.cluster_id != self.membership.cluster_id || !table.is_lost() {
            return Ok(());
        }
        let replacement = table.replacement(random_id());
        self.store.put(&replacement, Some(&version)).await?;
        tracing::error!(
            lost = table.cluster_id,
            cluster = replacement.cluster_id,
            "lost cluster replaced by a new one; its state is rebuilt from the source"
        );
        Ok(())
    }

    /// Writes a deleted table again from the local copy, if this replica leads.
    async fn restore_table(&self) -> Result<Outcome, ReconcileError> {
        if !self.group.leads() {
            return Ok(Outcome::Unchanged);
        }
        let mut table = self.membership.table.clone();
        table.next_id += SKIPPED_IDS;
        self.store.put(&table, None).await?;
        tracing::warn!("deleted member table restored");
        Ok(Outcome::Changed)
    }

    /// Copies the table to the local record. A failure is only logged: an older copy contains the same Raft ID, and after the
    /// next start the table is read from the store again.
    fn save_record(&self) {
        let saved = LocalRecord::load(&self.record).and_then(|record| match record {
            Some(mut record) => {
                record.table = Some(self.membership.table.clone());
                record.save(&self.record)
            }
            None => Ok(()),
        });
        if let Err(error) = saved {
            tracing::warn!(error = %Chain(&error), "member table not copied to the local record");
        }
    }
}

#[cfg(test)]
mod tests;
