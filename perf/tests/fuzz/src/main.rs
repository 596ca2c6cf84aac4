//! libFuzzer with the target that the variable `SHARDWAY_FUZZ_TARGET` names.
#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;
use perf_fuzz::{TARGETS, Target};

static TARGET: LazyLock<Target> = LazyLock::new(|| {
    let name = std::env::var("SHARDWAY_FUZZ_TARGET").unwrap_or_default();
    let found = TARGETS.iter().find(|(target, _)| *target == name);
    let Some((_, target)) = found else {
        let names: Vec<&str> = TARGETS.iter().map(|(name, _)| *name).collect();
        eprintln!("set SHARDWAY_FUZZ_TARGET to one of {}", names.join(", "));
        std::process::exit(2);
    };
    *target
});

fuzz_target!(|input: &[u8]| TARGET(input));
