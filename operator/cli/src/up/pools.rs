//! Starts and stops the shards of the additional pools, as a StatefulSet does in a cluster.
//!
//! The main pool always has the shards of `--shards`.

use std::collections::BTreeMap;
use std::time::Duration;

use api::{PoolNumber, ShardId};
use serde::Deserialize;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::launcher::Launcher;
use super::{CHECK_INTERVAL, print_line, supervise};
use crate::client::Client;

/// Shards of all additional pools together. Each is a process with an address of its own.
const SHARDS_MAX: u8 = 64;
/// Time for the operator to write the certificate of a new shard. The shard then starts anyway,
/// because a variable can name another folder, or turn TLS off.
const CERTIFICATE_WAIT: Duration = Duration::from_secs(2);

/// An item of `/api/v1/shards`.
#[derive(Debug, Deserialize)]
pub(super) struct Report {
    shard: u32,
    pub(super) connected: bool,
    #[serde(default)]
    gateways: usize,
    #[serde(default)]
    pool: String,
    /// `None` if its pool is gone, and until the operator has read the pools.
    pub(super) expected: Option<bool>,
}

impl Report {
    pub(super) fn is_of_main_pool(&self) -> bool {
        ShardId(self.shard).pool() == PoolNumber::MAIN
    }
}

struct Process {
    /// Decides its address and its admin port. No other shard gets it before this one has ended.
    slot: u8,
    /// Ends with the last process of the shard.
    task: JoinHandle<()>,
    is_stopping: bool,
}

/// The processes of the additional pools.
pub(super) struct AdditionalShards {
    launcher: Launcher,
    /// The slots before it belong to the main pool.
    first_slot: u8,
    processes: BTreeMap<u32, Process>,
    /// Since when each shard without a process is expected.
    waiting: BTreeMap<u32, Instant>,
    is_full: bool,
}

impl AdditionalShards {
    pub(super) fn new(launcher: Launcher, first_slot: u8) -> Self {
        Self {
            launcher,
            first_slot,
            processes: BTreeMap::new(),
            waiting: BTreeMap::new(),
            is_full: false,
        }
    }

    /// Follows the operator until `up` ends. While the operator does not answer, nothing changes.
    pub(super) async fn follow(mut self, client: Client) {
        loop {
            if let Ok(reports) = client.json::<Vec<Report>>("/api/v1/shards").await {
                self.processes
                    .retain(|_, process| !(process.is_stopping && process.task.is_finished()));
                self.stop_unused(&reports);
                self.start_missing(&reports);
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn stop_unused(&mut self, reports: &[Report]) {
        for shard in unused(reports, self.processes.keys().copied()) {
            let Some(mut process) = self.processes.remove(&shard) else {
                continue;
            };
            if !process.is_stopping {
                let name = ShardId(shard).to_string();
                print_line(&format!("stopping {name}, which no pool needs"));
                process.task = tokio::spawn(supervise::retire(name, process.task));
                process.is_stopping = true;
            }
            self.processes.insert(shard, process);
        }
    }

    fn start_missing(&mut self, reports: &[Report]) {
        let (waiting, was_full) = (
            std::mem::take(&mut self.waiting),
            std::mem::take(&mut self.is_full),
        );
        for report in reports {
            let shard = ShardId(report.shard);
            if report.expected != Some(true)
                || report.is_of_main_pool()
                || self.processes.contains_key(&shard.0)
            {
                continue;
            }
            let since = waiting.get(&shard.0).copied().unwrap_or_else(Instant::now);
            self.waiting.insert(shard.0, since);
            if !self.launcher.has_certificate(shard) && since.elapsed() < CERTIFICATE_WAIT {
                continue;
            }
            let Some(slot) = self.free_slot() else {
                self.is_full = true;
                continue;
            };
            print_line(&format!(
                "starting {shard} of pool {} ({})",
                report.pool,
                self.launcher.address(slot)
            ));
            let process = Process {
                slot,
                task: self.launcher.start(shard, slot),
                is_stopping: false,
            };
            self.processes.insert(shard.0, process);
        }
        if self.is_full && !was_full {
            print_line(&format!(
                "the additional pools need more than {SHARDS_MAX} shards, so some do not start; lower spec.shards of their ShardPools"
            ));
        }
    }

    fn free_slot(&self) -> Option<u8> {
        let mut slots = self.first_slot..self.first_slot + SHARDS_MAX;
        slots.find(|slot| self.processes.values().all(|process| process.slot != *slot))
    }
}

/// Returns the `running` shards that no pool expects, and that have no Gateway left.
fn unused(reports: &[Report], running: impl Iterator<Item = u32>) -> Vec<u32> {
    // An operator that has just restarted knows no pool yet.
    if reports.iter().all(|report| report.expected.is_none()) {
        return Vec::new();
    }
    let is_needed = |shard: u32| {
        reports.iter().any(|report| {
            report.shard == shard && (report.expected == Some(true) || report.gateways > 0)
        })
    };
    running.filter(|shard| !is_needed(*shard)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(shard: u32, expected: Option<bool>, gateways: usize) -> Report {
        Report {
            shard,
            connected: true,
            gateways,
            pool: String::new(),
            expected,
        }
    }

    #[test]
    fn a_shard_stops_only_without_gateways_and_once_the_operator_knows_its_pools() {
        let running = || [1000, 1001, 1002, 2000, 3000].into_iter();
        let mut reports = vec![report(0, None, 1), report(2000, None, 0)];
        assert!(unused(&reports, running()).is_empty());
        reports.extend([
            report(1000, Some(true), 0),
            report(1001, Some(false), 1),
            report(1002, Some(false), 0),
        ]);
        assert_eq!(unused(&reports, running()), [1002, 2000, 3000]);
    }
}
