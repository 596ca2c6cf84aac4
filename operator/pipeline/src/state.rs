//! The state that Raft replicates: the routing snapshot, and the history of its revisions.

use std::collections::VecDeque;
use std::sync::Arc;

use api::{GatewayKey, ObjectKey, Revision};
use api_snapshot::{Applied, Command, Delta, FactKey, RoutingSnapshot};
use minicbor::{Decode, Encode};
use operator_consensus::StateMachine;
use operator_kubernetes::WatchVersions;
use parking_lot::RwLock;
use serde::Serialize;

/// Revisions in the history. The oldest one makes room for the next.
pub(crate) const HISTORY_MAX: usize = 1000;

/// One revision of the history.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Record {
    /// Its number.
    #[n(0)]
    pub revision: Revision,
    /// When the first change in it was seen, microseconds since the epoch.
    #[n(1)]
    pub seen_at_us: u64,
    /// Objects that changed, at most [`api_snapshot::Origin::OBJECTS_MAX`].
    #[n(2)]
    pub objects: Vec<ObjectKey>,
    /// Number of objects that changed.
    #[n(3)]
    pub objects_total: u32,
    /// Gateways whose configuration it changes, with the same limit.
    #[n(4)]
    pub gateways: Vec<GatewayKey>,
    /// Number of written and removed configuration entries.
    #[n(5)]
    pub entries: u32,
    /// Number of written and removed facts.
    #[n(6)]
    pub facts: u32,
}

/// History of revisions, newest last.
#[derive(Debug, Default, Clone, PartialEq, Eq, Encode, Decode)]
pub struct History(
    /// Revisions, oldest first.
    #[n(0)]
    pub VecDeque<Record>,
);

/// The result of an applied entry.
#[derive(Debug, Clone)]
pub struct Output {
    /// The effect on the snapshot.
    pub applied: Applied,
}

/// The replicated state. Only Raft's thread writes it; all other tasks read it.
#[derive(Debug, Default, Clone)]
pub struct ReplicatedState {
    /// Configuration and facts.
    pub snapshot: Arc<RwLock<RoutingSnapshot>>,
    /// The newest revisions.
    pub history: Arc<RwLock<History>>,
    /// The versions of the API server's objects that leaders had seen at their commits.
    pub versions: Arc<RwLock<WatchVersions>>,
}

#[derive(Encode, Decode)]
struct Stored {
    #[cbor(n(0), with = "minicbor::bytes")]
    snapshot: Vec<u8>,
    #[n(1)]
    history: History,
    #[cbor(n(2), default)]
    versions: WatchVersions,
}

impl StateMachine for ReplicatedState {
    type Output = Output;

    /// # Panics
    /// When this version does not know the command: replicas that skip an entry diverge.
    fn apply(&mut self, index: u64, data: &[u8]) -> Output {
        let command = Command::from_bytes(data).unwrap_or_else(|error| {
            panic!("raft entry {index} is unreadable; run the version that wrote it: {error:?}")
        });
        let mut record = None;
        if let Command::Commit(delta) = &command
            && !is_bookkeeping(delta)
        {
            record = Some(Record {
                revision: Revision(index),
                seen_at_us: delta.origin.seen_at_us,
                objects: delta.origin.objects.clone(),
                objects_total: delta.origin.objects_total,
                gateways: delta
                    .gateways
                    .iter()
                    .take(api_snapshot::Origin::OBJECTS_MAX)
                    .map(|gateway| gateway.gateway.clone())
                    .collect(),
                entries: count(delta.gateways.iter().map(|gateway| gateway.ops.len()).sum()),
                facts: count(delta.facts.ops.len()),
            });
        }
        let applied = self.snapshot.write().apply(Revision(index), command);
        if let Applied::Committed { origin, .. } = &applied {
            self.versions.write().extend(origin.versions.clone());
        }
        if let (Some(record), Applied::Committed { .. }) = (record, &applied) {
            let mut history = self.history.write();
            history.0.push_back(record);
            if history.0.len() > HISTORY_MAX {
                history.0.pop_front();
            }
        }
        Output { applied }
    }

    fn snapshot(&self) -> Vec<u8> {
        api_snapshot::encode(&Stored {
            snapshot: self.snapshot.read().to_bytes(),
            history: self.history.read().clone(),
            versions: self.versions.read().clone(),
        })
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        let stored: Stored =
            api_snapshot::decode("state machine", bytes).map_err(|e| format!("{e:?}"))?;
        let snapshot = RoutingSnapshot::restore(&stored.snapshot).map_err(|e| e.to_string())?;
        *self.snapshot.write() = snapshot;
        *self.history.write() = stored.history;
        *self.versions.write() = stored.versions;
        Ok(())
    }
}

/// Request counts and retired ports would displace the changes of users from the history.
fn is_bookkeeping(delta: &Delta) -> bool {
    let mut keys = delta
        .facts
        .ops
        .iter()
        .map(|op| api_snapshot::decode("fact key", &op.key));
    delta.gateways.is_empty()
        && !delta.facts.ops.is_empty()
        && keys.all(|key| matches!(key, Ok(FactKey::Requests(_) | FactKey::RetiredPort(..))))
}

fn count(n: usize) -> u32 {
    u32::try_from(n).unwrap_or(u32::MAX)
}
