//! The same external processors behind Shardway and Envoy: equal results (`suites processors`), and the CPU of a request (`bench processors`).

mod cases;
mod proxies;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

use self::cases::{CASES, Case, Expected};
use self::proxies::{Proxies, Setup};
use crate::compare::Schedule;
use crate::load::wrk;
use crate::peers::{self, Peer};
use crate::verdict;

/// The highest ratio of Shardway's CPU to that of Envoy.
const CPU_RATIO_MAX: f64 = 0.5;

/// The programs that `cargo xtask` installs.
#[derive(Debug, clap::Args)]
pub(crate) struct Programs {
    /// Envoy's program
    #[arg(long, value_name = "FILE")]
    envoy: PathBuf,
    /// Folder with the programs processor and shardway-waf
    #[arg(long, value_name = "FOLDER")]
    processors: PathBuf,
}

/// What `bench processors` runs.
#[derive(Debug, clap::Args)]
pub(crate) struct CpuOptions {
    #[command(flatten)]
    programs: Programs,
    #[command(flatten)]
    schedule: Schedule,
}

/// The response that curl has got.
#[derive(Debug, PartialEq, Eq)]
struct Response {
    status: u16,
    /// The type, and the headers of the test.
    headers: Vec<(String, String)>,
    body: String,
}

/// Sends each case to both proxies, in HTTP/1.1 and HTTP/2. Fails if a result differs.
pub(crate) fn suite(programs: &Programs) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    // With HTTP/2, Envoy buffers 16 MiB.
    for (name, bytes) in [("large", 600 << 10), ("too-large", 20 << 20)] {
        let content = Vec::from_iter((0..bytes).map(|at| (at % 251) as u8));
        fs::write(folder.path().join(name), content)?;
    }
    fs::write(
        folder.path().join("arguments"),
        "a=1&".repeat(1000) + "text=<script>alert(1)</script>",
    )?;
    let proxies = Proxies::start(programs, folder.path(), true)?;
    let (mut count, mut failed) = (0, 0);
    for case in CASES {
        for version in ["--http1.1", "--http2-prior-knowledge"] {
            let [ours, envoy] = proxies.of(case.setup)?;
            let ours = curl(folder.path(), &ours, case, version)?;
            let envoy = curl(folder.path(), &envoy, case, version)?;
            let is_right = match case.expected {
                Expected::Equal(status, text) => {
                    ours == envoy && ours.status == status && format!("{ours:?}").contains(text)
                }
                Expected::Statuses(own, other) => (ours.status, envoy.status) == (own, other),
            };
            count += 1;
            if !is_right {
                failed += 1;
                println!(
                    "FAILED: {} ({version}), expected {:?}",
                    case.name, case.expected
                );
                println!("  Shardway: {ours:?}\n  Envoy:    {envoy:?}");
            }
        }
    }
    println!("{count} requests to Shardway and Envoy, {failed} failures");
    ensure!(failed == 0, "{failed} of {count} requests have failed");
    Ok(())
}

fn curl(folder: &Path, proxy: &Peer, case: &Case, version: &str) -> anyhow::Result<Response> {
    let mut curl = Command::new("curl");
    curl.current_dir(folder)
        .args([
            "--silent",
            "--globoff",
            "--noproxy",
            "*",
            "--max-time",
            "30",
            version,
        ])
        .args([
            "--write-out",
            "%{stderr}%{http_code}",
            "--dump-header",
            "head",
        ])
        .args(["--connect-to", &format!("::{}", proxy.address)])
        .args(case.action.map(|action| format!("-HX-Do: {action}")))
        .args(case.flags)
        .arg(format!("http://shop.test{}", case.target));
    let output = curl.output().context("run curl")?;
    let head = fs::read_to_string(folder.join("head"))?;
    let lines = head.lines().filter_map(|line| line.split_once(": "));
    let lines = lines.map(|(name, value)| (name.to_ascii_lowercase(), value.to_owned()));
    let mut headers = Vec::from_iter(
        lines.filter(|(name, _)| name.starts_with("x-test-") || name == "content-type"),
    );
    // The lines of one name keep their order.
    headers.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(Response {
        status: String::from_utf8(output.stderr)?.parse()?,
        headers,
        body: String::from_utf8_lossy(&output.stdout).into_owned(),
    })
}

/// Prints the CPU of both proxies for a whole request. The processor, the backend and the client share the other CPU.
pub(crate) fn cpu(options: &CpuOptions) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let _backend = peers::backend(folder.path())?;
    let proxies = Proxies::start(&options.programs, folder.path(), false)?;
    let post = "wrk.method = 'POST'\nwrk.body = string.rep('x', 1024)";
    let mut ratios = Vec::new();
    println!("| us of CPU for a request | Shardway | Envoy | ratio |\n|---|---|---|---|");
    for (name, setup, script) in [
        ("without a processor", Setup::None, None),
        ("request headers", Setup::Head, None),
        (
            "request headers, 1 KiB of body, response headers",
            Setup::All,
            Some(post),
        ),
    ] {
        let medians = options
            .schedule
            .medians(&proxies.of(setup)?, |proxy, seconds| {
                wrk(&format!("http://{}/", proxy.address), 64, script, seconds)
            })?;
        let ratio = medians[0] / medians[1];
        println!(
            "| {name} | {:.1} | {:.1} | {ratio:.2} |",
            medians[0], medians[1]
        );
        ratios.extend((setup != Setup::None).then_some((name, ratio)));
    }
    println!();
    for (name, ratio) in ratios {
        verdict(
            &format!("{name}: CPU / that of Envoy"),
            ratio,
            CPU_RATIO_MAX,
        );
    }
    Ok(())
}
