//! The copy of the active state in memory, for a simulation.

use api_snapshot::{CommittedDelta, GatewayDelta, Op};

use super::change::{MergedChange, PendingChanges};
use super::{CommittedFacts, Stored, Writer};

/// Outlives the processes of a shard. It has only the changes up to the last [`MemoryDisk::sync`].
#[derive(Default)]
pub struct MemoryDisk {
    content: PendingChanges,
    take_changes: Option<Box<dyn Fn() -> PendingChanges>>,
}

impl MemoryDisk {
    /// As [`Disk::open`](super::Disk::open).
    pub fn open(&mut self) -> (Writer, Stored) {
        let (writer, take_changes) = Writer::detached();
        self.take_changes = Some(Box::new(take_changes));
        let ops = |change: &MergedChange| {
            Vec::from_iter(
                change
                    .ops
                    .clone()
                    .into_iter()
                    .filter(|(_, value)| value.is_some())
                    .map(|(key, value)| Op { key, value }),
            )
        };
        let gateways = self
            .content
            .gateways
            .iter()
            .filter(|(_, change)| !change.removed)
            .map(|(gateway, change)| CommittedDelta {
                revision: change.revision,
                delta: GatewayDelta {
                    gateway: gateway.clone(),
                    base: None,
                    ops: ops(change),
                    hash: change.hash,
                    removed: false,
                },
                seen_at_us: 0,
                traceparent: String::new(),
            });
        let facts = self.content.facts.as_ref().map(|change| CommittedFacts {
            base: None,
            revision: change.revision,
            hash: change.hash,
            ops: ops(change),
        });
        (
            writer,
            Stored {
                epoch: self.content.epoch.unwrap_or_default(),
                facts: facts.unwrap_or_default(),
                gateways: gateways.collect(),
            },
        )
    }

    /// Stores the changes of the last writer.
    pub fn sync(&mut self) {
        if let Some(take_changes) = &self.take_changes {
            self.content.merge(take_changes());
        }
    }
}
