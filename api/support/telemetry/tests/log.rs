//! A log that cannot be written must neither stop nor delay the process.

use std::fs::File;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use api_telemetry::LogFormat;

/// Set in the child process: the name of its test.
const CHILD: &str = "TEST_OF_CHILD";

/// Starts this program again with one test, which finds [`CHILD`] set.
fn child(test: &str, log: impl Into<Stdio>) -> Child {
    Command::new(std::env::current_exe().unwrap())
        .args([&format!("log::{test}"), "--exact", "--nocapture"])
        .env(CHILD, test)
        .env("SHARDWAY_LOG", "info")
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .unwrap()
}

#[test]
fn a_full_disk_loses_log_lines_but_the_process_continues() {
    if std::env::var_os(CHILD).is_some() {
        let _guard = api_telemetry::init("test", "0", LogFormat::Text).unwrap();
        tracing::error!("this line cannot be written");
        return;
    }
    let full = File::options().write(true).open("/dev/full").unwrap();
    let test = "a_full_disk_loses_log_lines_but_the_process_continues";
    assert!(child(test, full).wait().unwrap().success());
}

#[test]
fn a_log_that_is_not_read_does_not_block() {
    if std::env::var_os(CHILD).is_some() {
        let guard = api_telemetry::init("test", "0", LogFormat::Text).unwrap();
        // More than fits into the pipe and the queue.
        let text = "x".repeat(1000);
        for _ in 0..20_000 {
            tracing::info!(text);
        }
        let metrics = api_telemetry::prometheus::encode(&guard.metrics());
        let dropped = "shardway_log_lines_dropped_total ";
        let line = metrics.lines().find(|line| line.starts_with(dropped));
        assert!(!line.unwrap().ends_with(" 0"), "{metrics}");
        return;
    }
    let mut child = child("a_log_that_is_not_read_does_not_block", Stdio::piped());
    // The pipe stays open, and nothing reads it.
    let _pipe = child.stderr.take();
    let deadline = Instant::now() + Duration::from_secs(60);
    let status = loop {
        if let Some(status) = child.try_wait().unwrap() {
            break Some(status);
        }
        if Instant::now() > deadline {
            child.kill().unwrap();
            break None;
        }
        std::thread::park_timeout(Duration::from_millis(20));
    };
    assert!(status.is_some_and(|status| status.success()), "{status:?}");
}
