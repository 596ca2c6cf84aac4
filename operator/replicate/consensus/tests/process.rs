//! Kills real processes while they propose, and checks that the next process has all acknowledged proposals.
#![allow(clippy::unwrap_used, clippy::print_stdout)] // a failed unwrap is a failed test; the child writes to stdout

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;

use operator_consensus::{Config, Node, StateMachine, start};
use parking_lot::RwLock;

const FOLDER: &str = "CONSENSUS_TEST_FOLDER";
const ACKNOWLEDGED: &str = "acknowledged ";

/// The applied numbers.
#[derive(Default)]
struct Numbers(BTreeSet<u64>);

impl StateMachine for Numbers {
    type Output = bool;

    fn apply(&mut self, _: u64, data: &[u8]) -> bool {
        let number = u64::from_le_bytes(*data.first_chunk::<8>().unwrap());
        let new = self.0.insert(number);
        assert!(new, "{number} was applied twice");
        new
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0
            .iter()
            .flat_map(|number| number.to_le_bytes())
            .collect()
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        let numbers = bytes.as_chunks::<8>().0.iter();
        self.0 = numbers.map(|number| u64::from_le_bytes(*number)).collect();
        Ok(())
    }
}

fn open(folder: &Path) -> (Node<bool>, Arc<RwLock<Numbers>>) {
    let state = Arc::new(RwLock::new(Numbers::default()));
    let mut config = Config::single(folder.into());
    // Frequent snapshots, so that some kills interrupt one.
    config.snapshot_after_entries = 20;
    let node = start(config, Arc::clone(&state), |_| {}).unwrap();
    (node, state)
}

/// The program of the killed process. Does nothing in a normal test run.
#[test]
fn child() {
    let Some(folder) = std::env::var_os(FOLDER) else {
        return;
    };
    let (node, state) = open(Path::new(&folder));
    let first = state.read().0.last().map_or(0, |last| last + 1);
    let runtime = tokio::runtime::Builder::new_current_thread()
        .build()
        .unwrap();
    runtime.block_on(async {
        // The parent kills this process long before the last batch. The limit is for the case that the parent dies.
        for batch in 0..100_000_u64 {
            let numbers = first + batch * 3..first + batch * 3 + 3;
            let proposals = numbers.clone().map(|number| {
                let mut data = number.to_le_bytes().to_vec();
                data.resize(
                    if number.is_multiple_of(50) {
                        2_000_000
                    } else {
                        700
                    },
                    7,
                );
                node.propose(data)
            });
            for result in futures::future::join_all(proposals).await {
                result.unwrap();
            }
            for number in numbers {
                println!("\n{ACKNOWLEDGED}{number}");
            }
            std::io::stdout().flush().unwrap();
        }
    });
}

fn spawn(folder: &Path) -> Child {
    Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "child", "--nocapture"])
        .env(FOLDER, folder)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap()
}

#[test]
fn a_killed_process_loses_no_acknowledged_proposal() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path().join("raft");
    let mut acknowledged = BTreeSet::new();
    for round in 0..10 {
        let mut child = spawn(&folder);
        let output = BufReader::new(child.stdout.take().unwrap());
        let goal = acknowledged.len() + 20 + round * 7;
        for line in output.lines() {
            let line = line.unwrap();
            let Some(number) = line.strip_prefix(ACKNOWLEDGED) else {
                // The goal must be checked only after a new number.
                continue;
            };
            acknowledged.insert(number.parse::<u64>().unwrap());
            if acknowledged.len() == goal {
                if round == 0 {
                    check_folder_is_locked(&folder, child.id());
                }
                // The loop also reads the results that it reported before its end.
                child.kill().unwrap();
            }
        }
        assert!(
            acknowledged.len() >= goal,
            "the child ended before it was killed"
        );
        child.wait().unwrap();
        let (node, state) = open(&folder);
        let found = state.read().0.clone();
        let lost: Vec<_> = acknowledged.difference(&found).collect();
        assert!(lost.is_empty(), "round {round} lost {lost:?}");
        node.shutdown();
        // The next process must also have what this one has read.
        acknowledged = found;
    }
}

fn check_folder_is_locked(folder: &Path, process: u32) {
    let state = Arc::new(RwLock::new(Numbers::default()));
    let error = start(Config::single(folder.into()), state, |_| {}).err();
    let text = api_telemetry::Chain(&error.unwrap()).to_string();
    assert!(text.contains(&format!("process {process}")), "{text}");
    assert!(
        text.contains("stop that process or choose another"),
        "{text}"
    );
}
