//! Makes the linker put the functions of usual requests side by side.
//!
//! A quiet tenant's request finds little of its code in the CPU's caches and TLB, and would otherwise
//! need a page for almost each function. See `operator/design/0034-quiet-tenants.md`.
//!
//! The package `operator-cli` uses this script too, because `cargo install` gets the shard from it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// `cargo xtask bench hot-functions` writes it.
const HOT_FUNCTIONS: &str = include_str!("hot-functions.ld");

fn main() -> io::Result<()> {
    // Without such a line, each change in the package would run this script again.
    println!("cargo::rerun-if-env-changed=PROFILE");
    // With a profile, the compiler groups the hot functions itself, in sections with other names.
    let is_profile_guided = variable("CARGO_ENCODED_RUSTFLAGS").contains("profile-use");
    if variable("PROFILE") != "release" || is_profile_guided {
        return Ok(());
    }
    let folder = PathBuf::from(variable("OUT_DIR"));
    let script = folder.join("hot-functions.ld");
    fs::write(&script, HOT_FUNCTIONS)?;
    let argument = format!("-T{}", script.display());
    if can_link_with(&argument, &folder)? {
        println!("cargo::rustc-link-arg-bin=shard-proxy={argument}");
    } else {
        println!(
            "cargo::warning=this linker cannot order functions, so the shard needs a little more CPU; lld and GNU ld can"
        );
    }
    Ok(())
}

/// Links an empty program as Cargo will link the shard. mold and gold refuse the script.
fn can_link_with(argument: &str, folder: &Path) -> io::Result<bool> {
    let source = folder.join("empty.rs");
    fs::write(&source, "fn main() {}")?;
    let flags = variable("CARGO_ENCODED_RUSTFLAGS");
    let linker = env::var("RUSTC_LINKER").ok();
    let mut rustc = Command::new(variable("RUSTC"));
    rustc.arg(source).arg("--out-dir").arg(folder);
    rustc.args(["--target", &variable("TARGET")]);
    rustc.args(flags.split('\x1f').filter(|flag| !flag.is_empty()));
    rustc.args(linker.map(|linker| format!("-Clinker={linker}")));
    rustc.arg(format!("-Clink-arg={argument}"));
    Ok(rustc.output()?.status.success())
}

fn variable(name: &str) -> String {
    env::var(name).unwrap_or_default()
}
