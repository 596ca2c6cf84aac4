//! `cargo xtask fuzz`: searches for inputs that make a decoder panic, with libFuzzer.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;
use std::{fs, io};

use crate::setup;
use crate::workspace::{cargo, failed_tests, root, run, target};

/// The instrumentation that libFuzzer needs. It also works with stable Rust.
const INSTRUMENTATION: &[&str] = &[
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
    "-Ccodegen-units=1",
    "-Cdebug-assertions",
    "-Coverflow-checks",
];

pub(crate) const TARGETS: [&str; 7] = [
    "hello",
    "hop",
    "http3",
    "log",
    "manifests",
    "processor",
    "snapshot",
];

/// Size of the committed inputs of one target. The shortest ones stay.
const KEPT_BYTES_MAX: usize = 128 * 1024;

/// What is fuzzed, and for how long.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Decoder
    #[arg(value_parser = TARGETS)]
    name: String,
    /// Seconds to search
    #[arg(long, default_value_t = 600)]
    seconds: u64,
    /// Seed of the mutations [default: a random one, which libFuzzer prints]
    #[arg(long)]
    seed: Option<u32>,
    /// Write the smallest set of inputs with the same coverage to perf/tests/fuzz/inputs
    #[arg(long)]
    keep: bool,
}

pub(crate) fn start(options: &Options) -> Result<(), String> {
    let name = options.name.as_str();
    search(name, Duration::from_secs(options.seconds), options.seed)?;
    if options.keep {
        let smallest = target().join("fuzz/smallest").join(name);
        let _ = fs::remove_dir_all(&smallest);
        fs::create_dir_all(&smallest).map_err(|error| error.to_string())?;
        let mut merge = fuzzer(name)?;
        merge
            .args(["-set_cover_merge=1", "-use_counters=0"])
            .args([&smallest, &corpus(name)]);
        run(merge)?;
        let committed = committed(name);
        pack(&smallest, &committed).map_err(|error| format!("{}: {error}", committed.display()))?;
    }
    Ok(())
}

/// Fuzzes one target. Inputs from earlier runs stay in the target folder.
pub(crate) fn search(name: &str, budget: Duration, seed: Option<u32>) -> Result<(), String> {
    setup::build_tools()?;
    provide_compiler()?;
    let committed = committed(name);
    unpack(&committed, &corpus(name))
        .map_err(|error| format!("{}: {error}", committed.display()))?;
    let failed = failed_tests();
    fs::create_dir_all(&failed).map_err(|error| format!("create {}: {error}", failed.display()))?;
    let mut search = fuzzer(name)?;
    search
        .arg(format!("-max_total_time={}", budget.as_secs()))
        .arg(format!(
            "-artifact_prefix={}/fuzz-{name}-",
            failed.display()
        ))
        .args(seed.map(|seed| format!("-seed={seed}")))
        .arg("-print_final_stats=1")
        .arg(corpus(name));
    run(search).map_err(|error| match seed {
        Some(seed) => format!("{error}; repeat it: cargo xtask fuzz {name} --seed {seed}"),
        None => error,
    })
}

/// libFuzzer is written in C++.
pub(crate) fn provide_compiler() -> Result<(), String> {
    setup::packages(&[("g++", "/usr/bin/g++")])
}

fn committed(name: &str) -> PathBuf {
    root().join(format!("perf/tests/fuzz/inputs/{name}.txt"))
}

fn corpus(name: &str) -> PathBuf {
    target().join("fuzz/corpus").join(name)
}

fn fuzzer(name: &str) -> Result<Command, String> {
    let mut fuzzer = Command::new(build()?);
    fuzzer
        .env("SHARDWAY_FUZZ_TARGET", name)
        .current_dir(target().join("fuzz"))
        .args(["-timeout=10", "-rss_limit_mb=2048", "-max_len=16384"]);
    Ok(fuzzer)
}

/// Writes each line of `file`, an input in hexadecimal, to its own file in `folder`.
fn unpack(file: &Path, folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    for (number, line) in fs::read_to_string(file)?.lines().enumerate() {
        let pairs = (0..line.len()).step_by(2);
        let bytes = pairs.map(|at| u8::from_str_radix(line.get(at..at + 2)?, 16).ok());
        let input: Vec<u8> = bytes
            .collect::<Option<_>>()
            .ok_or(io::ErrorKind::InvalidData)?;
        fs::write(folder.join(format!("committed-{number}")), input)?;
    }
    Ok(())
}

/// The inverse of [`unpack`].
fn pack(folder: &Path, file: &Path) -> io::Result<()> {
    let inputs = fs::read_dir(folder)?.map(|entry| fs::read(entry?.path()));
    let mut inputs = inputs.collect::<io::Result<Vec<_>>>()?;
    inputs.sort_by(|a, b| (a.len(), a).cmp(&(b.len(), b)));
    let mut text = String::new();
    for input in inputs {
        if text.len() + 2 * input.len() > KEPT_BYTES_MAX {
            break;
        }
        text.extend(input.iter().map(|byte| format!("{byte:02x}")));
        text.push('\n');
    }
    fs::write(file, text)
}

fn build() -> Result<PathBuf, String> {
    let folder = target().join("fuzz/build");
    let triple = format!("{}-unknown-linux-gnu", std::env::consts::ARCH);
    let mut command = cargo();
    command
        .args(["build", "--locked", "--release", "--package", "perf-fuzz"])
        // With a target, build scripts and macros are not instrumented.
        .args([
            "--features",
            "libfuzzer",
            "--target",
            &triple,
            "--target-dir",
        ])
        .arg(&folder)
        .env("RUSTFLAGS", INSTRUMENTATION.join(" "));
    run(command)?;
    Ok(folder.join(triple).join("release/shardway-fuzz"))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

    use std::ffi::OsString;

    use super::*;

    #[test]
    fn each_target_with_inputs_can_be_fuzzed() {
        let files = fs::read_dir(root().join("perf/tests/fuzz/inputs")).unwrap();
        let mut names = Vec::from_iter(files.map(|file| file.unwrap().file_name()));
        names.sort();
        assert_eq!(
            names,
            TARGETS.map(|name| OsString::from(format!("{name}.txt")))
        );
    }
}
