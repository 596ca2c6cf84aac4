//! `ingress`: Ingresses beside the objects that `shardway migrate` prints for them.

use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use anyhow::ensure;

use crate::certificate::Certificate;
use crate::http::Client;
use crate::instructions::callgrind::{Shard, count, wait_until_idle};
use crate::manifests::{annotated, at_least_one, namespace, service};
use crate::series::Quantiles;
use crate::system::{Settings, Size, System};
use crate::{backend, proc, verdict};

const SHARED_ADDRESS: &str = include_str!("../../../api/examples/tenants/without-kubernetes.yaml");
const INGRESSES_PER_NAMESPACE: usize = 10;

/// Flags of `ingress`.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Options {
    /// Ingresses, each with its own host, TLS, three paths and two annotations
    #[arg(long, default_value_t = 10_000, value_parser = at_least_one)]
    ingresses: usize,
    /// Changes of each kind that are measured
    #[arg(long, default_value_t = 200, value_parser = at_least_one)]
    samples: usize,
}

pub(crate) fn ingress(options: Options) -> anyhow::Result<()> {
    changes(&cold_start(options.ingresses)?, options.samples)?;
    instructions()
}

/// An Ingress for `NAME.test`. With TLS, port 80 answers 308.
fn manifest(namespace: &str, name: &str, has_tls: bool) -> String {
    let paths = ["/", "/api", "/edited"].map(|path| format!("{{path: {path}, pathType: Prefix, backend: {{service: {{name: b, port: {{number: 80}}}}}}}}"));
    let tls = if has_tls { "{secretName: tls}" } else { "" };
    annotated(
        "networking.k8s.io/v1",
        "Ingress",
        namespace,
        name,
        "annotations: {nginx.ingress.kubernetes.io/proxy-body-size: 8m, nginx.ingress.kubernetes.io/proxy-read-timeout: '300'}",
        &format!(
            "{{ingressClassName: nginx, tls: [{tls}], rules: [{{host: {name}.test, http: {{paths: [{}]}}}}]}}",
            paths.join(", ")
        ),
    )
}

