//! Runs the simulation: without a fault in the code, and with each one.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::process::{Command, Output};

use api::mutation::Mutation;

fn sim(flags: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_operator-sim"))
        .args(flags.split(' '))
        .output()
        .unwrap()
}

#[test]
fn no_seed_violates_an_invariant() {
    let output = sim("--seeds 30");
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
}

#[test]
fn a_seed_determines_each_line_of_the_logs() {
    let [first, second] =
        [0; 2].map(|_| [1, 8].map(|seed| sim(&format!("--seed {seed} --log")).stdout));
    assert!(first == second && first[0] != first[1]);
    assert!(String::from_utf8_lossy(&first[0]).contains("this replica leads"));
}

/// The checks that detect a fault, and the seed at which the search begins. That seed only saves time.
fn detection(mutation: Mutation) -> (&'static [&'static str], u64) {
    match mutation {
        Mutation::SkipCatchUp => (&["generations"], 16),
        Mutation::IgnoreLease => (&["writers"], 0),
        Mutation::DeleteUnknownServices => (&["services"], 0),
        Mutation::ReusePorts => (&["ports"], 4),
        Mutation::SkipRestore => (&["replicas"], 0),
        Mutation::RollBackGrants => (&["revival"], 0),
        Mutation::KeepUnusedFacts => (&["rest"], 0),
        Mutation::ForgetLastValid => (&["policies"], 0),
        Mutation::IgnoreLostHistory => (&["freshness", "rest"], 8),
        Mutation::TrustOldCopy => (&["replicas"], 7),
        Mutation::IgnoreStage => (&["stages"], 0),
        Mutation::IgnoreBatch => (&["batches"], 0),
        Mutation::ForgetPins => (&["pins"], 0),
    }
}

#[test]
fn each_mutation_is_detected_by_its_check() {
    for mutation in Mutation::ALL {
        let (checks, first) = detection(mutation);
        let is_detected = (first..first + 300).any(|seed| {
            let flags = format!("--first {seed} --seeds 1 --mutation {mutation:?}");
            let report = String::from_utf8(sim(&flags).stderr).unwrap();
            checks
                .iter()
                .any(|check| report.contains(&format!("s, {check}: ")))
                && report.contains(&format!(
                    "cargo xtask sim --seed {seed} --mutation {mutation:?}"
                ))
        });
        assert!(is_detected, "{mutation:?}");
    }
}
