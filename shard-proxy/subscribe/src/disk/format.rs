//! The tables of the file, and how they are read and written.

use std::error::Error;

use api::{GatewayKey, Revision};
use api_snapshot::{
    CommittedDelta, Epoch, FactKey, GatewayDelta, Level, Op, SetHash, decode, encode,
};
use redb::{
    Database, ReadableDatabase, ReadableTable, ReadableTableMetadata, StorageError, Table,
    TableDefinition,
};

use super::Stored;
use super::change::{CommittedFacts, MergedChange, PendingChanges};
use super::key::TableKey;

/// The format of a new file.
const FORMAT: u64 = format_of(Level::FIRST);
const FORMAT_MAX: u64 = format_of(Level::MAX);

/// The format of a file that has had an entry of this level. An older shard deletes the file, instead of serving it without a restriction.
const fn format_of(level: Level) -> u64 {
    level.0 as u64 + 1
}

/// The file is intact, but this process cannot read it. It is deleted, because older formats contain private keys in clear text.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unusable {
    #[error("its format is {0}, this version reads {FORMAT} to {FORMAT_MAX}")]
    Format(u64),
    #[error(
        "it is encrypted with another key: the key was lost in a reboot, or the file was copied from another machine"
    )]
    Key,
}

const META: TableDefinition<'_, &str, u64> = TableDefinition::new("meta");
/// Values of this and of the following tables are sealed; see [`TableKey`].
const HASHES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("hashes");
const FACTS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("facts");
/// Revision and hash of each Gateway.
const GATEWAYS: TableDefinition<'_, &[u8], &[u8]> = TableDefinition::new("gateways");
/// The entries of all Gateways; a key is the encoded Gateway and the encoded entry key.
const ENTRIES: TableDefinition<'_, (&[u8], &[u8]), &[u8]> = TableDefinition::new("entries");

pub(super) type AnyError = Box<dyn Error + Send + Sync>;
type Gateways<'t> = Table<'t, &'static [u8], &'static [u8]>;
type Entries<'t> = Table<'t, (&'static [u8], &'static [u8]), &'static [u8]>;

/// Row of [`HASHES`] with an empty value, which shows whether the key is the right one.
const KEY_CHECK: &str = "key";

/// Creates the tables of a new file. Does not write to a file that has them.
pub(super) fn create_tables(database: &Database, key: &TableKey) -> Result<(), AnyError> {
    let read = database.begin_read()?;
    if let Ok(meta) = read.open_table(META) {
        let format = meta.get("format")?.map(|value| value.value());
        let is_complete = read.open_table(HASHES).is_ok() && read.open_table(ENTRIES).is_ok();
        match format {
            Some(FORMAT..=FORMAT_MAX) if is_complete => {
                let check = read.open_table(HASHES)?.get(KEY_CHECK)?;
                let check = check.ok_or("the check of the key is missing")?;
                let opened = key.open(&[b"hashes", KEY_CHECK.as_bytes()], check.value());
                return opened.map(drop).ok_or(Unusable::Key.into());
            }
            Some(FORMAT..=FORMAT_MAX) | None => {}
            Some(other) => return Err(Unusable::Format(other).into()),
        }
    }
    drop(read);
    let write = database.begin_write()?;
    write.open_table(META)?.insert("format", FORMAT)?;
    let check = key.seal(&[b"hashes", KEY_CHECK.as_bytes()], b"")?;
    write
        .open_table(HASHES)?
        .insert(KEY_CHECK, check.as_slice())?;
    write.open_table(FACTS)?;
    write.open_table(GATEWAYS)?;
    write.open_table(ENTRIES)?;
    write.commit()?;
    Ok(())
}

