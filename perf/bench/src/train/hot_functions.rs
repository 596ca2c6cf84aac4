//! Samples a shard during the training, and writes the linker script that orders its functions.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::{Context, ensure};
use tempfile::TempDir;

use crate::proc;

/// A function with fewer samples is not on the path of usual requests.
const SAMPLES_MIN: u64 = 4;
/// Instances of a generic function have one pattern. Above this size, they come last in the
/// section, because most of them never run.
const INSTANCES_BYTES_MAX: u64 = 4096;
/// The section of the ordered functions.
const SECTION: &str = ".text.hot";
/// A section with fewer of our own functions has lost most of them.
const OWN_FUNCTIONS_MIN: usize = 150;

/// `perf record`, until its process ends.
pub(super) struct Sampler {
    perf: Child,
    folder: TempDir,
    program: PathBuf,
    script: PathBuf,
}

/// The functions that one pattern selects.
#[derive(Default)]
struct Instances {
    count: usize,
    bytes: u64,
    samples: u64,
}

impl Sampler {
    /// The `program` of the process must have symbols.
    pub(super) fn start(pid: u32, program: PathBuf, script: PathBuf) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir()?;
        let perf = Command::new("perf")
            .args(["record", "--quiet", "--event=cpu-clock:u", "--freq=20000"])
            .arg(format!("--pid={pid}"))
            .current_dir(&folder)
            .spawn()
            .context("start perf; apt-get install linux-perf")?;
        Ok(Self {
            perf,
            folder,
            program,
            script,
        })
    }

    /// Waits for the end of the sampled process.
    pub(super) fn write_script(mut self) -> anyhow::Result<()> {
        let status = self.perf.wait()?;
        ensure!(status.success(), "perf ended with {status}; it needs root");
        let input = format!("--input={}/perf.data", self.folder.path().display());
        let fields = "--fields=sample,symbol";
        let report = ["report", "--stdio", "--no-demangle", fields, &input];
        let samples = proc::output("perf", &report)?;
        let (program, script) = (self.program.to_string_lossy(), &self.script);
        let symbols = proc::output("nm", &["--print-size", "--defined-only", &program])?;
        let patterns = hot_patterns(&samples, &symbols);
        ensure!(
            !patterns.is_empty(),
            "perf has no sample in a function of {program}; give it a program with symbols"
        );
        let lines = patterns.iter().map(|name| format!("*(.text.{name})\n"));
        let lines: String = lines.collect();
        let text = format!(
            "/* Written by `cargo xtask bench hot-functions`. See `build.rs`. */\n\
             SECTIONS {{ {SECTION} : {{\n{lines}}} }} INSERT BEFORE .text;\n"
        );
        std::fs::write(script, text).with_context(|| format!("write {}", script.display()))
    }
}

/// Fails if the linker script selects few functions of an optimised shard. A new compiler can change
/// all names, and the shard would then only be slower.
pub(crate) fn ensure_ordered(program: &Path) -> anyhow::Result<()> {
    let program = program.to_string_lossy();
    let symbols = proc::output("objdump", &["--syms", "--section", SECTION, &program])?;
    let names = symbols.lines().filter(|line| line.contains(SECTION));
    let own = names.filter(|line| line.contains("shard_proxy")).count();
    ensure!(
        own >= OWN_FUNCTIONS_MIN,
        "shard-proxy/hot-functions.ld selects only {own} of our functions; link with lld or GNU ld, or run `cargo xtask bench hot-functions`"
    );
    Ok(())
}

/// From the outputs of `perf report` and `nm`. The order of the names keeps the functions of a
/// module together, and a new list similar to the last one.
fn hot_patterns(samples: &str, symbols: &str) -> Vec<String> {
    let mut functions = BTreeMap::<String, Instances>::new();
    for line in symbols.lines() {
        if let [_, size, "t" | "T" | "W", name] = words(line)[..] {
            let instances = functions.entry(pattern(name)).or_default();
            instances.count += 1;
            instances.bytes += u64::from_str_radix(size, 16).unwrap_or(0);
        }
    }
    for line in samples.lines() {
        if let [count, "[.]", name, ..] = words(line)[..]
            && let Some(instances) = functions.get_mut(&pattern(name))
        {
            instances.samples += count.parse().unwrap_or(0);
        }
    }
    let mut hot: Vec<_> = functions.into_iter().collect();
    hot.retain(|(_, instances)| instances.samples >= SAMPLES_MIN);
    hot.sort_by_key(|(_, instances)| instances.count > 1 && instances.bytes > INSTANCES_BYTES_MAX);
    hot.into_iter().map(|(pattern, _)| pattern).collect()
}

/// The name of a symbol without the hash at its end, which depends on the versions and features of
/// the build.
fn pattern(symbol: &str) -> String {
    match symbol.rsplit_once("17h") {
        Some((path, hash)) if symbol.starts_with("_ZN") && hash.len() > 16 => format!("{path}17h*"),
        _ => symbol.to_owned(),
    }
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sampled_functions_are_listed_without_hashes_and_large_generic_ones_last() {
        let symbols = "\
            01 0f00 t _ZN1a4poll17h0000000000000001E
            02 0f00 t _ZN1a4poll17h0000000000000002E
            03 9000 T _ZN1b6handle17h0000000000000003E
            04 0010 t _ZN1c4rare17h0000000000000004E
            05 0010 T malloc
            06 0010 r table";
        let samples = "\
            # Samples Symbol
            900 [.] memcpy
            9 [.] malloc
            5 [.] _ZN1b6handle17h0000000000000003E
            3 [.] _ZN1c4rare17h0000000000000004E
            2 [.] _ZN1a4poll17h0000000000000001E
            2 [.] _ZN1a4poll17h0000000000000002E";
        assert_eq!(
            hot_patterns(samples, symbols),
            ["_ZN1b6handle17h*", "malloc", "_ZN1a4poll17h*"]
        );
    }

    #[test]
    fn a_program_without_the_script_is_not_ordered() -> anyhow::Result<()> {
        assert!(ensure_ordered(&std::env::current_exe()?).is_err());
        Ok(())
    }
}
