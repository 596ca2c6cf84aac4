//! A damaged Raft log, and a full disk.

use std::fs;
use std::path::{Path, PathBuf};

use perf_e2e::{Up, wait_for};

fn files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().flatten();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    files.sort();
    files
}

#[test]
fn the_error_for_a_damaged_raft_log_has_the_fix_and_shards_continue() {
    let mut up = Up::start("quickstart");
    // A further frame, because damage in the last one would be repaired as an incomplete write.
    up.edit("team-a.yaml", |text| {
        text.replace("weight: 80", "weight: 0")
    });
    up.wait_for_line("HTTPRoute team-a/shop  2/2 shards");
    let (address, port, _) = up.binding("team-b", "api", 8080);
    let api = format!("curl -s -m 30 -f -H 'Host: api.team-b.test' http://{address}:{port}/");
    let log = files(&up.data.join("raft"))
        .into_iter()
        .find(|path| fs::metadata(path).is_ok_and(|meta| meta.len() > 1_000_000))
        .unwrap();
    let mut bytes = fs::read(&log).unwrap();
    let first = bytes.iter().skip(512).position(|byte| *byte != 0).unwrap() + 512;
    bytes[first + 64] ^= 0x10;
    let operator = up.operator().unwrap()["pid"].as_u64().unwrap();
    fs::write(&log, &bytes).unwrap();
    up.shell(&format!("kill -9 {operator}"));
    let error = up.wait_for_line("data folder of this replica aside");
    assert!(error.contains("raft"), "{error}");
    up.shell(&api);
    up.stop();

    // The fix in the error: the state is built again from the manifests, and shards accept the new revisions.
    fs::rename(up.data.join("raft"), up.data.join("raft.aside")).unwrap();
    up.run();
    up.shell(&api);
    up.edit("team-a.yaml", |text| {
        text.replacen("weight: 0", "weight: 1", 1)
    });
    up.wait_for_line("HTTPRoute team-a/shop  2/2 shards");
    let (address, port, _) = up.binding("team-a", "web", 80);
    wait_for("the edit to be served", || {
        let response = up.shell(&format!(
            "curl -s -m 5 -H 'Host: shop.team-a.test' http://{address}:{port}/ || true"
        ));
        response.contains("shop-v1").then_some(())
    });
}

#[test]
fn with_a_full_disk_traffic_continues_and_changes_are_written_later() {
    let Some(mount) = perf_e2e::SmallVolume::mount() else {
        return;
    };
    let mut up = Up::start_in("quickstart", mount.path().join("data"));
    let (address, port, _) = up.binding("team-a", "web", 80);
    let web = format!("curl -s -m 30 -f -H 'Host: shop.team-a.test' http://{address}:{port}/");
    // Fill the file system completely.
    let filler = mount.path().join("filler");
    up.shell(&format!(
        "head -c 60000000 /dev/zero > {} 2>/dev/null || true",
        filler.display()
    ));
    up.edit("team-a.yaml", |text| {
        text.replace("weight: 80", "weight: 0")
    });
    up.wait_for_line("No space left");
    for _ in 0..20 {
        up.shell(&web);
    }
    fs::remove_file(&filler).unwrap();
    // The change is served and written.
    wait_for("the edit to be served", || {
        up.shell(&web).contains("shop-v2").then_some(())
    });
    let status = up.data.join("status/HTTPRoute/team-a/shop.yaml");
    wait_for("the status file", || {
        let text = fs::read_to_string(&status).ok()?;
        text.contains("observedGeneration: 2").then_some(())
    });
    assert_eq!(up.interrupt(), Some(0), "{}", up.output());
    drop(up);
}
