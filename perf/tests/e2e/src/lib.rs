//! Tests of the real programs on one machine, with `shardway up`, the other commands of `shardway`, and curl.
//!
//! `SHARDWAY_BIN_DIR` is the folder of the programs. `cargo xtask test` builds them and sets it. Each test has its own folders,
//! addresses and ports, so that tests can run in parallel and next to a running `up`.

#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

pub mod api_server;
mod neighbour;
mod processes;
mod programs;
pub mod store;
mod threads;
mod volume;

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use perf_testing::LoopbackRange;
use serde_json::Value;
use tempfile::TempDir;

pub use neighbour::Neighbour;
use processes::processes;
pub use processes::{allocated_mib, rss_mib};
pub use programs::{Programs, bin, example};
pub use threads::{CpuLimit, stop_thread};
pub use volume::{Frozen, SmallVolume};

/// Timeout of one response.
pub const TIMEOUT: Duration = Duration::from_secs(30);

/// Timeouts of the programs that outlast a stall of a process. With the defaults, a rollout continues without a shard after 500 ms, and its
/// line in the change log never says `2/2 shards`.
pub const LONG_TIMEOUTS: [(&str, &str); 2] = [
    ("SHARDWAY_PREPARE_DEADLINE_MS", "10000"),
    ("SHARDWAY_CONNECT_TIMEOUT_MS", "10000"),
];

/// Calls `check` until it returns a value. Panics with the name of the condition after three times [`TIMEOUT`].
pub fn wait_for<T>(condition: &str, check: impl FnMut() -> Option<T>) -> T {
    wait_at_most(3 * TIMEOUT, condition, check)
}

/// Like [`wait_for`], with another timeout.
pub fn wait_at_most<T>(
    timeout: Duration,
    condition: &str,
    mut check: impl FnMut() -> Option<T>,
) -> T {
    let began = Instant::now();
    loop {
        if let Some(value) = check() {
            return value;
        }
        assert!(
            began.elapsed() < timeout,
            "timeout after {} s, waiting for {condition}",
            timeout.as_secs()
        );
        // Most checks start a program, so a long wait with short pauses would take a processor from the other tests.
        let pause = began.elapsed() / 4;
        std::thread::park_timeout(
            pause.clamp(Duration::from_millis(10), Duration::from_millis(250)),
        );
    }
}

/// A running `up`.
pub struct Up {
    child: Option<Child>,
    /// Folder of manifests.
    pub folder: PathBuf,
    /// Data folder.
    pub data: PathBuf,
    /// File with the output of `up`.
    output_file: PathBuf,
    bin: PathBuf,
    /// Environment variables of the programs.
    variables: Vec<(&'static str, String)>,
    flags: &'static [&'static str],
    range: LoopbackRange,
    _root: TempDir,
}

impl Up {
    /// Starts `up` with a copy of an example, and with its own addresses and echo ports.
    pub fn start(name: &str) -> Self {
        Self::start_at(name, None, Vec::new())
    }

