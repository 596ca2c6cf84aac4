//! Checks each second whether the replicas have the same state, and whether this one's disk needs room.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use operator_consensus::Log;
use operator_distribute::Replicas;
use operator_pipeline::Output;

use super::restart::replaced_folder;

/// Below this free part of the volume, the data of an earlier Raft id is deleted.
const FREE_MIN: f64 = 0.3;
/// Interval of the check for room while the log does not grow. Each check wakes another thread.
const ROOM_INTERVAL_AT_REST: Duration = Duration::from_secs(10);

/// Runs for the lifetime of the process. `divergences` counts the followers that are found with another state.
pub(crate) async fn run(
    log: Arc<dyn Log<Output>>,
    replicas: Arc<Replicas>,
    data: PathBuf,
    divergences: Arc<AtomicU64>,
) {
    let mut known = BTreeSet::new();
    // The last index of the log at the last check for room, and the time.
    let mut room_checked: Option<(u64, Instant)> = None;
    loop {
        api_progress::next_period(Duration::from_secs(1)).await;
        let leads = log.leadership().borrow().leads;
        let status = log.status();
        let voters = status
            .members
            .into_iter()
            .filter(|member| leads && member.voter);
        let comparison = replicas.compare(
            &Vec::from_iter(voters.map(|member| member.id)),
            Instant::now(),
        );
        for member in comparison.diverged.difference(&known) {
            tracing::error!(
                member,
                "the state of a follower differs from that of this leader"
            );
            divergences.fetch_add(1, Ordering::Relaxed);
        }
        if comparison.is_outvoted {
            log.transfer_leadership();
        }
        known = comparison.diverged;
        let is_due = |(last, at): (u64, Instant)| {
            last != status.last || at.elapsed() >= ROOM_INTERVAL_AT_REST
        };
        if room_checked.is_none_or(is_due) {
            room_checked = Some((status.last, Instant::now()));
            let folder = data.clone();
            let _ = tokio::task::spawn_blocking(move || make_room(&folder)).await;
        }
    }
}

fn make_room(data: &Path) {
    let replaced = replaced_folder(data);
    // The record is moved last, so the folder is complete. A replica without peers has none.
    let is_complete = replaced.join("member.json").exists() || !data.join("member.json").exists();
    if is_complete
        && free_part(data).is_some_and(|free| free < FREE_MIN)
        && std::fs::remove_dir_all(replaced).is_ok()
    {
        tracing::warn!(
            "the data of an earlier raft id was deleted, because the volume is filling up"
        );
    }
}

/// The free part of a folder's volume, from 0 to 1.
pub(crate) fn free_part(folder: &Path) -> Option<f64> {
    let volume = rustix::fs::statvfs(folder).ok()?;
    // As in `df`, without the blocks that are reserved for root.
    let usable = volume.f_blocks.saturating_sub(volume.f_bfree) + volume.f_bavail;
    Some(volume.f_bavail as f64 / usable.max(1) as f64)
}
