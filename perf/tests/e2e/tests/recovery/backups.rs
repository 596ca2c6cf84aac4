//! `shardway backup` and `restore`, and the move from one store to the other.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

use api_snapshot::Level;
use api_snapshot::backup::Backup;
use serde_json::json;

use super::site::{Site, wait_for};

/// The backup has the last valid version of a policy that is invalid now.
fn site_with_backup(replicas: Option<usize>) -> Site {
    let site = Site::new(replicas).start();
    site.write_policy(json!({"limits": {"headerSize": "4Ki"}}));
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
    site.write_policy(json!({"typo": 1}));
    site.shardway(&["backup", "state.backup"]).unwrap();
    site
}

#[test]
fn a_restore_brings_back_the_history_and_the_last_valid_versions() {
    let mut site = site_with_backup(None);
    site.lose(0);
    site.start_all();
    site.change("z");
    assert_eq!(site.limits_heads(), Some(false));
    let restored = [(); 2].map(|()| {
        site.shardway(&["restore", "state.backup"]).unwrap();
        site.shardway(&["revisions", "--last=99"])
            .unwrap()
            .matches("(restored)")
            .count()
    });
    assert!(
        restored[0] > 2 && restored[0] == restored[1],
        "{restored:?}"
    );
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
}

#[test]
fn a_backup_has_no_private_key_and_a_wrong_one_changes_nothing() {
    let mut site = site_with_backup(None);
    let made = rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap();
    let data = json!({"tls.crt": made.cert.pem(), "tls.key": made.signing_key.serialize_pem()});
    site.write("secret", &json!({"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "metadata": {"namespace": "z", "name": "tls"}, "stringData": data}));
    let mut gateway = perf_load::marked::gateway("z", "secure", 0);
    gateway["spec"]["listeners"] = json!([{"name": "https", "port": 8443, "protocol": "HTTPS", "tls": {"certificateRefs": [{"name": "tls"}]}}]);
    site.write("secure", &gateway);
    wait_for("the certificate", || {
        site.get(0, "/dump")
            .to_string()
            .contains("a.test")
            .then_some(())
    });
    site.shardway(&["backup", "state.backup"]).unwrap();
    let bytes = fs::read(site.path("state.backup")).unwrap();
    for secret in [&made.signing_key.serialize_der()[..], b"PRIVATE KEY"] {
        assert!(!bytes.windows(secret.len()).any(|window| window == secret));
    }

    site.lose(0);
    site.start_all();
    site.change("z");
    let backup = Backup::from_bytes(&bytes).unwrap();
    let mut altered = bytes.clone();
    altered[100] ^= 1;
    for (file, refusal) in [
        (bytes[..bytes.len() - 1].to_vec(), "truncated"),
        (altered, "altered"),
        (
            Backup {
                level: Level(9),
                ..backup.clone()
            }
            .to_bytes(),
            "format level 9",
        ),
        (
            Backup {
                installation: "other".into(),
                ..backup
            }
            .to_bytes(),
            "another installation (other)",
        ),
    ] {
        fs::write(site.path("wrong"), file).unwrap();
        let output = site.shardway(&["restore", "wrong"]).unwrap_err();
        assert!(output.contains(refusal), "{output}");
    }
    let mut stream = TcpStream::connect(site.address(0, 7002)).unwrap();
    write!(stream, "POST /api/v1/backup HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer guess\r\nConnection: close\r\n\r\n").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 403"), "{response}");
    assert!(
        !site
            .shardway(&["revisions"])
            .unwrap()
            .contains("(restored)")
    );
    assert_eq!(site.limits_heads(), Some(false));
}

struct Etcd(Child);

impl Drop for Etcd {
    fn drop(&mut self) {
        let _ = self.0.kill().and_then(|()| self.0.wait());
    }
}

#[test]
fn an_installation_moves_to_etcd_and_back() {
    let Some(program) = perf_testing::Counterpart::Etcd.find() else {
        return;
    };
    let mut site = site_with_backup(Some(3));
    let [url, peer] = [2379, 2380].map(|port| format!("http://{}", site.address(0, port)));
    let mut command = Command::new(program);
    command.args([
        "--data-dir=etcd",
        "--listen-client-urls",
        &url,
        "--advertise-client-urls",
        &url,
        "--listen-peer-urls",
        &peer,
    ]);
    let _etcd = Etcd(
        command
            .current_dir(site.path(""))
            .stderr(Stdio::null())
            .spawn()
            .unwrap(),
    );
    fs::write(site.path("key"), "k".repeat(32)).unwrap();
    let credentials = format!("--etcd-credentials={}", site.path("").display());
    for store in [
        format!("etcd://{}/test", site.address(0, 2379)),
        "raft".into(),
    ] {
        site.shardway(&["backup", "state.backup"]).unwrap();
        site.kill_all();
        site.flags = vec![
            format!("--store={store}"),
            credentials.clone(),
            "--await-restore".into(),
        ];
        site.start_all();
        site.wait_for_problem("waits for `shardway restore`");
        site.shardway(&["restore", "state.backup"]).unwrap();
        site.change("z");
        let leader = site.leader();
        site.kill(leader);
        site.change("y");
        site.start_operator(leader);
        assert_eq!(
            (site.limits_heads(), &site.info()["store"]),
            (Some(true), &json!(store[..4]))
        );
        assert!(
            site.shardway(&["revisions", "--last=99"])
                .unwrap()
                .contains("(restored)")
        );
    }
}

#[test]
fn a_backup_replaces_an_older_last_valid_version() {
    let mut site = Site::new(None).start();
    site.write_policy(json!({"limits": {"headerSize": "32Ki"}}));
    site.change("z");
    site.kill(0);
    site.copy("operator-0", "copy");
    site.start_all();
    site.write_policy(json!({"limits": {"headerSize": "4Ki"}}));
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
    site.write_policy(json!({"typo": 1}));
    site.shardway(&["backup", "state.backup"]).unwrap();
    site.lose(0);
    let refusal = site
        .shardway_at(0, &["restore", "state.backup"])
        .unwrap_err();
    assert!(refusal.contains("no operator runs with"), "{refusal}");
    site.copy("copy", "operator-0");
    site.start_all();
    site.change("z");
    assert_eq!(site.limits_heads(), Some(false));
    site.shardway(&["restore", "state.backup"]).unwrap();
    wait_for("the limit", || site.limits_heads().filter(|limits| *limits));
}

#[test]
fn a_backup_has_the_last_valid_version_of_a_route_with_a_dropped_rule() {
    let mut site = Site::new(None).start();
    site.spoil_route("z");
    site.wait_for_problem("backoff");
    site.shardway(&["backup", "state.backup"]).unwrap();
    for flags in [vec!["--await-restore".into()], Vec::new()] {
        site.lose(0);
        site.flags = flags;
        site.start_all();
        wait_for("the restore", || {
            site.shardway(&["restore", "state.backup"]).ok()
        });
        site.change("y");
        wait_for("the last valid version", || site.serves("z").then_some(()));
    }
}
