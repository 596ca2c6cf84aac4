//! Recovery of the state from the disk, and the bootstrap of a new group.

use parking_lot::RwLock;

use crate::config::Config;
use crate::core::EntryId;
use crate::error::StartError;
use crate::members::Members;
use crate::mutation::{self, Mutation};
use crate::state_machine::StateMachine;
use crate::store::{Disk, Recovered, SavedSnapshot, Store, StoreError};

/// Reads the disk. Bootstraps the group if the disk is empty and the settings have initial voters.
pub(super) fn recover<S: StateMachine>(
    config: &Config,
    disk: Box<dyn Disk>,
    state: &RwLock<S>,
) -> Result<(Store, Recovered), StoreError> {
    let (mut store, mut recovered) = Store::open(disk, config.id)?;
    let initial = Members::from_voters(config.initial_voters.clone());
    if recovered.is_new() && !initial.voters.is_empty() {
        let snapshot = initial_snapshot(initial.clone(), &*state.read());
        store.install_snapshot(&snapshot)?;
        recovered.snapshot = Some(snapshot);
    }
    if mutation::on(Mutation::ForgetCommit) {
        forget_commit(&mut recovered);
    }
    if mutation::on(Mutation::ForgetMembers) {
        forget_commit(&mut recovered);
        recovered.members = None;
        if let Some(snapshot) = &mut recovered.snapshot {
            snapshot.members = initial;
        }
    }
    Ok((store, recovered))
}

/// Returns the snapshot with which each initial voter starts. No log contains its index, so a node that joins later
/// always needs a snapshot, which also contains the members.
fn initial_snapshot(members: Members, state: &impl StateMachine) -> SavedSnapshot {
    SavedSnapshot {
        index: 1,
        term: 1,
        members,
        state: state.snapshot(),
    }
}

fn forget_commit(recovered: &mut Recovered) {
    recovered.commit = recovered.snapshot.as_ref().map_or(0, |saved| saved.index);
}

/// Restores the state machine from the recovered snapshot. Returns the last entry that it contains.
pub(super) fn restore<S: StateMachine>(
    recovered: &mut Recovered,
    state: &RwLock<S>,
) -> Result<EntryId, StartError> {
    let Some(snapshot) = &mut recovered.snapshot else {
        return Ok(EntryId::default());
    };
    let SavedSnapshot { index, term, .. } = *snapshot;
    // Taken out, so that the bytes are freed before the log is applied.
    let bytes = std::mem::take(&mut snapshot.state);
    let restored = state.write().restore(&bytes);
    restored.map_err(|reason| StartError::Restore { index, reason })?;
    Ok(EntryId { index, term })
}