/// Reads the complete file and checks all hashes.
pub(super) fn read(database: &Database, key: &TableKey) -> Result<Stored, AnyError> {
    let read = database.begin_read()?;
    let meta = read.open_table(META)?;
    let number = |name| -> Result<u64, StorageError> {
        Ok(meta.get(name)?.map_or(0, |value| value.value()))
    };
    let facts = CommittedFacts {
        base: None,
        revision: Revision(number("facts_revision")?),
        ops: read_facts(&read.open_table(FACTS)?, key)?,
        hash: SetHash::default(),
    };
    let hash = read.open_table(HASHES)?;
    let hash = match hash.get("facts")? {
        Some(hash) => Some(open(key, &[b"hashes", b"facts"], hash.value())?),
        None => None,
    };
    let facts = CommittedFacts {
        hash: check_hash("facts", &facts.ops, hash.as_deref())?,
        ..facts
    };
    let entries = read.open_table(ENTRIES)?;
    let mut gateways = Vec::new();
    for row in read.open_table(GATEWAYS)?.iter()? {
        let (name, value) = row?;
        let gateway: GatewayKey = decode("gateway", name.value())?;
        let (revision, hash) = open_state(key, name.value(), value.value())?;
        let mut ops = read_entries(&entries, name.value())?;
        for op in &mut ops {
            if let Some(value) = &mut op.value {
                *value = open(key, &[b"entries", name.value(), &op.key], value)?;
            }
        }
        check_hash(&gateway.to_string(), &ops, Some(&hash.to_bytes()))?;
        gateways.push(CommittedDelta {
            revision,
            delta: GatewayDelta {
                gateway,
                base: None,
                ops,
                hash,
                removed: false,
            },
            seen_at_us: 0,
            traceparent: String::new(),
        });
    }
    Ok(Stored {
        epoch: Epoch(number("epoch")?),
        facts,
        gateways,
    })
}

/// The number of entries of all Gateways. redb stores it, so this reads none of them.
pub(super) fn count_entries(database: &Database) -> Result<u64, AnyError> {
    Ok(database.begin_read()?.open_table(ENTRIES)?.len()?)
}

/// Opens a sealed value.
fn open(key: &TableKey, row: &[&[u8]], sealed: &[u8]) -> Result<Vec<u8>, AnyError> {
    let opened = key.open(row, sealed);
    opened.ok_or("a value is not the one that was written".into())
}

fn open_state(
    key: &TableKey,
    gateway: &[u8],
    sealed: &[u8],
) -> Result<(Revision, SetHash), AnyError> {
    let state = open(key, &[b"gateways", gateway], sealed)?;
    Ok(decode("gateway state", &state)?)
}

fn seal_state(
    key: &TableKey,
    gateway: &[u8],
    state: (Revision, SetHash),
) -> Result<Vec<u8>, AnyError> {
    Ok(key.seal(&[b"gateways", gateway], &encode(&state))?)
}

/// Returns the hash of `ops` if it is the stored one. A file without any fact has no stored hash.
fn check_hash(what: &str, ops: &[Op], stored: Option<&[u8]>) -> Result<SetHash, AnyError> {
    let hash = |op: &Op| Some(SetHash::of(&op.key, op.value.as_ref()?));
    let hashes = ops.iter().filter_map(hash);
    let hash = hashes.fold(SetHash::default(), SetHash::plus);
    if hash.to_bytes() == stored.unwrap_or(&SetHash::default().to_bytes()) {
        Ok(hash)
    } else {
        Err(format!("the entries of {what} do not match their stored hash").into())
    }
}

fn read_facts(
    facts: &impl ReadableTable<&'static [u8], &'static [u8]>,
    key: &TableKey,
) -> Result<Vec<Op>, AnyError> {
    let mut ops = Vec::new();
    for fact in facts.iter()? {
        let (name, value) = fact?;
        let value = open(key, &[b"facts", name.value()], value.value())?;
        ops.push(Op {
            key: name.value().to_vec(),
            value: Some(value),
        });
    }
    Ok(ops)
}

/// The entries of one Gateway, with sealed values.
fn read_entries(
    entries: &impl ReadableTable<(&'static [u8], &'static [u8]), &'static [u8]>,
    gateway: &[u8],
) -> Result<Vec<Op>, AnyError> {
    let mut ops = Vec::new();
    for entry in entries.range((gateway, &[][..])..)? {
        let (at, value) = entry?;
        let (of, key) = at.value();
        if of != gateway {
            break;
        }
        ops.push(Op {
            key: key.to_vec(),
            value: Some(value.value().to_vec()),
        });
    }
    Ok(ops)
}

