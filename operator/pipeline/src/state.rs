//! The state that the log replicates: the routing snapshot, and the history of its revisions.

use std::io::{self, BufWriter, Write as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use api::Revision;
use api_snapshot::backup::Backup;
use api_snapshot::{Applied, Command, Level, RoutingSnapshot};
use api_telemetry::Chain;
use minicbor::bytes::ByteSlice;
use minicbor::encode::Write;
use minicbor::encode::write::Writer;
use minicbor::{Decode, Encode, Encoder};
use operator_consensus::{FrozenState, StateMachine};
use operator_distribute::Replicas;
use operator_kubernetes::WatchVersions;
use parking_lot::RwLock;

use crate::history::{History, Record};

/// Size of the pieces in which a snapshot is written.
const WRITE_BYTES: usize = 1024 * 1024;

/// The result of an applied entry.
#[derive(Debug, Clone)]
pub struct Output {
    /// The effect on the snapshot.
    pub applied: Applied,
}

/// The replicated state. Only the log's thread writes it; all other tasks read it.
#[derive(Debug, Default, Clone)]
pub struct ReplicatedState {
    /// Configuration, facts and specs.
    pub snapshot: Arc<RwLock<RoutingSnapshot>>,
    /// The newest revisions.
    pub history: Arc<RwLock<History>>,
    /// The versions of the API server's objects that leaders had seen at their commits.
    pub versions: Arc<RwLock<WatchVersions>>,
    /// The recent hashes of this replica, and the reports of the others. Not replicated.
    pub replicas: Arc<Replicas>,
    /// Number of faulty entries since the start. Not replicated.
    pub skipped: Arc<AtomicU64>,
}

/// `S` is a byte string with the encoded [`RoutingSnapshot`].
#[derive(Encode, Decode)]
struct Stored<S> {
    #[n(0)]
    snapshot: S,
    #[n(1)]
    history: History,
    #[cbor(n(2), default)]
    versions: WatchVersions,
}

/// Encodes a snapshot as a byte string, without a buffer of its own.
struct AsBytes<'a>(&'a RoutingSnapshot);

impl<C> Encode<C> for AsBytes<'_> {
    fn encode<W: Write>(
        &self,
        encoder: &mut Encoder<W>,
        _: &mut C,
    ) -> Result<(), minicbor::encode::Error<W::Error>> {
        let len = api_snapshot::encoded_len(self.0);
        encoder.bytes_len(len as u64)?.encode(self.0)?.ok()
    }
}

impl ReplicatedState {
    /// A copy of the snapshot for more than a lookup. Raft's thread would wait for a reader that keeps the lock. Cost: O(1).
    pub fn snapshot_copy(&self) -> RoutingSnapshot {
        self.snapshot.read().clone()
    }

    /// A backup for users. Cost: O(facts + specs).
    pub fn backup(&self, installation: &str) -> Backup {
        let backup = Backup::for_export(&self.snapshot_copy());
        self.with_history(backup, installation)
    }

    /// A backup with entries and keys, for a recovery. Cost: O(state).
    pub fn complete_backup(&self, installation: &str) -> Backup {
        let backup = Backup::complete(&self.snapshot_copy());
        self.with_history(backup, installation)
    }

    fn with_history(&self, backup: Backup, installation: &str) -> Backup {
        Backup {
            installation: installation.to_owned(),
            history: api_snapshot::encode(&self.history.read().for_backup(backup.epoch)),
            ..backup
        }
    }

    fn apply_command(&self, index: Revision, command: Command) -> Applied {
        let (record, earlier) = match &command {
            Command::Commit(delta) => (Record::of(index, delta), None),
            Command::RestoreHistory(bytes) => (None, api_snapshot::decode("history", bytes).ok()),
            _ => (None, None),
        };
        let applied = self.snapshot.write().apply(index, command);
        match (&applied, earlier) {
            (Applied::Committed { origin, .. }, _) => {
                self.versions.write().extend(origin.versions.clone());
                self.history.write().set_live(&origin.live);
                if let Some(record) = record {
                    self.history.write().push(record);
                }
            }
            (Applied::Noted, Some(earlier)) => {
                let epoch = self.snapshot.read().epoch();
                self.history.write().restore(earlier, epoch);
            }
            _ => {}
        }
        applied
    }

