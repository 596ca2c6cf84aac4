//! HTTP/3 with three implementations of QUIC as clients: curl, quic-go and Chromium.

mod chromium;
mod curl;
mod site;

use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, ensure};

use self::curl::Curl;
use self::site::{Certificates, Site};
use crate::proc::{Process, free_address};

/// The programs that `cargo xtask` installs.
#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// A curl that speaks HTTP/3
    #[arg(long, value_name = "FILE")]
    curl: PathBuf,
    /// The program of perf/bench/http3
    #[arg(long, value_name = "FILE")]
    quic_go: PathBuf,
    /// The browser
    #[arg(long, value_name = "FILE")]
    chromium: PathBuf,
    /// Run only the cases whose names contain TEXT
    #[arg(long, value_name = "TEXT", default_value = "")]
    only: String,
}

type Run<'a> = dyn Fn(&Site<'_>) -> anyhow::Result<()> + 'a;

struct Case<'a> {
    name: String,
    run: Box<Run<'a>>,
}

impl<'a> Case<'a> {
    fn new(client: &str, name: &str, run: impl Fn(&Site<'_>) -> anyhow::Result<()> + 'a) -> Self {
        Self {
            name: format!("{client}: {name}"),
            run: Box::new(run),
        }
    }

    /// Such a case sends SIGTERM, so it needs its own shard.
    fn stops_shard(&self) -> bool {
        self.name.contains("SIGTERM")
    }
}

/// Runs the cases. A failed case is an error.
pub(super) fn run(options: &Options) -> anyhow::Result<()> {
    let backend = free_address()?;
    let mut command = Command::new(&options.quic_go);
    command.args(["-backend", &backend.to_string(), "serve"]);
    let _backend = Process::start(command, backend).context("start the backend")?;
    let mut cases = curl::cases(&options.curl);
    cases.extend(quic_go_cases(options)?);
    cases.extend(chromium::cases(&options.chromium));
    cases.retain(|case| case.name.contains(&options.only));
    ensure!(!cases.is_empty(), "--only selects no case");
    let certificates = Certificates::generate()?;
    let start = || {
        let site = Site::start(&certificates, backend)?;
        Curl::new(&options.curl, &site)?.wait_for_alt_svc()?;
        anyhow::Ok(site)
    };
    let shared = start()?;
    let mut failed = 0;
    for case in &cases {
        let result = if case.stops_shard() {
            let own = start()?;
            (case.run)(&own).and_then(|()| own.finish_drain())
        } else {
            (case.run)(&shared)
        };
        match result {
            Ok(()) => println!("ok      {}", case.name),
            Err(error) => {
                failed += 1;
                println!("FAILED  {}: {error:#}", case.name);
            }
        }
    }
    println!("{} of {} cases passed", cases.len() - failed, cases.len());
    ensure!(failed == 0, "{failed} cases failed");
    Ok(())
}

/// The program lists its own cases.
fn quic_go_cases(options: &Options) -> anyhow::Result<Vec<Case<'_>>> {
    let names = stdout_of(Command::new(&options.quic_go).arg("list"))?;
    let cases = names.lines().map(|name| {
        let argument = name.to_owned();
        Case::new("quic-go", name, move |site| {
            let mut command = Command::new(&options.quic_go);
            command
                .args(["-gateway", &site.address.to_string()])
                .args(["-backend", &site.backend.to_string()])
                .args(["-shard", &site.shard().to_string(), "-authorities"])
                .arg(site.authorities_file())
                .arg("-certificate")
                .arg(site.certificates.client.certificate_file())
                .arg("-key")
                .arg(site.certificates.client.key_file())
                .args(["case", &argument]);
            stdout_of(&mut command).map(drop)
        })
    });
    Ok(cases.collect())
}

/// Runs a program. If it fails, the error contains what it has printed as errors.
fn stdout_of(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output();
    let output = output.with_context(|| format!("start {}", command.get_program().display()))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "{} ({})",
        errors.trim(),
        output.status
    );
    Ok(String::from_utf8(output.stdout)?)
}
