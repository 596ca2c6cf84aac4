//! Sends malformed and ambiguous requests to Shardway and to other proxies, and records what reaches the backend.
//!
//! ```text
//!   case ──▶ client ──▶ proxy ──▶ backend (reads strictly)
//!              └──────────┬─────────┘
//!                     Exchange ──▶ outcome, violations ──▶ page
//! ```
//!
//! **Invariants**
//! - One input is sent at a time, so everything that the backend records belongs to it.
//! - [`Exchange::violations`] does not depend on the input, the expected outcome or the other proxies. Shardway must have none.

mod backend;
mod cases;
mod client;
mod exchange;
mod http2;
mod page;
mod strict;
mod text;

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, bail};

use self::backend::Record;
use self::cases::Case;
use self::exchange::{Exchange, NEXT, NEXT_TARGET};
use self::page::{Column, page, unexplained};
use super::start_shard;
use crate::peers::{self, BACKEND, Peer};
use crate::proc;

const SHARDWAY: &str = "Shardway";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Envoy's program; `cargo xtask suites requests` downloads it
    #[arg(long, value_name = "FILE")]
    envoy: Option<PathBuf>,
    /// Write the results to this file, in Markdown
    #[arg(long, value_name = "FILE")]
    write: Option<PathBuf>,
    /// Send only the requests whose group or name contains this text, and print all bytes
    #[arg(long, value_name = "TEXT", conflicts_with = "write")]
    only: Option<String>,
}

/// Runs the suite. It fails if Shardway forwards an ambiguous request or does not behave as expected.
pub(super) fn run(options: &Options) -> anyhow::Result<()> {
    let mut cases = cases::all()?;
    if let Some(text) = &options.only {
        cases.retain(|case| case.group.contains(text) || case.name.contains(text));
    }
    let record = backend::start(BACKEND).with_context(|| format!("listen on {BACKEND}"))?;
    let (shard, address) = start_shard(BACKEND)?;
    let mut shardway = Peer::of(SHARDWAY, shard.pid(), address.to_string());
    shardway.version = env!("CARGO_PKG_VERSION").to_owned();
    let folder = tempfile::tempdir()?;
    let mut proxies = vec![shardway];
    proxies.extend(peers::start(folder.path(), options.envoy.as_deref())?);

    let mut failed = 0;
    let mut columns = Vec::new();
    for proxy in &proxies {
        let mut outcomes = Vec::new();
        for case in &cases {
            let exchange = exchange(proxy, case, &record)
                .with_context(|| format!("send {:?} to {}", case.name, proxy.name))?;
            let outcome = exchange.outcome();
            let mut failures = Vec::new();
            if proxy.name == SHARDWAY {
                failures = exchange.violations();
                if outcome != case.expected {
                    failures.push(format!("{outcome:?} instead of {:?}", case.expected));
                }
            }
            if options.only.is_some() || !failures.is_empty() {
                println!("\n{}, {}, {}: {outcome}", proxy.name, case.group, case.name);
                println!("{exchange}");
            }
            for failure in &failures {
                println!("  FAILED: {failure}");
            }
            failed += usize::from(!failures.is_empty());
            outcomes.push(outcome);
        }
        columns.push(Column {
            proxy: proxy.name,
            version: &proxy.version,
            outcomes,
        });
    }

    for case in unexplained(&cases, &columns) {
        println!(
            "{}, {}: only some proxies forward this, and the case has no reason",
            case.group, case.name
        );
    }
    if let Some(file) = &options.write {
        let date = proc::output("date", &["-u", "+%F"])?;
        fs::write(file, page(&date, &cases, &columns))
            .with_context(|| format!("write {}", file.display()))?;
    }
    println!(
        "{} requests to {} proxies, {failed} failures",
        cases.len(),
        proxies.len()
    );
    if failed > 0 {
        bail!("Shardway failed {failed} of {} cases", cases.len());
    }
    Ok(())
}

/// Sends an input, and [`NEXT`] after it.
fn exchange(proxy: &Peer, case: &Case, record: &Record) -> anyhow::Result<Exchange> {
    let answer = match case.is_http2 {
        true => {
            let address = proxy.http2.as_deref().unwrap_or(&proxy.address);
            http2::send(address, &case.input, NEXT_TARGET)?
        }
        false => client::send(&proxy.address, &[&case.input, NEXT].concat())?,
    };
    Ok(Exchange {
        answer,
        received: record.take(),
    })
}
