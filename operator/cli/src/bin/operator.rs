//! Starts the `shardway` of the same folder under the name `operator`.
//!
//! A symbolic link does the same, but `cargo install` cannot create one.

use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};

fn main() -> ExitCode {
    let program = match std::env::current_exe() {
        Ok(own) => own.with_file_name("shardway"),
        Err(error) => {
            eprintln!("operator: find this program: {error}");
            return ExitCode::FAILURE;
        }
    };
    let error = Command::new(&program)
        .arg0("operator")
        .args(std::env::args_os().skip(1))
        .exec();
    eprintln!(
        "operator: start {}: {error}; the operator is a part of shardway, so keep both files in one folder",
        program.display()
    );
    ExitCode::FAILURE
}
