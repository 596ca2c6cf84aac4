//! Replays the inputs that libFuzzer found.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::fs;
use std::path::Path;

use perf_fuzz::TARGETS;

#[test]
fn no_input_of_the_corpus_causes_a_panic() {
    for (name, target) in TARGETS {
        let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("inputs/{name}.txt"));
        let text = fs::read_to_string(&file).unwrap_or_default();
        assert!(!text.is_empty(), "{} has no input", file.display());
        for (number, line) in (1..).zip(text.lines()) {
            let byte = |at| u8::from_str_radix(&line[at..at + 2], 16).unwrap();
            let input: Vec<u8> = (0..line.len()).step_by(2).map(byte).collect();
            let result = std::panic::catch_unwind(|| target(&input));
            assert!(result.is_ok(), "{}:{number}", file.display());
        }
    }
}
