#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::BTreeSet;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, PermissionsExt};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use api::{GatewayKey, Revision};
use api_snapshot::{GatewayDelta, Op};
use api_telemetry::metrics::{HistogramValue, Labels, Sink};
use parking_lot::Mutex;
use proptest::prelude::*;
use redb::StorageBackend;

use super::*;

fn table_key() -> TableKey {
    TableKey::new(&[7; 32])
}

fn open(path: &Path) -> (Disk, Stored) {
    Disk::open(path, table_key()).unwrap()
}

fn ops(ops: &[(u8, Option<u8>)]) -> Vec<Op> {
    let ops = ops.iter();
    ops.map(|(k, v)| Op {
        key: vec![*k],
        value: v.map(|v| vec![v]),
    })
    .collect()
}

/// A model of the shard's state, so that changes have correct bases and hashes.
#[derive(Default)]
struct Model {
    epoch: u64,
    facts: (u64, api_snapshot::EntrySet),
    gateways: std::collections::BTreeMap<String, (u64, api_snapshot::EntrySet)>,
}

impl Model {
    fn facts(&mut self, revision: u64, changed: &[(u8, Option<u8>)]) -> DiskChange {
        let ops = ops(changed);
        let base = std::mem::replace(&mut self.facts.0, revision);
        for op in &ops {
            self.facts.1.apply(op);
        }
        DiskChange::Facts(CommittedFacts {
            base: Some(Revision(base)),
            revision: Revision(revision),
            hash: self.facts.1.hash(),
            ops,
        })
    }

    fn delta(&mut self, name: &str, revision: u64, changed: &[(u8, Option<u8>)]) -> DiskChange {
        let (at, entries) = self.gateways.entry(name.into()).or_default();
        let ops = ops(changed);
        for op in &ops {
            entries.apply(op);
        }
        let base = std::mem::replace(at, revision);
        DiskChange::Gateway(CommittedDelta {
            revision: Revision(revision),
            delta: GatewayDelta {
                gateway: GatewayKey::new("t", name),
                base: Some(Revision(base)),
                hash: entries.hash(),
                removed: false,
                ops,
            },
            seen_at_us: 0,
            traceparent: String::new(),
        })
    }

    fn full(&mut self, name: &str, revision: u64, all: &[(u8, Option<u8>)]) -> DiskChange {
        self.gateways.remove(name);
        let mut change = self.delta(name, revision, all);
        if let DiskChange::Gateway(committed) = &mut change {
            committed.delta.base = None;
        }
        change
    }

    fn drop(&mut self, name: &str) -> DiskChange {
        self.gateways.remove(name);
        DiskChange::removal(GatewayKey::new("t", name))
    }

    fn begin(&mut self, epoch: u64) -> DiskChange {
        self.epoch = epoch;
        for (revision, _) in self.gateways.values_mut() {
            *revision = 0;
        }
        DiskChange::Epoch(Epoch(epoch))
    }

    #[track_caller]
    fn assert_stored(&self, stored: &Stored) {
        assert_eq!(stored.epoch.0, self.epoch);
        assert_eq!(stored.facts.revision.0, self.facts.0);
        assert_eq!(stored.facts.hash, self.facts.1.hash());
        let found: BTreeSet<_> = stored
            .gateways
            .iter()
            .map(|g| {
                let entries: api_snapshot::EntrySet = g.delta.ops.iter().collect();
                let name = g.delta.gateway.name.to_string();
                (name, g.revision.0, entries.hash().to_bytes())
            })
            .collect();
        let expected: BTreeSet<_> = self
            .gateways
            .iter()
            .map(|(name, (revision, entries))| (name.clone(), *revision, entries.hash().to_bytes()))
            .collect();
        assert!(
            found == expected,
            "{:?}",
            found.symmetric_difference(&expected)
        );
    }
}

/// A file on a disk that can fail or hang.
#[derive(Debug)]
struct Faulty {
    file: File,
    full: Arc<AtomicBool>,
    hangs: Arc<Mutex<()>>,
}

