//! A backup: what the operator cannot rebuild from the objects. [pure]
//!
//! A file is `magic | level u32 | length u64 | CBOR | BLAKE3 of all before`, with numbers in big-endian order.

use api::{GatewayKey, Revision};
use minicbor::{Decode, Encode};

use crate::{Epoch, FactKey, Level, Op, RoutingSnapshot, decode, encode};

const MAGIC: &[u8; 16] = b"shardway backup\n";
const HEAD_BYTES: usize = MAGIC.len() + 4 + 8;

/// Largest size of a backup, bytes. One with 100,000 routes has about a tenth of it.
pub const BACKUP_BYTES_MAX: usize = 512 * 1024 * 1024;

/// The content of a backup.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct Backup {
    /// The active level of the state.
    #[n(0)]
    pub level: Level,
    /// Names the installation.
    #[n(1)]
    pub installation: String,
    /// The history that `revision` belongs to.
    #[n(2)]
    pub epoch: Epoch,
    /// The newest revision.
    #[n(3)]
    pub revision: Revision,
    /// Facts.
    #[n(4)]
    pub facts: Vec<Op>,
    /// The last valid version of each object.
    #[n(5)]
    pub specs: Vec<Op>,
    /// The newest entries of each Gateway. Only in a [`Backup::complete`] one.
    #[n(6)]
    pub gateways: Vec<(GatewayKey, Vec<Op>)>,
    /// The list of revisions, as the operator encodes it.
    #[cbor(n(7), with = "minicbor::bytes")]
    pub history: Vec<u8>,
}

/// Why bytes are not a usable backup.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BackupError {
    /// Another kind of file.
    #[error("the file is not a backup of Shardway; use a file that `shardway backup` has written")]
    NotABackup,
    /// The end is missing.
    #[error(
        "the backup is truncated: it has {found} of at least {expected} bytes; copy it again, or use another one"
    )]
    Truncated {
        /// Size of the file.
        found: u64,
        /// Size according to its head.
        expected: u64,
    },
    /// The checksum is wrong.
    #[error(
        "the backup was altered: its checksum is wrong; copy it again as a binary file, or use another one"
    )]
    Altered,
    /// A newer release wrote it.
    #[error("the backup has format level {0}, and this release reads up to {max}; restore it with a newer release", max = Level::MAX)]
    Newer(Level),
}

impl Backup {
    /// All of a state, including its private keys. It must stay in the data folder. Cost: O(state).
    pub fn complete(snapshot: &RoutingSnapshot) -> Self {
        let chains = snapshot.gateways().filter(|(_, of)| !of.removed_at_tip());
        let gateways = chains.map(|(key, chain)| (key.clone(), chain.tip_entries().to_ops()));
        Self {
            gateways: gateways.collect(),
            ..Self::without_entries(snapshot)
        }
    }

    /// A state without entries, endpoints and certificates, which contain keys. Cost: O(facts + specs).
    pub fn for_export(snapshot: &RoutingSnapshot) -> Self {
        let mut backup = Self::without_entries(snapshot);
        backup.retain_exportable();
        backup
    }

    fn without_entries(snapshot: &RoutingSnapshot) -> Self {
        Self {
            level: snapshot.level(),
            epoch: snapshot.epoch(),
            revision: snapshot.revision(),
            facts: snapshot.facts().to_ops(),
            specs: snapshot.specs().to_ops(),
            ..Self::default()
        }
    }

    /// Removes all that can contain a key. A new kind of fact is removed until it is listed here.
    pub fn retain_exportable(&mut self) {
        self.gateways.clear();
        self.facts.retain(|op| {
            matches!(
                decode("fact key", &op.key),
                Ok(FactKey::Placement(_)
                    | FactKey::Pin(_)
                    | FactKey::Rollback(_)
                    | FactKey::Binding(..)
                    | FactKey::Fallback(_)
                    | FactKey::Tenant(_)
                    | FactKey::Pool
                    | FactKey::AdditionalPool(_)
                    | FactKey::Usage(..)
                    | FactKey::ReservedName(_)
                    | FactKey::FirstLevel
                    | FactKey::Requests(_))
            )
        });
    }

