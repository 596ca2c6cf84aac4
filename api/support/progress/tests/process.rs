//! Verdicts about real threads. Each test runs again in a child process, which the watchdog ends.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::process::{Child, Command, Stdio};
use std::thread::{park, sleep};
use std::time::Duration;

use api_progress::{EXIT_CODE, Kind, spawn};

/// Set in the child process.
const CHILD: &str = "PROGRESS_TEST_CHILD";

/// In the child, it runs `fault` under a watchdog whose report never returns.
fn start(test: &str, fault: impl FnOnce()) -> Child {
    if std::env::var_os(CHILD).is_some() {
        let started = api_progress::start_watchdog(|stuck| {
            eprintln!("{stuck} in {:?}", stuck.task);
            block();
        });
        started.unwrap();
        fault();
        sleep(Duration::from_secs(300));
        std::process::exit(1);
    }
    Command::new(std::env::current_exe().unwrap())
        .args([test, "--exact", "--nocapture"])
        .env(CHILD, "1")
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

fn expect_verdict(child: Child, expected: &str) {
    let output = child.wait_with_output().unwrap();
    let report = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(EXIT_CODE), "{report}");
    assert!(report.contains(expected), "{report}");
}

fn block() {
    loop {
        park();
    }
}

#[test]
fn a_deadlock() {
    let child = start("a_deadlock", || {
        spawn("writer", Kind::Helper, || api_progress::waiting(block)).unwrap();
        spawn("worker", Kind::Helper, || {
            api_progress::sleep(Duration::from_secs(2));
            block();
        })
        .unwrap();
    });
    expect_verdict(child, "the thread worker is stuck (blocked)");
}

#[test]
fn an_endless_loop() {
    let child = start("an_endless_loop", || {
        let spin = || loop {
            std::hint::spin_loop();
        };
        spawn("worker", Kind::Traffic, spin).unwrap();
    });
    expect_verdict(child, "the thread worker is stuck (spinning)");
}

#[test]
fn a_panic() {
    let child = start("a_panic", || {
        spawn("helper", Kind::Helper, || panic!("on purpose")).unwrap();
    });
    expect_verdict(child, "the thread helper is stuck (panicked)");
}

#[test]
fn a_task_that_blocks_its_runtime() {
    let child = start("a_task_that_blocks_its_runtime", || {
        let runtime = api_progress::runtime(Some("control")).unwrap();
        runtime.spawn(async {
            // A worker gets its pulse when it parks for the first time.
            tokio::time::sleep(Duration::from_secs(1)).await;
            api_progress::named("writer", async { block() }).await;
        });
        std::mem::forget(runtime);
    });
    expect_verdict(child, r#"control is stuck (blocked) in Some("writer")"#);
}

#[test]
fn a_pause_of_the_whole_process_is_no_fault() {
    let mut child = start("a_pause_of_the_whole_process_is_no_fault", || {
        let rest = || api_progress::sleep(Duration::from_secs(300));
        spawn("worker", Kind::Traffic, rest).unwrap();
    });
    for (seconds, signal) in [(2, "-STOP"), (6, "-CONT"), (3, "-0")] {
        sleep(Duration::from_secs(seconds));
        let sent = Command::new("kill")
            .arg(signal)
            .arg(child.id().to_string())
            .status();
        assert!(sent.unwrap().success());
    }
    assert_eq!(child.try_wait().unwrap(), None);
    child.kill().unwrap();
    assert_eq!(child.wait_with_output().unwrap().stderr, b"");
}

#[test]
fn a_loop_that_has_panicked() {
    let child = start("a_loop_that_has_panicked", || {
        api_progress::report_panicked_task("writer");
    });
    expect_verdict(child, r#"is stuck (panicked) in Some("writer")"#);
}
