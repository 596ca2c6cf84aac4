//! A client without a password asks both shards every millisecond, while the policy and the processes change.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use perf_e2e::wait_for;

use super::Demo;

const FILE: &str = "basic-auth.yaml";
const PASSWORD: &str = "-u ann:open-sesame";

/// `None` while the shard is down.
fn status_without_password(origin: &str) -> Option<u16> {
    let mut stream = TcpStream::connect(origin.trim_start_matches("http://")).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(5))).ok()?;
    stream
        .write_all(b"GET /staff HTTP/1.1\r\nhost: a.test\r\nconnection: close\r\n\r\n")
        .ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    response.split(' ').nth(1)?.parse().ok()
}

#[test]
fn a_protected_route_is_never_open() {
    let demo = Demo::start(&[]);
    let (shards, (running, ended)) = (demo.shards(), mpsc::channel::<()>());
    let client = std::thread::spawn(move || {
        let mut statuses = BTreeSet::new();
        while ended.recv_timeout(Duration::from_millis(1)) == Err(RecvTimeoutError::Timeout) {
            statuses.extend(
                shards
                    .iter()
                    .filter_map(|shard| status_without_password(shard)),
            );
        }
        statuses
    });
    let restore = || {
        demo.add(FILE, |text| text);
        demo.wait_for_status(PASSWORD, "/staff", 200);
    };
    let oversized = format!("    #{}\n    ann:", "x".repeat(300_000));
    for (from, to) in [
        ("demo, name: users", "demo, name: other"),
        ("    ann:", "    #"),
        ("    ann:", &oversized),
    ] {
        restore();
        demo.add(FILE, |text| text.replace(from, to));
        demo.wait_for_status(PASSWORD, "/staff", 500);
    }
    restore();
    // The policy and its route disappear together.
    fs::remove_file(demo.up.folder.join(FILE)).unwrap();
    demo.wait_for_status(PASSWORD, "/staff", 404);
    restore();
    demo.add(FILE, |text| {
        text.replace("HTTPRoute, name: staff", "HTTPRoute, name: stuff")
    });
    demo.wait_for_problem("stuff");
    restart_a_shard_without_the_operator(&demo);
    demo.wait_for_status("", "/staff", 401);
    drop(running);
    let statuses = client.join().unwrap();
    assert!(
        statuses.contains(&401) && !statuses.contains(&200),
        "{statuses:?}"
    );
}

fn restart_a_shard_without_the_operator(demo: &Demo) {
    let up = &demo.up;
    let admin = fs::read_to_string(up.data.join("shard-1/admin.addr")).unwrap();
    wait_for("the shard's copy on disk", || {
        let metrics = demo.curl("", &format!("http://{}/metrics", admin.trim()));
        metrics
            .contains("\nshardway_proxy_disk_waiting 0")
            .then_some(())
    });
    let operator = up.operator().unwrap()["pid"].as_u64().unwrap();
    let shard = up.children("--id 1").pop().unwrap();
    let origin = &demo.shards()[1];
    up.shell(&format!("kill -STOP {operator}; kill -9 {shard}"));
    let status = wait_for("a response of the new shard", || {
        up.children("--id 1").pop().filter(|new| *new != shard)?;
        status_without_password(origin)
    });
    up.shell(&format!("kill -CONT {operator}"));
    assert_eq!(status, 401);
}
