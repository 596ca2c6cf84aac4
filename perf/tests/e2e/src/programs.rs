//! Starts operators and shards without `up`, with a common folder for their data.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

/// The programs, and the folder for their data.
pub struct Programs {
    root: TempDir,
    bin: PathBuf,
}

impl Programs {
    /// Creates a temporary folder.
    #[allow(clippy::new_without_default)] // has a side effect
    pub fn new() -> Self {
        Self {
            root: tempfile::tempdir().unwrap(),
            bin: bin(),
        }
    }

    /// Path of a file in the folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    /// Starts a program that ends with this process. Its output is appended to the file `log`.
    pub fn spawn(&self, program: &str, arguments: &[String], log: &str) -> Child {
        self.command(program, arguments, log).spawn().unwrap()
    }

    /// The command of [`Programs::spawn`].
    pub fn command(&self, program: &str, arguments: &[String], log: &str) -> Command {
        let log = fs::OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.path(log))
            .unwrap();
        let mut command = Command::new(self.bin.join(program));
        command
            .args(arguments)
            .args(["--exit-with-parent"])
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log);
        command
    }

    /// Starts a shard that connects to the given operators. `range` is the start of its own address, for example `127.1.2`.
    pub fn shard(&self, shard: u32, operators: &str, range: &str) -> Child {
        let arguments = [
            format!("--operator={operators}"),
            format!("--id={shard}"),
            format!("--data={}", self.path("shards").display()),
            format!("--tls-dir={}", self.path("tls").display()),
            format!("--target-address={range}.{}", 240 + shard),
            "--workers=1".to_owned(),
            "--access-log=false".to_owned(),
        ];
        self.spawn("shard-proxy", &arguments, &format!("shard-{shard}.log"))
    }
}

/// The folder of the programs.
pub fn bin() -> PathBuf {
    let bin = std::env::var_os("SHARDWAY_BIN_DIR");
    bin.expect("SHARDWAY_BIN_DIR is not set to the folder of the programs; run cargo xtask test")
        .into()
}

/// Folder of an example's manifests.
pub fn example(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../../api/examples")
        .join(name)
}
