//! `logs`: the last lines of the operator and its shards, from their pods or from the data folder of `up`.

mod since;

use std::collections::VecDeque;
use std::fs::File;
use std::io::{BufRead, BufReader, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use futures::future::try_join_all;
use futures::{AsyncBufReadExt, TryStreamExt};
use jiff::Timestamp;
use serde_json::Value;

use crate::client::Client;
use crate::cluster::Pods;
use crate::moves::shard_number;
use crate::terminal::{one_line, print};
use crate::wait;

/// The default of `--tail`.
const LINES: u32 = 20;
/// Time between two readings of a file that is followed.
const PAUSE: Duration = Duration::from_millis(200);
/// The part of a file that is searched for each wanted line, bytes. A file with an access log can have gigabytes.
const LINE_BYTES: u64 = 16 * 1024;

#[derive(Debug, clap::Args)]
pub(crate) struct Logs {
    /// operator, or a shard: 2, shard-2, or the name of its pod [default: all]
    #[arg(value_name = "PROGRAM", value_parser = Program::parse)]
    program: Option<Program>,
    /// Number of lines of each program [default: 20; with --since: all]
    #[arg(long, value_name = "N")]
    tail: Option<u32>,
    /// Only lines that are newer than this, for example 30s or 2h
    #[arg(long, value_name = "DURATION", value_parser = wait::duration)]
    since: Option<Duration>,
    /// Continue with new lines
    #[arg(short, long)]
    follow: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Program {
    Operator,
    Shard(u32),
}

impl Program {
    fn parse(name: &str) -> Result<Self, &'static str> {
        match name {
            "operator" => Ok(Self::Operator),
            _ => shard_number(name).map(Self::Shard),
        }
    }
}

impl Logs {
    pub(crate) async fn run(&self, client: &Client) -> anyhow::Result<()> {
        match client.cluster() {
            Some(cluster) => self.of_pods(&*cluster.operator().await?).await,
            None => self.of_files(client).await,
        }
    }

    /// `None` for all lines.
    fn tail(&self) -> Option<u32> {
        self.tail.or(self.since.is_none().then_some(LINES))
    }

    async fn of_pods(&self, pods: &Pods) -> anyhow::Result<()> {
        let names = match self.program {
            Some(Program::Operator) => pods.replicas.clone(),
            Some(Program::Shard(shard)) => vec![pods.of_shard(shard).await?],
            None => [pods.replicas.clone(), pods.running_shards().await?].concat(),
        };
        let copies = names.iter().map(async |name| {
            let mut lines = pods
                .log(name, self.tail(), self.since, self.follow)
                .await?
                .lines();
            while let Some(line) = lines.try_next().await?
                && print_line(name, &line)
            {}
            anyhow::Ok(())
        });
        self.run_all(copies).await
    }

    async fn of_files(&self, client: &Client) -> anyhow::Result<()> {
        let info: Value = client.json("/api/v1/info").await?;
        let folder = info["data"]
            .as_str()
            .context("the operator reports no data folder")?;
        let entries = std::fs::read_dir(folder).with_context(|| format!("list {folder}"))?;
        let files = entries.flatten().filter_map(|entry| {
            let name = entry.file_name().to_str()?.strip_suffix(".log")?.to_owned();
            Some((Program::parse(&name).ok()?, name, entry.path()))
        });
        let is_wanted = |program| self.program.is_none_or(|wanted| wanted == program);
        let mut files: Vec<(Program, String, PathBuf)> =
            files.filter(|(of, ..)| is_wanted(*of)).collect();
        files.sort();
        ensure!(
            !files.is_empty(),
            "{folder} has no such log; `shardway up` writes one for each program that it starts"
        );
        let copies = files.iter().map(async |(_, name, path)| {
            let copied = self.copy_file(name, path).await;
            copied.with_context(|| format!("read {}", path.display()))
        });
        self.run_all(copies).await
    }

    /// Without `--follow`, the lines of each program stay together.
    async fn run_all(
        &self,
        copies: impl Iterator<Item = impl Future<Output = anyhow::Result<()>>>,
    ) -> anyhow::Result<()> {
        if self.follow {
            return try_join_all(copies).await.map(drop);
        }
        for copy in copies {
            copy.await?;
        }
        Ok(())
    }

    async fn copy_file(&self, name: &str, path: &Path) -> std::io::Result<()> {
        let mut file = BufReader::new(File::open(path)?);
        let mut start = 0;
        if let Some(tail) = self.tail() {
            let size = file.get_ref().metadata()?.len();
            if file.seek(SeekFrom::Start(
                size.saturating_sub(LINE_BYTES * (u64::from(tail) + 1)),
            ))? > 0
            {
                file.skip_until(b'\n')?;
            }
            start = file.stream_position()?;
        }
        if let Some(age) = self.since {
            let time = Timestamp::now().checked_sub(age).unwrap_or(Timestamp::MIN);
            start = start.max(since::position(&mut file, time)?);
        }
        file.seek(SeekFrom::Start(start))?;
        let (mut last, mut partial, mut has_reader) = (VecDeque::new(), Vec::new(), true);
        while has_reader && let Some(line) = next_line(&mut file, &mut partial)? {
            match self.tail() {
                Some(tail) => {
                    last.push_back(line);
                    last.drain(..last.len().saturating_sub(tail as usize));
                }
                None => has_reader = print_line(name, &line),
            }
        }
        has_reader &= last.iter().all(|line| print_line(name, line));
        while self.follow && has_reader {
            match next_line(&mut file, &mut partial)? {
                Some(line) => has_reader = print_line(name, &line),
                None => tokio::time::sleep(PAUSE).await,
            }
        }
        Ok(())
    }
}

/// `None` at the end of the file. A line without its end waits in `partial`.
fn next_line(file: &mut impl BufRead, partial: &mut Vec<u8>) -> std::io::Result<Option<String>> {
    file.read_until(b'\n', partial)?;
    let is_complete = partial.pop_if(|byte| *byte == b'\n').is_some();
    Ok(is_complete.then(|| String::from_utf8_lossy(&std::mem::take(partial)).into_owned()))
}

/// Returns whether the reader is still there.
fn print_line(program: &str, line: &str) -> bool {
    print(&format!("{program}: {}\n", one_line(line)))
}