    /// The file.
    pub fn to_bytes(&self) -> Vec<u8> {
        let body = encode(self);
        let length = (body.len() as u64).to_be_bytes();
        let mut bytes = [MAGIC, &self.level.0.to_be_bytes()[..], &length, &body].concat();
        let checksum = blake3::hash(&bytes);
        bytes.extend(checksum.as_bytes());
        bytes
    }

    /// Reads a file.
    ///
    /// # Errors
    /// [`BackupError`].
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, BackupError> {
        if !MAGIC.starts_with(&bytes[..bytes.len().min(MAGIC.len())]) {
            return Err(BackupError::NotABackup);
        }
        let found = bytes.len() as u64;
        let (level, length) = head(bytes).unwrap_or_default();
        let expected = length.saturating_add((HEAD_BYTES + blake3::OUT_LEN) as u64);
        if found < expected {
            return Err(BackupError::Truncated { found, expected });
        }
        let (content, checksum) = bytes.split_at(bytes.len() - blake3::OUT_LEN);
        if blake3::hash(content).as_bytes() != checksum {
            return Err(BackupError::Altered);
        }
        if level > Level::MAX {
            return Err(BackupError::Newer(level));
        }
        decode("backup", &content[HEAD_BYTES..]).map_err(|_| BackupError::Altered)
    }
}

fn head(bytes: &[u8]) -> Option<(Level, u64)> {
    let (level, rest) = bytes.get(MAGIC.len()..)?.split_first_chunk()?;
    let length = u64::from_be_bytes(*rest.first_chunk()?);
    Some((Level(u32::from_be_bytes(*level)), length))
}

#[cfg(test)]
mod tests {
    use api::CertificateKey;

    use super::*;
    use crate::{Command, Delta, FactsDelta};

    fn backup() -> Backup {
        let secret = FactKey::Certificate(CertificateKey::new("a", "tls"));
        let ops = vec![
            Op::put(&secret, &"private"),
            Op::put(&FactKey::Pool, &"pool"),
        ];
        let delta = Delta {
            facts: FactsDelta { ops },
            ..Delta::default()
        };
        let mut snapshot = RoutingSnapshot::default();
        snapshot.apply(Revision(1), Command::Commit(delta));
        assert_eq!(Backup::complete(&snapshot).facts.len(), 2);
        Backup::for_export(&snapshot)
    }

    #[test]
    fn a_backup_has_no_certificates_and_is_read_again() {
        assert_eq!(backup().facts, [Op::put(&FactKey::Pool, &"pool")]);
        assert_eq!(Backup::from_bytes(&backup().to_bytes()), Ok(backup()));
    }

    #[test]
    fn each_truncation_and_each_changed_byte_is_refused() {
        let bytes = backup().to_bytes();
        for at in 0..bytes.len() {
            let truncated = Backup::from_bytes(&bytes[..at]);
            assert!(
                matches!(truncated, Err(BackupError::Truncated { .. })),
                "{at}"
            );
            let mut changed = bytes.clone();
            changed[at] ^= 1;
            let error = Backup::from_bytes(&changed).err();
            assert!(
                error.is_some_and(|of| !matches!(of, BackupError::Newer(_))),
                "{at}"
            );
        }
        let longer = [&bytes[..], b"\n"].concat();
        assert_eq!(Backup::from_bytes(&longer), Err(BackupError::Altered));
        assert_eq!(
            Backup::from_bytes(b"kind: List"),
            Err(BackupError::NotABackup)
        );
    }

    #[test]
    fn a_newer_level_is_refused() {
        let level = Level(Level::MAX.0 + 1);
        let newer = Backup { level, ..backup() }.to_bytes();
        assert_eq!(Backup::from_bytes(&newer), Err(BackupError::Newer(level)));
    }
}