/// Writes all changes in one transaction. Returns the Gateways, and (`None`) the facts, whose stored revision is not the base
/// of their change: the shard must request them again.
pub(super) fn write(
    database: &Database,
    pending: &PendingChanges,
    key: &TableKey,
) -> Result<Vec<Option<GatewayKey>>, AnyError> {
    let mut lost = Vec::new();
    let write = database.begin_write()?;
    {
        let mut meta = write.open_table(META)?;
        let mut gateways = write.open_table(GATEWAYS)?;
        let mut entries = write.open_table(ENTRIES)?;
        if let Some(epoch) = pending.epoch {
            meta.insert("epoch", epoch.0)?;
            reset_revisions(&mut gateways, key)?;
        }
        if let Some(facts) = &pending.facts {
            let at = meta.get("facts_revision")?.map_or(0, |at| at.value());
            if facts.base.is_some_and(|base| base.0 != at) {
                lost.push(None);
            } else {
                meta.insert("facts_revision", facts.revision.0)?;
                let mut hashes = write.open_table(HASHES)?;
                let hash = key.seal(&[b"hashes", b"facts"], &facts.hash.to_bytes())?;
                hashes.insert("facts", hash.as_slice())?;
                write_facts(&mut write.open_table(FACTS)?, facts, key)?;
            }
        }
        let changes = pending.gateways.values();
        let ops = changes.flat_map(|change| &change.ops);
        let level = ops
            .filter_map(|(key, value)| Some(Level::of_entry(key, value.as_ref()?)))
            .chain(pending.facts.as_ref().and_then(level_of_facts))
            .max();
        let format = format_of(level.unwrap_or_default());
        if format > FORMAT && Some(format) > meta.get("format")?.map(|stored| stored.value()) {
            meta.insert("format", format)?;
        }
        for (gateway, change) in &pending.gateways {
            if !write_gateway(&mut gateways, &mut entries, gateway, change, key)? {
                lost.push(Some(gateway.clone()));
            }
        }
    }
    write.commit()?;
    Ok(lost)
}

/// The level that changed facts need. Without its directory, a sharded front would give the names of other shards to a wildcard.
fn level_of_facts(facts: &MergedChange) -> Option<Level> {
    let mut written = facts.ops.iter().filter(|(_, value)| value.is_some());
    written
        .any(|(key, _)| matches!(decode("fact key", key), Ok(FactKey::ShardedFront(_))))
        .then_some(Level::SHARDED_FRONTS)
}

/// Sets the revisions of all Gateways to 0, because they belong to another epoch.
fn reset_revisions(gateways: &mut Gateways<'_>, key: &TableKey) -> Result<(), AnyError> {
    let mut rows = Vec::new();
    for row in gateways.iter()? {
        let (name, value) = row?;
        let (_, hash) = open_state(key, name.value(), value.value())?;
        let state = seal_state(key, name.value(), (Revision(0), hash))?;
        rows.push((name.value().to_vec(), state));
    }
    for (name, value) in rows {
        gateways.insert(name.as_slice(), value.as_slice())?;
    }
    Ok(())
}

fn write_facts(
    facts: &mut Gateways<'_>,
    change: &MergedChange,
    key: &TableKey,
) -> Result<(), AnyError> {
    if change.base.is_none() {
        facts.retain(|_, _| false)?;
    }
    for (name, value) in &change.ops {
        match value {
            Some(value) => {
                let value = key.seal(&[b"facts", name], value)?;
                facts.insert(name.as_slice(), value.as_slice())?
            }
            None => facts.remove(name.as_slice())?,
        };
    }
    Ok(())
}

/// Writes one Gateway. Returns false and removes it if its stored revision is not the base of the change: an incomplete table
/// is useless.
fn write_gateway(
    gateways: &mut Gateways<'_>,
    entries: &mut Entries<'_>,
    gateway: &GatewayKey,
    change: &MergedChange,
    key: &TableKey,
) -> Result<bool, AnyError> {
    let name = encode(gateway);
    let stored = match gateways.get(name.as_slice())? {
        Some(row) => open_state(key, &name, row.value())?.0,
        None => Revision(0),
    };
    let has_base = change.base.is_none_or(|base| base == stored);
    let is_removed = change.removed || !has_base;
    if change.base.is_none() || is_removed {
        for op in read_entries(entries, &name)? {
            entries.remove((name.as_slice(), op.key.as_slice()))?;
        }
    }
    if is_removed {
        gateways.remove(name.as_slice())?;
        return Ok(has_base || change.removed);
    }
    for (entry, value) in &change.ops {
        let at = (name.as_slice(), entry.as_slice());
        match value {
            Some(value) => {
                let value = key.seal(&[b"entries", &name, entry], value)?;
                entries.insert(at, value.as_slice())?
            }
            None => entries.remove(at)?,
        };
    }
    let state = seal_state(key, &name, (change.revision, change.hash))?;
    gateways.insert(name.as_slice(), state.as_slice())?;
    Ok(true)
}
