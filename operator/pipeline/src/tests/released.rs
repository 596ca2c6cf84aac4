//! The bytes in the logs and snapshots that released commits wrote.

use std::sync::Arc;

use api_snapshot::backup::Backup;
use api_snapshot::view::{self, SnapshotView};
use api_snapshot::{
    Applied, Command, Fact, FactKey, GatewayEntry, GatewayEntryKey, Op, RoutingSnapshot, decode,
    encode,
};
use minicbor::{Decode, Encode};
use operator_consensus::StateMachine;
use operator_slo::usage::UsageLedger;
use parking_lot::RwLock;
use serde_json::{Value, json};

use super::until;
use crate::ReplicatedState;
use crate::format_0::{STEP_BYTES, next_step};

/// Keeps the effects of entries, which no observer gets while a node replays its log.
#[derive(Default)]
struct Recorder {
    state: ReplicatedState,
    log: Vec<Applied>,
}

impl StateMachine for Recorder {
    type Output = ();

    fn apply(&mut self, index: u64, data: &[u8]) {
        self.log.push(self.state.apply(index, data).applied);
    }

    fn snapshot(&self) -> Vec<u8> {
        self.state.snapshot()
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.state.restore(bytes)
    }
}

/// The path of a file that was recorded with a commit.
fn fixture(commit: &str, file: &str) -> String {
    let package = env!("CARGO_MANIFEST_DIR");
    format!("{package}/../../perf/tests/e2e/released/{commit}/{file}")
}

fn unpack(commit: &str) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let archive = fixture(commit, "single.tar.gz");
    let mut tar = std::process::Command::new("tar");
    assert!(
        tar.args(["-xzf", &archive])
            .current_dir(&folder)
            .status()
            .unwrap()
            .success()
    );
    folder
}

/// The state in the fixture of a commit, and the effects of the entries after its snapshot.
async fn open(commit: &str) -> (RoutingSnapshot, Vec<Applied>) {
    let folder = unpack(commit);
    let recorder = Arc::new(RwLock::new(Recorder::default()));
    let config = operator_consensus::Config::single(folder.path().join("operator-0/raft"));
    let node = operator_consensus::start(config, Arc::clone(&recorder), |_| {}).unwrap();
    until("the log is applied", || {
        let status = node.status();
        node.leadership().borrow().own_term().is_some() && status.applied == status.commit
    })
    .await;
    let recorder = recorder.read();
    let state = recorder.state.snapshot.read().clone();
    (state, recorder.log.clone())
}

#[track_caller]
fn assert_same_bytes<K, V>(op: &Op)
where
    K: Encode<()> + for<'b> Decode<'b, ()> + std::fmt::Debug,
    V: Encode<()> + for<'b> Decode<'b, ()>,
{
    let key: K = decode("key", &op.key).unwrap();
    assert!(encode(&key) == op.key, "the key {key:?}");
    if let Some(bytes) = &op.value {
        assert!(
            encode(&decode::<V>("value", bytes).unwrap()) == *bytes,
            "the value of {key:?}"
        );
    }
}