fn migrated(ingress: &str) -> anyhow::Result<String> {
    let file = tempfile::NamedTempFile::with_suffix(".yaml")?;
    std::fs::write(&file, ingress)?;
    let output = Command::new(std::env::current_exe()?.with_file_name("shardway"))
        .arg("migrate")
        .arg(file.path())
        .output()?;
    ensure!(
        output.status.success(),
        "migrate: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}

fn start(texts: Vec<String>, shards: usize) -> anyhow::Result<System> {
    let texts = texts.into_iter().chain([SHARED_ADDRESS.to_owned()]);
    let files = Vec::from_iter(
        texts
            .enumerate()
            .map(|(number, text)| (format!("{number}.yaml"), text)),
    );
    let settings = Settings {
        operator_flags: vec!["--ingress-adopt=nginx".into()],
        ..Settings::default()
    };
    System::start_with(
        &files,
        Size {
            operators: 1,
            shards,
            cpu: None,
        },
        settings,
    )
}

/// Waits until each shard has answered each of the hosts with `status`.
fn wait_for_hosts(system: &System, names: &[impl AsRef<str>], status: u16) -> anyhow::Result<()> {
    let shards =
        system.wait_for("the shared address", || {
            Ok(Some(system.shards_of("shared")?)
                .filter(|all| all.len() == system.shards_per_gateway()))
        })?;
    for address in shards {
        let mut missing = names.iter().peekable();
        system.wait_for("all hosts", || {
            let mut client = Client::open(address)?;
            while let Some(name) = missing.peek() {
                let found = client.status(&format!("{}.test", name.as_ref()))?;
                ensure!(found == status, "{} answers {found}", name.as_ref());
                missing.next();
            }
            Ok(Some(()))
        })?;
    }
    Ok(())
}

fn cold_start(ingresses: usize) -> anyhow::Result<System> {
    let endpoint = backend::start(2, || {})?;
    let certificate = Certificate::generate("*.test")?;
    let names = Vec::from_iter((0..ingresses).map(|number| format!("i{number}")));
    let mut texts = Vec::new();
    for (number, names) in names.chunks(INGRESSES_PER_NAMESPACE).enumerate() {
        let namespace = namespace(number);
        let mut text =
            service(&namespace, "b", &endpoint) + &certificate.secret(&namespace, "tls")?;
        text.extend(names.iter().map(|name| manifest(&namespace, name, true)));
        texts.push(text);
    }
    let began = Instant::now();
    let system = start(texts, 2)?;
    wait_for_hosts(&system, &names, 308)?;
    verdict(
        &format!("seconds until two shards have answered for {ingresses} Ingresses"),
        began.elapsed().as_secs_f64(),
        30.0,
    );
    system.wait_until_idle()?;
    println!(
        "memory: {:.0} MiB in the operator, {:.0} MiB in a shard",
        proc::rss_mib(system.operators()[0]),
        proc::rss_mib(system.shards()[0])
    );
    Ok(system)
}

/// Changes one path of an Ingress and of an HTTPRoute in turns. Each is alone in its file.
fn changes(system: &System, samples: usize) -> anyhow::Result<()> {
    let [ingress, other] = ["ingress", "route"].map(|name| manifest(&namespace(0), name, false));
    let objects = migrated(&other)?;
    let (routes, others): (Vec<_>, Vec<_>) = objects
        .split("---\n")
        .partition(|text| text.contains("\nkind: HTTPRoute"));
    system.write("others.yaml", &others.join("---\n"))?;
    let files = [
        ("ingress.yaml", ingress),
        ("route.yaml", routes.join("---\n")),
    ];
    for (name, text) in &files {
        system.write(name, text)?;
    }
    wait_for_hosts(system, &["ingress", "route"], 200)?;
    system.wait_until_idle()?;
    let mut times = [Vec::new(), Vec::new()];
    for sample in 0..samples {
        for ((name, text), times) in files.iter().zip(&mut times) {
            times
                .push(system.change(name, &text.replace("/edited", &format!("/edited-{sample}")))?);
        }
    }
    let [ingress, route] = times.map(Quantiles::of);
    for (kind, Quantiles { p50, p99 }) in [("Ingress", ingress), ("HTTPRoute", route)] {
        println!("a changed {kind} is live after {p50:.2} ms (p50) and {p99:.2} ms (p99)");
    }
    println!("ratio of the medians: {:.2}", ingress.p50 / route.p50);
    Ok(())
}

fn instructions() -> anyhow::Result<()> {
    let pid = Arc::new(AtomicU32::new(0));
    let counted = Arc::clone(&pid);
    let endpoint = backend::start(1024, move || {
        wait_until_idle(counted.load(Ordering::Relaxed));
    })?;
    let texts = vec![
        service("apps", "b", &endpoint),
        manifest("apps", "old", false),
        migrated(&manifest("apps", "new", false))?,
    ];
    let mut system = start(texts, 1)?;
    wait_for_hosts(&system, &["old", "new"], 200)?;
    let address = system.shards_of("shared")?[0];
    system.stop_all()?;
    let (program, profiles) = (
        std::env::current_exe()?.with_file_name("shard-proxy"),
        tempfile::tempdir()?,
    );
    let mut shard = Shard::start(&program, &system.data(), address, profiles.path())?;
    pid.store(shard.pid(), Ordering::Relaxed);
    wait_until_idle(shard.pid());
    let mut measure = |name: &str| {
        let request = format!("GET /api/orders HTTP/1.1\r\nhost: {name}.test\r\n\r\n");
        count(&mut shard, Client::open(address)?, request.as_bytes(), name)
    };
    let (ingress, route) = (measure("old")?, measure("new")?);
    println!(
        "instructions for a request: {ingress:.0} with an Ingress, {route:.0} with its route and policies"
    );
    verdict("ratio of the instructions", ingress / route, 1.05);
    Ok(())
}
