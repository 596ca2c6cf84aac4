//! System calls for each request, counted with strace.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use rustix::process::{Pid, Signal, kill_process};

use crate::compare::fleet::{Job, Options};
use crate::compare::requests::Request;
use crate::compare::schedule::INSTALLED;
use crate::peers::Peer;
use crate::system::Program;

const NAME: &str = "system calls";
const SECONDS: u64 = 2;
/// A call is listed if a request makes it at least this often.
const LISTED_MIN: f64 = 0.1;

/// strace makes each proxy slower than its clients, so these are the calls of a busy proxy: one wait serves many requests.
pub(super) fn compare(options: &Options) -> anyhow::Result<()> {
    if !options.selects(NAME) {
        return Ok(());
    }
    // Under strace, each system call would use up a tenant's turn, and the shard would poll its sockets after each turn.
    let mut fleet =
        options.start_with_shard_flags(Job::Plain, &["--scheduler-interval-ms=3600000"])?;
    fleet
        .proxies
        .retain(|proxy| [INSTALLED, "HAProxy", "nginx"].contains(&proxy.name));
    println!("\n| {NAME} for each request | proxy | all | calls |\n|---|---|---|---|");
    for (row, request) in [
        ("GET, 1 KiB", Request::get()),
        ("POST of 1 KiB", Request::post()),
        ("responses of 64 KiB", Request::of_file("/64k", 16)),
        ("a new connection", Request::on_new_connection()),
    ] {
        for proxy in &fleet.proxies {
            let calls = calls_per_request(proxy, &request)?;
            let all: f64 = calls.iter().map(|(_, count)| count).sum();
            let listed = calls.iter().filter(|(_, count)| *count >= LISTED_MIN);
            let listed = Vec::from_iter(listed.map(|(name, count)| format!("{name} {count:.1}")));
            println!(
                "| {row} | {} | {all:.1} | {} |",
                proxy.name,
                listed.join(", ")
            );
        }
    }
    Ok(())
}

fn calls_per_request(proxy: &Peer, request: &Request) -> anyhow::Result<Vec<(String, f64)>> {
    // Opens the connections to the backend.
    request.send("http", &proxy.address, 1)?;
    let summary = tempfile::NamedTempFile::new()?;
    let mut command = Command::new("strace");
    command.args([
        "--follow-forks",
        "--summary-only",
        "--summary-columns=name,calls",
        "--summary-sort-by=calls",
    ]);
    command
        .arg(format!("--attach={}", proxy.pid))
        .arg("--output")
        .arg(summary.path());
    let mut strace = Program(
        command
            .stderr(Stdio::piped())
            .spawn()
            .context("start strace")?,
    );
    let mut messages = BufReader::new(strace.0.stderr.take().context("read strace")?).lines();
    let first = messages.next().transpose()?.unwrap_or_default();
    ensure!(
        first.contains("attached"),
        "{first}; counting system calls needs root, or kernel.yama.ptrace_scope=0"
    );
    let requests = request.send("http", &proxy.address, SECONDS)?;
    kill_process(Pid::from_child(&strace.0), Signal::TERM)?;
    strace.0.wait()?;
    let summary = fs::read_to_string(summary.path())?;
    let calls = Vec::from_iter(summary.lines().filter_map(|line| {
        let (name, count) = line.split_once(' ').filter(|(name, _)| *name != "total")?;
        Some((
            name.to_owned(),
            count.trim().parse::<f64>().ok()? / requests as f64,
        ))
    }));
    ensure!(
        !calls.is_empty(),
        "strace has counted no call of {}",
        proxy.name
    );
    Ok(calls)
}