fn assert_same_bytes_in(state: &RoutingSnapshot) {
    state
        .facts()
        .to_ops()
        .iter()
        .for_each(assert_same_bytes::<FactKey, Fact>);
    for (_, chain) in state.gateways() {
        chain
            .tip_entries()
            .to_ops()
            .iter()
            .for_each(assert_same_bytes::<GatewayEntryKey, GatewayEntry>);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn each_entry_and_fact_of_fc0b116_is_encoded_to_the_same_bytes_again() {
    assert_same_bytes_of("fc0b116").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_entry_and_fact_of_15776225_is_encoded_to_the_same_bytes_again() {
    assert_same_bytes_of("15776225").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn each_entry_and_fact_of_e8f7a786_is_encoded_to_the_same_bytes_again() {
    assert_same_bytes_of("e8f7a786").await;
}

/// A running leader deletes usage after 100 days, so only a test without a clock can compare it.
#[tokio::test(flavor = "multi_thread")]
async fn the_log_and_the_backup_of_e8f7a786_have_the_usage_that_it_reported() {
    let recorded = std::fs::read(fixture("e8f7a786", "single.json")).unwrap();
    let recorded: Value = serde_json::from_slice(&recorded).unwrap();
    let columns = ["tenant", "requests", "receivedBytes", "sentBytes"];
    let rows = recorded["usage"].as_array().unwrap().iter();
    let reported: Vec<_> = rows
        .map(|row| json!(columns.map(|column| &row[column])))
        .collect();
    assert!(reported.iter().any(|row| row[0] == "tenant/guest"));

    let (state, _) = open("e8f7a786").await;
    assert_eq!(usage_rows(&state.facts().to_ops()), reported);
    let backup = std::fs::read(unpack("e8f7a786").path().join("state.backup")).unwrap();
    let backup = Backup::from_bytes(&backup).unwrap();
    assert_eq!(usage_rows(&backup.facts), reported);
}

/// The tenant, the requests and the bytes of each day that a new leader reads from `facts`.
fn usage_rows(facts: &[Op]) -> Vec<Value> {
    let facts = facts
        .iter()
        .filter_map(|op| Some((&op.key[..], op.value.as_deref()?)));
    let ledger = UsageLedger::restored(facts);
    let mut rows = Vec::new();
    for (tenant, history) in ledger.histories() {
        rows.extend(history.days(0..=i64::MAX).map(|(_, day)| {
            let tenant = tenant.to_string();
            json!([tenant, day.requests, day.received_bytes, day.sent_bytes])
        }));
    }
    rows
}

#[tokio::test(flavor = "multi_thread")]
async fn the_state_of_e8f7a786_has_each_kind_of_fact_of_level_4() {
    let (state, _) = open("e8f7a786").await;
    let ops = state.facts().to_ops();
    let facts: Vec<(FactKey, Fact)> = ops
        .iter()
        .map(|op| {
            let value = op.value.as_ref().unwrap();
            let key = decode("key", &op.key).unwrap();
            (key, decode("fact", value).unwrap())
        })
        .collect();
    let has = |is_wanted: fn(&(FactKey, Fact)) -> bool| facts.iter().any(is_wanted);
    assert!(has(|fact| matches!(fact, (FactKey::Guest(..), _))));
    assert!(has(|fact| matches!(fact, (FactKey::ReservedName(_), _))));
    assert!(has(|fact| matches!(fact, (_, Fact::Pin(_, Some(_))))));
}

async fn assert_same_bytes_of(commit: &str) {
    let (state, log) = open(commit).await;
    assert!(state.gateways().count() >= 8 && state.facts().len() >= 40);
    assert_same_bytes_in(&state);
    let mut commits = 0;
    for applied in log {
        if let Applied::Committed {
            facts, gateways, ..
        } = applied
        {
            facts
                .ops
                .iter()
                .for_each(assert_same_bytes::<FactKey, Fact>);
            gateways
                .iter()
                .flat_map(|delta| &delta.ops)
                .for_each(assert_same_bytes::<GatewayEntryKey, GatewayEntry>);
            commits += 1;
        }
    }
    assert!(commits >= 3);
    assert_eq!(next_step(&state, STEP_BYTES), None, "nothing has format 0");
}

/// Converts and activates all of a state. Each step starts from the stored bytes, as after a crash. Returns the number of steps.
fn convert(state: &mut RoutingSnapshot, bytes_max: usize) -> usize {
    let mut steps = 0;
    let apply = |state: &mut RoutingSnapshot, command| {
        let applied = state.apply(api::Revision(state.revision().0 + 1), command);
        assert!(!matches!(applied, Applied::Rejected { .. }));
        *state = RoutingSnapshot::restore(&state.to_bytes()).unwrap();
    };
    while let Some(delta) = next_step(state, bytes_max) {
        apply(state, Command::Commit(delta));
        steps += 1;
    }
    let tips = state
        .gateways()
        .map(|(key, chain)| (key.clone(), chain.tip()))
        .collect();
    apply(state, Command::Activate(tips));
    steps
}

#[tokio::test(flavor = "multi_thread")]
async fn format_0_is_converted_without_loss_wherever_the_conversion_is_interrupted() {
    let (old, _) = open("13d6f88").await;
    let unreadable_facts = old.facts().len() - view::facts(old.facts()).len();
    assert!(0 < unreadable_facts && unreadable_facts < SnapshotView::of(&old).unreadable);
    let (mut at_once, mut one_by_one) = (old.clone(), old.clone());
    assert_eq!(convert(&mut at_once, STEP_BYTES), 1);
    assert!(convert(&mut one_by_one, 1) > 10);

    assert_same_bytes_in(&at_once);
    assert_eq!(at_once.facts().len(), old.facts().len());
    assert_eq!(at_once.facts(), one_by_one.facts());
    for (gateway, chain) in old.gateways() {
        let converted = at_once.gateway(gateway).unwrap().entries();
        assert_eq!(converted.len(), chain.tip_entries().len());
        assert_eq!(converted, one_by_one.gateway(gateway).unwrap().entries());
    }
}