    /// Like [`Up::start`], with settings of the programs as environment variables.
    pub fn start_with(name: &str, variables: Vec<(&'static str, String)>) -> Self {
        Self::start_at(name, None, variables)
    }

    /// Like [`Up::start`], with the given data folder.
    pub fn start_in(name: &str, data: PathBuf) -> Self {
        Self::start_at(name, Some(data), Vec::new())
    }

    /// Like [`Up::start`], with a data folder and environment variables.
    pub fn start_at(
        name: &str,
        data: Option<PathBuf>,
        variables: Vec<(&'static str, String)>,
    ) -> Self {
        Self::start_at_with_flags(name, data, variables, &[])
    }

    /// Like [`Up::start_at`], with further flags of `up`.
    pub fn start_at_with_flags(
        name: &str,
        data: Option<PathBuf>,
        variables: Vec<(&'static str, String)>,
        flags: &'static [&'static str],
    ) -> Self {
        let files = fs::read_dir(example(name))
            .unwrap()
            .map(|entry| entry.unwrap().path());
        let mut up = Self::new(&files.collect::<Vec<_>>(), data, variables);
        up.flags = flags;
        up.run();
        up
    }

    /// Starts `up` with copies of these files.
    pub fn start_with_files(files: &[PathBuf]) -> Self {
        Self::start_with_flags(files, &[])
    }

    /// Like [`Up::start_with_files`], with further flags of `up`.
    pub fn start_with_flags(files: &[PathBuf], flags: &'static [&'static str]) -> Self {
        let mut up = Self::new(files, None, Vec::new());
        up.flags = flags;
        up.run();
        up
    }

    /// Like [`Up::start_with_files`], with a data folder and environment variables.
    pub fn start_with_copies(
        files: &[PathBuf],
        data: Option<PathBuf>,
        variables: Vec<(&'static str, String)>,
    ) -> Self {
        let mut up = Self::new(files, data, variables);
        up.run();
        up
    }

    fn new(
        files: &[PathBuf],
        data: Option<PathBuf>,
        variables: Vec<(&'static str, String)>,
    ) -> Self {
        let range = LoopbackRange::claim();
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("manifests");
        fs::create_dir(&folder).unwrap();
        for file in files {
            let text = fs::read_to_string(file).unwrap();
            // Ports for the echo backends of this test.
            let text = text.replace(
                "127.0.3.1:900",
                &format!("127.0.3.{}:2{}", range.third + 10, range.second),
            );
            fs::write(folder.join(file.file_name().unwrap()), text).unwrap();
        }
        Self {
            child: None,
            folder,
            data: data.unwrap_or_else(|| root.path().join("data")),
            output_file: root.path().join("output"),
            bin: programs::bin(),
            variables,
            flags: &[],
            range,
            _root: root,
        }
    }

    /// Starts `up`, or starts it again, and waits until it is ready.
    pub fn run(&mut self) {
        let output = fs::File::create(&self.output_file).unwrap();
        let child = Command::new(self.bin.join("shardway"))
            .arg("up")
            .envs(LONG_TIMEOUTS)
            .envs(self.variables.iter().map(|(name, value)| (name, value)))
            .arg(&self.folder)
            .args(self.flags)
            .arg("--data")
            .arg(&self.data)
            .args(["--address-range", &format!("{}.0/24", self.range)])
            .stdout(output.try_clone().unwrap())
            .stderr(output)
            .stdin(Stdio::null())
            .spawn()
            .unwrap();
        self.child = Some(child);
        self.wait_for_line("up: ready");
    }

    /// An address in the range of this test, for `spec.addresses`. The operator does not allocate addresses from 200 by itself in these
    /// tests.
    pub fn address(&self, last: u8) -> String {
        self.range.address(last).to_string()
    }

    /// The output of `up`.
    pub fn output(&self) -> String {
        fs::read_to_string(&self.output_file).unwrap_or_default()
    }

    /// Waits until the output contains a text, and returns the first line with it.
    pub fn wait_for_line(&self, text: &str) -> String {
        wait_for(&format!("the output {text:?}"), || {
            self.output()
                .lines()
                .find(|line| line.contains(text))
                .map(str::to_owned)
        })
    }

    /// The `curl` commands in the output.
    pub fn curls(&self) -> Vec<String> {
        self.output()
            .lines()
            .filter(|line| line.starts_with("curl "))
            .map(str::to_owned)
            .collect()
    }

    /// Runs a command in a shell and returns its output. Panics if the command fails.
    pub fn shell(&self, line: &str) -> String {
        let output = Command::new("sh").arg("-c").arg(line).output().unwrap();
        assert!(
            output.status.success(),
            "{line}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).unwrap()
    }

    /// Runs the commands in the table of an example's README, and waits until each output contains the text in the last column. Returns
    /// the number of commands.
    pub fn run_readme(&self, address: &str) -> usize {
        let text = fs::read_to_string(self.folder.join("README.md")).unwrap();
        let rows = text.lines().filter_map(|row| {
            let (_, cells) = row.strip_suffix("` |")?.split_once(" | `")?;
            cells.split_once("` | `")
        });
        let (bin, data) = (self.bin.display(), self.data.display());
        let folder = self.folder.display();
        let variables = format!(
            "export ADDRESS={address} EXAMPLE={folder} PATH={bin}:$PATH SHARDWAY_DATA={data}"
        );
        for (command, expected) in rows.clone() {
            wait_for(&format!("{expected} from {command}"), || {
                let output = self.shell(&format!("{variables}; {command} || true"));
                output.contains(expected).then_some(())
            });
        }
        rows.count()
    }

    /// Runs `shardway` for this operator. Returns its output, or its standard error if it fails.
    pub fn shardway(&self, arguments: &[&str]) -> Result<String, String> {
        let output = Command::new(self.bin.join("shardway"))
            .arg("--data")
            .arg(&self.data)
            .args(arguments)
            .output()
            .unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() {
            Ok(text(&output.stdout))
        } else {
            Err(text(&output.stdout) + &text(&output.stderr))
        }
    }

    /// The content of `operator.json`: process id and addresses of the operator.
    pub fn operator(&self) -> Option<Value> {
        serde_json::from_str(&fs::read_to_string(self.data.join("operator.json")).ok()?).ok()
    }

    /// Address, public port and target port of a Gateway's port.
    pub fn binding(&self, namespace: &str, name: &str, port: u16) -> (String, u16, u16) {
        wait_for("the binding", || {
            let admin = self.operator()?["admin"].as_str()?.to_owned();
            let text = self.shell(&format!(
                "curl -s -m 5 http://{admin}/api/v1/bindings || true"
            ));
            let bindings: Value = serde_json::from_str(&text).ok()?;
            let found = bindings
                .as_array()?
                .iter()
                .find(|b| b["namespace"] == namespace && b["name"] == name && b["port"] == port)?;
            let number = |key: &str| found[key].as_u64().and_then(|n| u16::try_from(n).ok());
            Some((
                found["addresses"][0].as_str()?.to_owned(),
                number("publicPort")?,
                number("targetPort")?,
            ))
        })
    }

    /// The own address of a shard. Other shards do not listen on it.
    pub fn shard_address(&self, shard: u32) -> String {
        let line = self.wait_for_line("up: serving ");
        let (_, addresses) = line.rsplit_once('(').unwrap();
        let (prefix, _) = addresses.split_once("1 to ").unwrap();
        format!("{prefix}{}", shard + 1)
    }

    /// Process ids of the children whose command line contains a text.
    pub fn children(&self, text: &str) -> Vec<u32> {
        let parent = self.child.as_ref().map_or(0, Child::id);
        processes()
            .filter(|(pid, line)| {
                let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
                let its_parent = stat
                    .rsplit(')')
                    .next()
                    .and_then(|rest| rest.split_whitespace().nth(1)?.parse::<u32>().ok());
                its_parent == Some(parent) && line.contains(text)
            })
            .map(|(pid, _)| pid)
            .collect()
    }

    /// Changes a manifest in the way of an editor: writes a new file and renames it.
    pub fn edit(&self, file: &str, change: impl FnOnce(String) -> String) {
        let path = self.folder.join(file);
        let text = change(fs::read_to_string(&path).unwrap());
        let temporary = self.folder.join(format!(".{file}.new"));
        fs::write(&temporary, text).unwrap();
        fs::rename(temporary, path).unwrap();
    }

    /// Sends SIGINT, like Ctrl-C, and returns the exit code.
    pub fn interrupt(&mut self) -> Option<i32> {
        let mut child = self.child.take().unwrap();
        self.shell(&format!("kill -INT {}", child.id()));
        wait_for("the end of up", || child.try_wait().unwrap()).code()
    }

    /// Kills `up` and waits for the end of its children.
    pub fn stop(&mut self) {
        let mut child = self.child.take().unwrap();
        child.kill().unwrap();
        child.wait().unwrap();
        wait_for("the end of the children", || {
            // They have a new parent, so they are found by their data folder.
            let data = self.data.to_string_lossy().into_owned();
            let left = processes().any(|(_, line)| line.contains(&data) && !line.contains("curl"));
            (!left).then_some(())
        });
    }

    /// The programs' logs, for failed tests.
    fn logs(&self) -> String {
        let files = fs::read_dir(&self.data).into_iter().flatten().flatten();
        let logs = files.filter(|file| file.path().extension().is_some_and(|end| end == "log"));
        let logs = logs.map(|file| {
            let text = fs::read_to_string(file.path()).unwrap_or_default();
            format!("{}:\n{text}", file.path().display())
        });
        logs.collect()
    }
}

impl Drop for Up {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // The children end with their parent.
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            eprintln!("{}\n{}", self.output(), self.logs());
        }
    }
}