impl Faulty {
    fn check(&self) -> Result<(), io::Error> {
        drop(self.hangs.lock());
        if self.full.load(Ordering::SeqCst) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }
}

impl StorageBackend for Faulty {
    fn len(&self) -> Result<u64, io::Error> {
        Ok(self.file.metadata()?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), io::Error> {
        self.file.read_exact_at(out, offset)
    }

    fn set_len(&self, len: u64) -> Result<(), io::Error> {
        self.check()?;
        self.file.set_len(len)
    }

    fn sync_data(&self) -> Result<(), io::Error> {
        self.check()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), io::Error> {
        self.check()?;
        self.file.write_all_at(data, offset)
    }
}

#[derive(Default)]
struct FaultyDisk {
    full: Arc<AtomicBool>,
    hangs: Arc<Mutex<()>>,
}

impl FaultyDisk {
    fn open(&self, path: &Path) -> (Disk, Stored) {
        let (full, hangs) = (Arc::clone(&self.full), Arc::clone(&self.hangs));
        let opener = move |path: &Path| {
            if full.load(Ordering::SeqCst) {
                return Err(io::Error::from(io::ErrorKind::StorageFull).into());
            }
            let file = OpenOptions::new()
                .create(true)
                .truncate(false)
                .read(true)
                .write(true)
                .open(path)?;
            Database::builder().create_with_backend(Faulty {
                file,
                full: Arc::clone(&full),
                hangs: Arc::clone(&hangs),
            })
        };
        Disk::open_with(path, table_key(), Box::new(opener)).unwrap()
    }
}

#[derive(Default)]
struct Gauges(std::collections::BTreeMap<&'static str, f64>);

impl Sink for Gauges {
    fn counter(&mut self, desc: &'static api_telemetry::metrics::Desc, _: Labels<'_>, value: u64) {
        self.0.insert(desc.name, value as f64);
    }

    fn gauge(&mut self, desc: &'static api_telemetry::metrics::Desc, _: Labels<'_>, value: f64) {
        self.0.insert(desc.name, value);
    }

    fn histogram(
        &mut self,
        _: &'static api_telemetry::metrics::Desc,
        _: Labels<'_>,
        _: &HistogramValue,
    ) {
    }
}

fn metric(writer: &Writer, desc: &api_telemetry::metrics::Desc) -> f64 {
    let mut gauges = Gauges::default();
    writer.metrics().collect(&mut gauges);
    gauges.0[desc.name]
}

#[track_caller]
fn wait_for(what: &str, mut condition: impl FnMut() -> bool) {
    let until = Instant::now() + Duration::from_secs(20);
    while !condition() {
        assert!(Instant::now() < until, "{what}");
        std::thread::sleep(Duration::from_millis(2));
    }
}

#[test]
fn activated_revisions_are_stored() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let (disk, stored) = open(&path);
    assert!(stored.gateways.is_empty());
    let writer = disk.writer().unwrap();
    let mut model = Model::default();
    writer.write(model.begin(7));
    writer.write(model.facts(1, &[(1, Some(1)), (2, Some(2))]));
    writer.write(model.delta("a", 1, &[(1, Some(1)), (2, Some(2))]));
    writer.write(model.delta("b", 2, &[(1, Some(9))]));
    writer.write(model.delta("a", 3, &[(1, None), (3, Some(3))]));
    writer.write(model.full("b", 4, &[(5, Some(5))]));
    writer.write(model.facts(5, &[(1, None)]));
    drop(writer);
    let (disk, stored) = open(&path);
    model.assert_stored(&stored);
    let mode = fs::metadata(&path).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    // With another epoch, stored revisions are 0.
    let writer = disk.writer().unwrap();
    writer.write(model.begin(8));
    writer.write(model.delta("a", 2, &[(4, Some(4))]));
    drop(writer);
    model.assert_stored(&open(&path).1);
}

#[test]
fn the_file_shrinks_when_most_gateways_have_moved_away() {
    for restarts in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("table.redb");
        let blocks = || fs::metadata(&path).unwrap().blocks();
        let mut writer = open(&path).0.writer().unwrap();
        let mut model = Model::default();
        let leaving = Vec::from_iter((0..100).map(|number| format!("g{number}")));
        let all = Vec::from_iter((0..200).map(|key| (key, Some(key))));
        // The pages of the second write are the last ones of the file.
        for names in [&leaving[..], &["stays".to_owned()]] {
            for name in names {
                writer.write(model.full(name, 1, &all));
            }
            wait_for("the write", || {
                metric(&writer, api_telemetry::names::DISK_BEHIND) == 0.0
            });
        }
        if restarts {
            drop(writer);
            writer = open(&path).0.writer().unwrap();
        }
        let full = blocks();
        for name in &leaving {
            writer.write(model.drop(name));
        }
        wait_for("a fifth of the size", || blocks() < full / 5);
        drop(writer);
        model.assert_stored(&open(&path).1);
    }
}