    /// `stored_level` is the level that the data needed before the last change.
    fn publish_position(&self, stored_level: Level) {
        let snapshot = self.snapshot.read();
        self.replicas
            .applied(snapshot.revision(), snapshot.root_hash());
        self.replicas
            .set_stored_level(stored_level.max(snapshot.level()));
    }
}

impl StateMachine for ReplicatedState {
    type Output = Output;

    /// # Panics
    /// When the entry raises the format level above that of this release.
    fn apply(&mut self, index: u64, data: &[u8]) -> Output {
        let index = Revision(index);
        let applied = match Command::from_bytes(data) {
            Ok(command) => self.apply_command(index, command),
            Err(error) => self.snapshot.write().skip(index, Chain(&error).to_string()),
        };
        if let Applied::Invalid { reason } = &applied {
            self.skipped.fetch_add(1, Ordering::Relaxed);
            tracing::error!(%index, reason, "faulty entry of the log skipped");
        }
        self.publish_position(self.replicas.own().stored_level);
        Output { applied }
    }

    fn snapshot(&self) -> Vec<u8> {
        let history = self.history.read().clone();
        let versions = self.versions.read().clone();
        api_snapshot::encode_large(&Stored {
            snapshot: AsBytes(&self.snapshot.read()),
            history,
            versions,
        })
    }

    fn freeze(&self) -> FrozenState {
        let snapshot = self.snapshot_copy();
        let history = self.history.read().clone();
        let versions = self.versions.read().clone();
        Box::new(move |writer| {
            let stored = Stored {
                snapshot: AsBytes(&snapshot),
                history,
                versions,
            };
            let mut buffered = BufWriter::with_capacity(WRITE_BYTES, writer);
            minicbor::encode(&stored, Writer::new(&mut buffered)).map_err(|error| {
                let failed = error.into_write();
                failed.unwrap_or_else(|| io::Error::other("encode the state"))
            })?;
            buffered.flush()
        })
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        let stored: Stored<&ByteSlice> =
            api_snapshot::decode("state machine", bytes).map_err(|e| format!("{e:?}"))?;
        let snapshot = RoutingSnapshot::restore(stored.snapshot).map_err(|e| e.to_string())?;
        if !api::mutation::Mutation::SkipRestore.is_active() {
            *self.snapshot.write() = snapshot;
        }
        *self.history.write() = stored.history;
        *self.versions.write() = stored.versions;
        self.replicas.forget_hashes();
        self.publish_position(Level::FIRST);
        Ok(())
    }

    /// After the level was lowered, an older release must start from a snapshot, because it cannot read the entries before it.
    fn needs_snapshot(&self) -> bool {
        self.replicas.own().stored_level > self.snapshot.read().level()
    }

    fn snapshot_saved(&mut self) {
        self.replicas.set_stored_level(self.snapshot.read().level());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snapshot_has_the_routing_snapshot_as_a_byte_string() {
        let mut state = ReplicatedState::default();
        state.apply(1, &Command::Begin(api_snapshot::Epoch(7)).to_bytes());
        let inner = state.snapshot.read().to_bytes();
        let fields = (
            <&ByteSlice>::from(inner.as_slice()),
            History::default(),
            WatchVersions::default(),
        );
        assert_eq!(state.snapshot(), api_snapshot::encode(&fields));
        let mut restored = ReplicatedState::default();
        assert_eq!(restored.restore(&state.snapshot()), Ok(()));
        assert_eq!(*restored.snapshot.read(), *state.snapshot.read());
    }

    #[test]
    fn a_frozen_state_lacks_later_entries() {
        let commit = |value: u8| {
            let mut delta = api_snapshot::Delta::default();
            delta.facts.ops.push(api_snapshot::Op::put(&1, &value));
            Command::Commit(delta).to_bytes()
        };
        let mut state = ReplicatedState::default();
        state.apply(1, &commit(1));
        let (expected, frozen) = (state.snapshot(), state.freeze());
        state.apply(2, &commit(2));
        let mut written = Vec::new();
        assert!(frozen(&mut written).is_ok());
        assert_eq!(written, expected);
        assert_ne!(written, state.snapshot());
    }
}
