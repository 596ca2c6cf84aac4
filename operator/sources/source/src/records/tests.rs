#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use std::fs;

use super::file::OUTDATED_LINES_MAX;
use super::*;

fn load(records: &mut Records, name: &str, spec: &str, now: i64) -> Provenance {
    let hash = Digest::of_bytes(spec.as_bytes());
    let version = Version {
        file: &Path::new("a.yaml").into(),
        spec: hash,
        content: hash,
    };
    records.load(key(name), &version, Timestamp(now)).1
}

fn key(name: &str) -> ObjectKey {
    ObjectKey::new("", "Service", "team", name)
}

#[test]
fn records_survive_a_restart_and_the_size_of_their_file_is_bounded() {
    let folder = tempfile::tempdir().unwrap();
    let path = path(folder.path());
    let mut records = Records::open(path.clone());
    for round in 0..3000 {
        load(&mut records, "a", &format!("spec {round}"), 7);
        records.save().unwrap();
    }
    load(&mut records, "b", "spec", 8);
    records.save().unwrap();
    records.remove(&key("b"));
    records.save().unwrap();
    let lines = fs::read_to_string(&path).unwrap().lines().count();
    assert!(lines <= OUTDATED_LINES_MAX + 4, "{lines} lines");
    let mut records = Records::open(path);
    let found = load(&mut records, "a", "spec 2999", 99);
    assert_eq!((found.generation, found.created_at), (3000, Timestamp(7)));
    let found = load(&mut records, "b", "spec", 99);
    assert_eq!(found.created_at, Timestamp(99), "it was deleted");
}

#[test]
fn an_incomplete_line_is_ignored_and_a_corrupt_file_is_moved_aside() {
    let folder = tempfile::tempdir().unwrap();
    let path = path(folder.path());
    let mut records = Records::open(path.clone());
    load(&mut records, "a", "spec", 7);
    records.save().unwrap();
    let complete = fs::read(&path).unwrap();
    fs::write(&path, [&complete[..], b"{\"group"].concat()).unwrap();
    let mut records = Records::open(path.clone());
    load(&mut records, "b", "spec", 8);
    records.save().unwrap();
    let mut records = Records::open(path.clone());
    for (name, created) in [("a", 7), ("b", 8)] {
        let found = load(&mut records, name, "spec", 99);
        assert_eq!(found.created_at, Timestamp(created), "{name}");
    }
    for corrupt in [&b"not json\n"[..], b"\xff\xfe\n"] {
        fs::write(&path, corrupt).unwrap();
        let mut records = Records::open(path.clone());
        let aside = path.with_extension("json.corrupt");
        assert_eq!(fs::read(aside).unwrap(), corrupt);
        let found = load(&mut records, "a", "spec", 99);
        assert_eq!(found.created_at, Timestamp(99));
        records.save().unwrap();
    }
}

/// There is one entry for each object of the folder, so its size matters.
#[test]
fn an_entry_is_small() {
    assert!(
        size_of::<shared::Entry>() <= 72,
        "{}",
        size_of::<shared::Entry>()
    );
}
