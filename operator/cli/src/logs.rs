//! `logs`: the last lines of the operator and its shards, from their pods or from the data folder of `up`.

mod fields;
mod requests;
mod since;

use std::cell::Cell;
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

use self::requests::Requests;
use crate::client::Client;
use crate::cluster::Pods;
use crate::moves::shard_number;
use crate::terminal::{line, one_line, print, report};
use crate::wait;

/// The default of `--tail`.
const LINES: u32 = 20;
/// Time between two readings of a file that is followed.
const PAUSE: Duration = Duration::from_millis(200);
/// The part of a file that is searched for each wanted line, bytes. A file with an access log can have gigabytes.
const LINE_BYTES: u64 = 16 * 1024;
/// The end of a file, in bytes, and of the log of a pod, in lines, that is searched for requests.
const SEARCHED_BYTES: u64 = 32 * 1024 * 1024;
const SEARCHED_LINES: u32 = 20_000;
/// With `--follow`, the time without a request after which the command names the possible causes.
const EXPLAIN_AFTER: Duration = Duration::from_secs(3);
const NO_REQUESTS: &str = "no recent request matches; check the names. Shards log requests only with `shardway up --access-log`, or in a cluster with spec.telemetry.accessLog: Stderr in the ShardPool";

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
    #[command(flatten)]
    requests: Requests,
    /// Output format, instead of text
    #[arg(short, long, value_enum, value_name = "FORMAT")]
    output: Option<Format>,
    #[arg(skip)]
    has_printed: Cell<bool>,
}

#[derive(Debug, Clone, Copy, clap::ValueEnum)]
enum Format {
    /// One object in each line
    Json,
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
        ensure!(
            !self.requests.are_selected() || self.program != Some(Program::Operator),
            "only shards log requests; omit `operator`, or omit -n, --tenant and --route. --system-namespace selects the namespace of the operator"
        );
        let mut copy = Box::pin(async {
            match client.cluster() {
                Some(cluster) => self.of_pods(&*cluster.operator().await?).await,
                None => self.of_files(client).await,
            }
        });
        if self.follow {
            match tokio::time::timeout(EXPLAIN_AFTER, &mut copy).await {
                Ok(ended) => return ended,
                Err(_) => self.explain_silence(),
            }
            return copy.await;
        }
        copy.await?;
        self.explain_silence();
        Ok(())
    }

    fn explain_silence(&self) {
        if self.requests.are_selected() && !self.has_printed.get() {
            report(&line("note:", NO_REQUESTS));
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
            None if self.requests.are_selected() => pods.running_shards().await?,
            None => [pods.replicas.clone(), pods.running_shards().await?].concat(),
        };
        self.run_all(names.iter().map(|name| self.copy_pod(pods, name)))
            .await
    }

    async fn copy_pod(&self, pods: &Pods, name: &str) -> anyhow::Result<()> {
        let Some(tail) = self.tail().filter(|_| self.requests.are_selected()) else {
            let mut lines = pods
                .log(name, self.tail(), self.since, self.follow)
                .await?
                .lines();
            while let Some(line) = lines.try_next().await?
                && self.print(name, &line)
            {}
            return Ok(());
        };
        // The API server counts the lines of all tenants. New lines begin first, so none is lost.
        let new = if self.follow {
            Some(pods.log(name, Some(0), None, true).await?.lines())
        } else {
            None
        };
        let searched = Some(tail.max(SEARCHED_LINES));
        let mut old = pods.log(name, searched, self.since, false).await?.lines();
        let mut last = VecDeque::new();
        while let Some(line) = old.try_next().await? {
            self.keep(&mut last, line, tail);
        }
        let has_reader = last.iter().all(|line| self.print(name, line));
        if let Some(mut new) = new.filter(|_| has_reader) {
            while let Some(line) = new.try_next().await?
                && (last.contains(&line) || self.print(name, &line))
            {}
        }
        Ok(())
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
            let mut searched = LINE_BYTES * (u64::from(tail) + 1);
            if self.requests.are_selected() {
                searched = searched.max(SEARCHED_BYTES);
            }
            if file.seek(SeekFrom::Start(size.saturating_sub(searched)))? > 0 {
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
                Some(tail) => self.keep(&mut last, line, tail),
                None => has_reader = self.print(name, &line),
            }
        }
        has_reader &= last.iter().all(|line| self.print(name, line));
        while self.follow && has_reader {
            match next_line(&mut file, &mut partial)? {
                Some(line) => has_reader = self.print(name, &line),
                None => tokio::time::sleep(PAUSE).await,
            }
        }
        Ok(())
    }

    /// Keeps the last `tail` selected lines.
    fn keep(&self, last: &mut VecDeque<String>, line: String, tail: u32) {
        if self.requests.include(&line) {
            last.push_back(line);
            last.drain(..last.len().saturating_sub(tail as usize));
        }
    }

    /// Prints a line if it is selected. Returns whether the reader is still there.
    fn print(&self, program: &str, line: &str) -> bool {
        if !self.requests.include(line) {
            return true;
        }
        self.has_printed.set(true);
        print(&match self.output {
            None => format!("{program}: {}\n", one_line(line)),
            Some(Format::Json) => {
                let mut fields = fields::parse(line);
                fields.insert("program".into(), program.into());
                format!("{}\n", Value::Object(fields))
            }
        })
    }
}

/// `None` at the end of the file. A line without its end waits in `partial`.
fn next_line(file: &mut impl BufRead, partial: &mut Vec<u8>) -> std::io::Result<Option<String>> {
    file.read_until(b'\n', partial)?;
    let is_complete = partial.pop_if(|byte| *byte == b'\n').is_some();
    Ok(is_complete.then(|| String::from_utf8_lossy(&std::mem::take(partial)).into_owned()))
}
