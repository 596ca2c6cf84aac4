//! `--replay`: compares what ingress-nginx has logged with what a shard would do. It sends no request.
//!
//! ```text
//!   file --> lines --> format: Line --> judge --> tally
//!                         upstreams: hosts -^ ^- shard: the tables of the converted objects
//! ```
//!
//! **Invariants**
//! - Each line is counted once: as equal, different, undecided, unreadable, or as a message of the controller.
//! - A line is equal only if each host that it can be for gives that result.
//! - The memory does not depend on the length of the log.
//! - The output has no query and no header of a request, because these can contain secrets.

mod format;
mod judge;
mod lines;
mod shard;
mod tally;
mod upstreams;

use std::path::PathBuf;

use anyhow::{Context, ensure};
use operator_ingress::{Conversion, Options};

use self::format::Format;
use self::judge::Judge;
use self::shard::Shard;
use self::tally::Tally;
use self::upstreams::Upstreams;
use super::input::Input;
use crate::output::Output;
use crate::terminal::{line, print, report};

#[derive(Debug, clap::Args)]
pub(super) struct Replay {
    /// Instead, compare each request in an access log of ingress-nginx with what Shardway would do, without sending it. The log can have gzip; - reads standard input. Can be repeated
    #[arg(long = "replay", value_name = "LOG", conflicts_with = "compare")]
    pub(super) logs: Vec<PathBuf>,
    /// With --replay: the format of the log, with the variables of nginx [default: log-format-upstream of the ConfigMap, the default format, or JSON]
    #[arg(long, value_name = "FORMAT", requires = "logs")]
    log_format: Option<String>,
}

impl Replay {
    /// `namespace` is the only one that the input has.
    pub(super) fn run(
        &self,
        input: &Input,
        conversion: &Conversion,
        options: &Options,
        namespace: Option<&str>,
        output: Output,
    ) -> anyhow::Result<()> {
        let setting = |key: &str| input.config_map.as_ref()?.object["data"][key].as_str();
        let format = Format::new(
            self.log_format
                .as_deref()
                .or(setting("log-format-upstream")),
        )?;
        let shard = Shard::new(&input.documents, conversion, options)?;
        let judge = Judge {
            shard: &shard,
            upstreams: &Upstreams::new(&input.documents),
            namespace,
            can_be_offloaded: ["use-forwarded-headers", "use-proxy-protocol"]
                .into_iter()
                .any(|key| setting(key).is_some_and(|text| text.eq_ignore_ascii_case("true"))),
        };
        report(
            &input
                .notes
                .iter()
                .map(|note| line("note:", note))
                .collect::<String>(),
        );
        let mut tally = Tally::new(shard.ingresses());
        // A log that is still being compressed ends early. Its lines count nevertheless.
        let read = self.logs.iter().try_for_each(|path| {
            let name = path.display().to_string();
            let add = |number, text: Option<&str>| {
                tally.add((&name, number), text.map(|text| format.read(text)), &judge);
            };
            lines::for_each(path, add).with_context(|| format!("read {name}"))
        });
        let summary = tally.finish();
        print(&output.render(&summary, || summary.text())?);
        read?;
        ensure!(
            summary.unreadable <= summary.requests,
            "most lines cannot be read; pass the value of log-format-upstream with --log-format"
        );
        ensure!(
            summary.different == 0,
            "requests with another result: {}",
            summary.different
        );
        ensure!(
            summary.equal > 0,
            "the log has no request that can be compared"
        );
        Ok(())
    }
}
