//! The bytes in the logs and snapshots that released commits wrote.

use std::sync::Arc;

use api_snapshot::view::{self, SnapshotView};
use api_snapshot::{
    Applied, Command, Fact, FactKey, GatewayEntry, GatewayEntryKey, Op, RoutingSnapshot, decode,
    encode,
};
use minicbor::{Decode, Encode};
use operator_consensus::StateMachine;
use parking_lot::RwLock;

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

/// The state in the fixture of a commit, and the effects of the entries after its snapshot.
async fn open(commit: &str) -> (RoutingSnapshot, Vec<Applied>) {
    let folder = tempfile::tempdir().unwrap();
    let archive = format!(
        "{}/../../perf/tests/e2e/released/{commit}/single.tar.gz",
        env!("CARGO_MANIFEST_DIR")
    );
    let mut tar = std::process::Command::new("tar");
    assert!(
        tar.args(["-xzf", &archive])
            .current_dir(&folder)
            .status()
            .unwrap()
            .success()
    );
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