#[test]
fn the_file_reveals_no_secret() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let secret = b"the private key of a certificate";
    let op = Op {
        key: b"certificate".to_vec(),
        value: Some(secret.to_vec()),
    };
    let writer = open(&path).0.writer().unwrap();
    writer.write(DiskChange::Facts(CommittedFacts {
        base: None,
        revision: Revision(1),
        hash: api_snapshot::SetHash::of(&op.key, secret),
        ops: vec![op.clone()],
    }));
    drop(writer);
    let bytes = fs::read(&path).unwrap();
    let contains = |text: &[u8]| bytes.windows(text.len()).any(|window| window == text);
    assert!(contains(&op.key));
    assert!(!contains(secret));
    assert_eq!(open(&path).1.facts.ops, [op]);
}

#[test]
fn a_file_with_another_key_or_format_is_replaced() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    for outdated in [false, true] {
        let (disk, _) = open(&path);
        if outdated {
            let write = disk.database.as_ref().unwrap().begin_write().unwrap();
            let meta = redb::TableDefinition::<&str, u64>::new("meta");
            write.open_table(meta).unwrap().insert("format", 1).unwrap();
            write.commit().unwrap();
        }
        let writer = disk.writer().unwrap();
        let mut model = Model::default();
        writer.write(model.delta("a", 1, &[(1, Some(1))]));
        drop(writer);
        let other = TableKey::new(&[if outdated { 7 } else { 8 }; 32]);
        let (disk, stored) = Disk::open(&path, other).unwrap();
        assert!(stored.gateways.is_empty());
        assert!(disk.database.is_some());
        drop(disk);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}

#[test]
fn a_damaged_file_is_renamed() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    fs::write(&path, vec![7; 100_000]).unwrap();
    let (_, stored) = open(&path);
    assert!(stored.gateways.is_empty());
    assert!(folder.path().join("table.redb.corrupt-1").exists());
}

#[test]
fn one_changed_byte_is_detected_or_has_no_effect() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let mut model = Model::default();
    let writer = open(&path).0.writer().unwrap();
    for n in 0..40 {
        let all: Vec<_> = (0..40).map(|k| (k, Some(n))).collect();
        writer.write(model.delta(&format!("g{n}"), 1, &all));
    }
    writer.write(model.facts(1, &(0..100).map(|k| (k, Some(k))).collect::<Vec<_>>()));
    drop(writer);
    let good = fs::read(&path).unwrap();
    // A sample of all bytes that are not zero: a large file is mostly empty.
    let used: Vec<usize> = (0..good.len()).filter(|at| good[*at] != 0).collect();
    let thin = used.len().div_ceil(200);
    let empty = (0..good.len()).step_by(good.len() / 40);
    let (mut damaged, mut unharmed) = (0, 0);
    for at in used.into_iter().step_by(thin).chain(0..64).chain(empty) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("table.redb");
        let mut bytes = good.clone();
        bytes[at] ^= 0x15;
        fs::write(&path, bytes).unwrap();
        let (_, stored) = open(&path);
        if folder.path().join("table.redb.corrupt-1").exists() {
            damaged += 1;
            assert!(stored.gateways.is_empty());
        } else {
            unharmed += 1;
            model.assert_stored(&stored);
        }
    }
    assert!(damaged > 50 && unharmed > 10, "{damaged} {unharmed}");
}

