//! `replay`: the time and the memory of `shardway migrate --replay` for a long log.

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::{Value, json};

use crate::{proc, verdict};

const HOSTS: usize = 200;
/// One line of this many has a Service that the Ingresses do not choose.
const DIFFERENT_EVERY: usize = 1000;

pub(crate) fn replay(lines: usize) -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let ingresses: String = (0..HOSTS)
        .map(|number| format!("---\n{}\n", ingress(number)))
        .collect();
    fs::write(folder.path().join("ingresses.yaml"), ingresses)?;
    let (_, short_mib) = run(folder.path(), lines / 10)?;
    let (seconds, long_mib) = run(folder.path(), lines)?;
    println!(
        "{lines} lines for {HOSTS} hosts: {seconds:.1} s and {long_mib:.0} MiB; a tenth of them: {short_mib:.0} MiB"
    );
    verdict(
        "seconds for a million lines",
        seconds * 1e6 / lines as f64,
        30.0,
    );
    verdict("growth of the memory", long_mib / short_mib, 1.2);
    Ok(())
}

/// Each host has TLS and a denylist. Each fourth one also has expressions with a rewrite.
fn ingress(number: usize) -> Value {
    let mut annotations =
        json!({"nginx.ingress.kubernetes.io/denylist-source-range": "203.0.113.0/24"});
    let mut paths = ["/", "/api"];
    if number.is_multiple_of(4) {
        annotations["nginx.ingress.kubernetes.io/rewrite-target"] = json!("/$1");
        paths = ["/(.*)", "/api/(.*)"];
    }
    let paths = [(paths[0], "web"), (paths[1], "api")].map(|(path, service)| {
        json!({"path": path, "pathType": "ImplementationSpecific", "backend": {"service": {"name": service, "port": {"number": 80}}}})
    });
    let host = format!("h{number}.test");
    json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "Ingress",
        "metadata": {"namespace": format!("n{number}"), "name": "app", "annotations": annotations},
        "spec": {"tls": [{"hosts": [host], "secretName": "tls"}], "rules": [{"host": host, "http": {"paths": paths}}]},
    })
}

/// Writes a log in the default format, in which no two lines have the same path.
fn write_log(file: &Path, lines: usize) -> anyhow::Result<()> {
    let mut log = BufWriter::new(File::create(file)?);
    for number in 0..lines {
        let (start, service) = match number % 3 {
            _ if number.is_multiple_of(DIFFERENT_EVERY) => ("/shop", "api"),
            0 => ("/shop", "web"),
            _ => ("/api", "api"),
        };
        writeln!(
            log,
            r#"10.0.{}.{} - - [05/Jan/2027:10:00:00 +0000] "GET {start}/items/{number}?page=2 HTTP/1.1" 200 1534 "https://example.com/" "Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0" 612 0.012 [n{}-{service}-80] [] 10.1.0.1:8080 1534 0.012 200 {number:032x}"#,
            number / 256 % 256,
            number % 256,
            number % HOSTS,
        )?;
    }
    Ok(log.flush()?)
}

/// Returns the seconds, and the largest resident memory in MiB.
fn run(folder: &Path, lines: usize) -> anyhow::Result<(f64, f64)> {
    write_log(&folder.join("access.log"), lines)?;
    let began = Instant::now();
    let mut child = Command::new(std::env::current_exe()?.with_file_name("shardway"))
        .args(["migrate", "ingresses.yaml", "--replay=access.log", "-ojson"])
        .current_dir(folder)
        .stdout(File::create(folder.join("summary.json"))?)
        .stderr(Stdio::null())
        .spawn()
        .context("start shardway")?;
    let mut mib = 0.0_f64;
    while child.try_wait()?.is_none() {
        mib = mib.max(proc::rss_mib(child.id()));
        std::thread::sleep(Duration::from_millis(10));
    }
    let seconds = began.elapsed().as_secs_f64();
    let summary: Value = serde_json::from_slice(&fs::read(folder.join("summary.json"))?)?;
    let different = lines.div_ceil(DIFFERENT_EVERY);
    ensure!(
        summary["different"] == different && summary["equal"] == lines - different,
        "{} lines are equal and {} different, instead of {different}",
        summary["equal"],
        summary["different"]
    );
    Ok((seconds, mib))
}
