//! A shard under valgrind's callgrind, which counts the instructions of each thread.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};

use crate::{http, proc};

/// Longest wait for the shard to serve. Under callgrind it runs some fifty times slower.
const READY_WITHIN: Duration = Duration::from_secs(120);

/// A running shard; it ends when this is dropped.
pub(crate) struct Shard {
    child: Child,
    /// Folder of the profiles and of valgrind's command pipes.
    folder: PathBuf,
    dumps: usize,
}

impl Shard {
    /// Starts `program` as shard 0 on its stored table, without an operator, so that nothing but the requests wakes it.
    pub(crate) fn start(
        program: &Path,
        data: &Path,
        address: SocketAddr,
        folder: &Path,
    ) -> anyhow::Result<Self> {
        let log = fs::File::create(folder.join("shard.log"))?;
        let child = Command::new("valgrind")
            .args(["--tool=callgrind", "--separate-threads=yes"])
            .arg(format!(
                "--callgrind-out-file={}",
                folder.join("callgrind.out").display()
            ))
            .arg(format!("--vgdb-prefix={}", folder.join("vgdb").display()))
            .arg(program)
            .args(["--id=0", "--workers=1", "--exit-with-parent"])
            .args(["--operator=127.0.0.1:1", "--insecure-stream"])
            // Otherwise, the speed of the machine would decide whether the worker counts as busy.
            .arg("--scheduler-interval-ms=3600000")
            .arg(format!("--data={}", data.display()))
            .arg(format!("--target-address={}", address.ip()))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .context("start valgrind; apt-get install valgrind")?;
        let mut shard = Self {
            child,
            folder: folder.to_owned(),
            dumps: 0,
        };
        let until = Instant::now() + READY_WITHIN;
        while http::Client::open(address).is_err() {
            let ended = shard.child.try_wait()?;
            if ended.is_some() || Instant::now() > until {
                let log = fs::read_to_string(folder.join("shard.log")).unwrap_or_default();
                bail!("the shard does not serve {address} under callgrind:\n{log}");
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(shard)
    }

    pub(crate) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sets all counters to zero.
    pub(crate) fn zero(&self) -> anyhow::Result<()> {
        self.monitor(&["zero"])
    }

    /// Writes the profiles since [`zero`](Self::zero), and returns the instructions of each thread.
    pub(crate) fn dump(&mut self, name: &str) -> anyhow::Result<Vec<u64>> {
        self.dumps += 1;
        self.monitor(&["dump", name])?;
        let mut counts = Vec::new();
        for entry in fs::read_dir(&self.folder)? {
            let path = entry?.path();
            let prefix = format!("callgrind.out.{}-", self.dumps);
            let file = path.file_name().unwrap_or_default().to_string_lossy();
            if let Some(thread) = file.strip_prefix(&prefix) {
                let text = fs::read_to_string(&path)?;
                let total = text
                    .lines()
                    .find_map(|line| line.strip_prefix("summary: ")?.trim().parse().ok());
                counts.push(total.with_context(|| format!("no total in {}", path.display()))?);
                fs::rename(
                    &path,
                    self.folder.join(format!("{name}-{thread}.callgrind")),
                )?;
            }
        }
        Ok(counts)
    }

    /// Sends a command to callgrind. vgdb attaches by ptrace, because all threads wait in system calls.
    fn monitor(&self, command: &[&str]) -> anyhow::Result<()> {
        let output = Command::new("vgdb")
            .arg(format!(
                "--vgdb-prefix={}",
                self.folder.join("vgdb").display()
            ))
            .arg(format!("--pid={}", self.pid()))
            .args(command)
            .output()
            .context("start vgdb, a part of valgrind")?;
        if !output.status.success() {
            bail!(
                "vgdb cannot control the shard; does this container allow ptrace? {}",
                String::from_utf8_lossy(&output.stderr)
            );
        }
        Ok(())
    }
}

impl Drop for Shard {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Waits until all threads of a process sleep: it has done all work that it can do without new input.
pub(crate) fn wait_until_idle(pid: u32) {
    // Bounded: a process that never sleeps is measured too.
    for _ in 0..100_000 {
        if proc::sleeps(pid) {
            return;
        }
        std::thread::sleep(Duration::from_micros(50));
    }
}

/// The worker's instructions for each request.
pub(crate) fn count(
    shard: &mut Shard,
    mut client: http::Client,
    request: &[u8],
    profile: &str,
) -> anyhow::Result<f64> {
    const WARM_UP: u32 = 20;
    const REQUESTS: u32 = 300;
    for requests in [WARM_UP, REQUESTS] {
        shard.zero()?;
        for _ in 0..requests {
            let (status, _) = client.send(request)?;
            anyhow::ensure!(status == 200, "{profile}: the shard answered {status}");
            wait_until_idle(shard.pid());
        }
    }
    let worker = shard.dump(profile)?.into_iter().max().unwrap_or(0);
    Ok(worker as f64 / f64::from(REQUESTS))
}