#[test]
fn facts_with_a_wrong_hash_are_not_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let (disk, _) = open(&path);
    let write = disk.database.as_ref().unwrap().begin_write().unwrap();
    let facts = redb::TableDefinition::<&[u8], &[u8]>::new("facts");
    let hashes = redb::TableDefinition::<&str, &[u8]>::new("hashes");
    let mut table = write.open_table(facts).unwrap();
    let value = table_key().seal(&[b"facts", b"k"], b"v").unwrap();
    table.insert(&b"k"[..], value.as_slice()).unwrap();
    drop(table);
    let mut table = write.open_table(hashes).unwrap();
    let hash = table_key().seal(&[b"hashes", b"facts"], &[1; 32]).unwrap();
    table.insert("facts", hash.as_slice()).unwrap();
    drop(table);
    write.commit().unwrap();
    drop(disk);
    let (_, stored) = open(&path);
    assert!(stored.facts.ops.is_empty());
    assert!(folder.path().join("table.redb.corrupt-1").exists());
}

#[test]
fn everything_is_written_when_a_full_disk_has_space_again() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let faults = FaultyDisk::default();
    let mut model = Model::default();
    let (disk, _) = faults.open(&path);
    let writer = disk.writer_with_retry(Duration::from_millis(1)).unwrap();
    writer.write(model.facts(1, &[(1, Some(1))]));
    writer.write(model.delta("a", 1, &[(1, Some(1))]));
    wait_for("the first write", || {
        metric(&writer, api_telemetry::names::DISK_BEHIND) == 0.0
    });
    faults.full.store(true, Ordering::SeqCst);
    writer.write(model.delta("a", 2, &[(2, Some(2))]));
    wait_for("some failures", || {
        metric(&writer, api_telemetry::names::DISK_FAILURES) >= 3.0
    });
    for revision in 3..100 {
        writer.write(model.delta("a", revision, &[(3, Some(revision as u8))]));
    }
    writer.write(model.delta("b", 100, &[(1, Some(1))]));
    writer.write(model.facts(101, &[(2, Some(2))]));
    assert!(metric(&writer, api_telemetry::names::DISK_BEHIND) > 0.0);
    faults.full.store(false, Ordering::SeqCst);
    wait_for("everything is written", || {
        metric(&writer, api_telemetry::names::DISK_BEHIND) == 0.0
    });
    assert_eq!(writer.take_lost(), (BTreeSet::new(), false));
    drop(writer);
    model.assert_stored(&open(&path).1);
    assert!(!folder.path().join("table.redb.corrupt-1").exists());
}

#[test]
fn a_file_that_cannot_be_opened_at_the_start_is_opened_later() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let faults = FaultyDisk::default();
    let mut model = Model::default();
    let writer = faults.open(&path).0.writer().unwrap();
    writer.write(model.delta("a", 1, &[(1, Some(1))]));
    drop(writer);
    faults.full.store(true, Ordering::SeqCst);
    let (disk, stored) = faults.open(&path);
    assert!(stored.gateways.is_empty());
    let writer = disk.writer_with_retry(Duration::from_millis(1)).unwrap();
    writer.write(model.full("a", 2, &[(2, Some(2))]));
    wait_for("some failures", || {
        metric(&writer, api_telemetry::names::DISK_FAILURES) >= 3.0
    });
    faults.full.store(false, Ordering::SeqCst);
    wait_for("everything is requested", || writer.take_lost().1);
    drop(writer);
    model.assert_stored(&open(&path).1);
    assert!(!folder.path().join("table.redb.corrupt-1").exists());
}

#[test]
fn a_failure_is_retried_while_no_change_is_pending() {
    let folder = tempfile::tempdir().unwrap();
    let faults = FaultyDisk::default();
    faults.full.store(true, Ordering::SeqCst);
    let (disk, _) = faults.open(&folder.path().join("table.redb"));
    let writer = disk.writer_with_retry(Duration::from_millis(1)).unwrap();
    faults.full.store(false, Ordering::SeqCst);
    wait_for("everything is requested", || writer.take_lost().1);
}

#[test]
fn changes_do_not_wait_for_a_disk_that_hangs() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let faults = FaultyDisk::default();
    let mut model = Model::default();
    let (disk, _) = faults.open(&path);
    let writer = disk.writer().unwrap();
    let hangs = faults.hangs.lock();
    for revision in 1..20_000 {
        writer.write(model.delta("a", revision, &[((revision % 50) as u8, Some(1))]));
    }
    // The pending changes are bounded by the size of the state, not by their number.
    assert!(metric(&writer, api_telemetry::names::DISK_WAITING) <= 50.0);
    drop(hangs);
    drop(writer);
    model.assert_stored(&open(&path).1);
}

#[test]
fn an_incomplete_table_is_removed_and_requested() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("table.redb");
    let (disk, _) = open(&path);
    let writer = disk.writer().unwrap();
    let mut model = Model::default();
    writer.write(model.delta("b", 1, &[(1, Some(1))]));
    // The bases of this Gateway and of the facts were never written.
    model.delta("a", 1, &[(1, Some(1))]);
    writer.write(model.delta("a", 2, &[(2, Some(2))]));
    model.facts(1, &[(1, Some(1))]);
    writer.write(model.facts(2, &[(2, Some(2))]));
    let mut lost = BTreeSet::new();
    wait_for("the lost items", || {
        lost.extend(writer.take_lost().0);
        lost.len() == 2
    });
    assert_eq!(lost, [None, Some(GatewayKey::new("t", "a"))].into());
    drop(writer);
    let (disk, stored) = open(&path);
    assert_eq!(stored.gateways.len(), 1);
    assert!(stored.facts.ops.is_empty());
    // All entries are sent again.
    let writer = disk.writer().unwrap();
    writer.write(model.full("a", 2, &[(1, Some(1)), (2, Some(2))]));
    let facts = DiskChange::Facts(CommittedFacts {
        base: None,
        revision: Revision(2),
        hash: model.facts.1.hash(),
        ops: ops(&[(1, Some(1)), (2, Some(2))]),
    });
    writer.write(facts);
    drop(writer);
    model.assert_stored(&open(&path).1);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    /// Merged changes have the same result as separate ones, for any division into writes and any failed writes.
    #[test]
    fn merged_changes_have_the_same_result(
        steps in proptest::collection::vec((0..9_u8, 0..3_u8, 0..6_u8, proptest::option::of(0..9_u8), any::<bool>()), 1..60),
    ) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("table.redb");
        let (database, _) = file::open(&path, &(Box::new(file::database) as Opener), &table_key()).unwrap();
        let mut model = Model::default();
        let mut waiting = change::PendingChanges::default();
        for (revision, (action, name, key, value, write)) in (1_u64..).zip(steps) {
            let name = format!("g{name}");
            waiting.add(match action {
                0 => model.begin(revision),
                1 | 2 => model.facts(revision, &[(key, value)]),
                3 => model.full(&name, revision, &[(key, Some(1)), (key + 1, Some(2))]),
                4 => model.drop(&name),
                _ => model.delta(&name, revision, &[(key, value)]),
            });
            if write {
                let lost = file::write(&database, &std::mem::take(&mut waiting), &table_key()).unwrap();
                prop_assert_eq!(lost, vec![]);
            } else if action % 2 == 0 {
                // As after a failed write: newer changes are merged into the failed ones.
                let later = std::mem::take(&mut waiting);
                waiting.merge(later);
            }
        }
        file::write(&database, &waiting, &table_key()).unwrap();
        drop(database);
        model.assert_stored(&open(&path).1);
    }
}
