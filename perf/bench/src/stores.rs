//! `stores` and `backup`: what the operator's store costs a change, and what a backup costs the operator.

use std::fs;
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use tempfile::TempDir;

use crate::manifests::{ONE_RULE, Workload, namespace, route};
use crate::series::Quantiles;
use crate::system::{Expected, Program, Settings, Size, System};
use crate::{backend, proc, verdict};

/// Each store runs this often, in turns, so that a busy moment does not decide the ratio.
const ROUNDS: usize = 3;
const ETCD_START_MAX: Duration = Duration::from_secs(30);

/// One etcd, with its data on the same disk as the Raft log.
struct Etcd {
    _program: Program,
    _folder: TempDir,
    /// The flags of an operator that uses it.
    flags: Vec<String>,
}

impl Etcd {
    fn start(program: &Path) -> anyhow::Result<Self> {
        let folder = tempfile::tempdir()?;
        fs::write(folder.path().join("key"), "k".repeat(32))?;
        let sockets = [
            TcpListener::bind("127.0.0.1:0")?,
            TcpListener::bind("127.0.0.1:0")?,
        ];
        let (clients, peers) = (sockets[0].local_addr()?, sockets[1].local_addr()?);
        drop(sockets);
        let child = Command::new(program)
            .arg(format!("--listen-client-urls=http://{clients}"))
            .arg(format!("--advertise-client-urls=http://{clients}"))
            .arg(format!("--listen-peer-urls=http://{peers}"))
            .current_dir(folder.path())
            .stderr(Stdio::null())
            .spawn()
            .with_context(|| format!("start {}", program.display()))?;
        let etcd = Self {
            _program: Program(child),
            flags: vec![
                format!("--store=etcd://{clients}/bench"),
                format!("--etcd-credentials={}", folder.path().display()),
            ],
            _folder: folder,
        };
        let began = Instant::now();
        while TcpStream::connect(clients).is_err() {
            ensure!(began.elapsed() < ETCD_START_MAX, "etcd does not listen");
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(etcd)
    }
}

/// Measures new routes with Raft and with etcd. Each store has one member.
pub(crate) fn stores(etcd: &Path, routes: usize, samples: usize) -> anyhow::Result<()> {
    let workload = Workload::of_routes(routes);
    let files = workload.files(&backend::start(2, || {})?);
    let measure = |flags: &[String]| -> anyhow::Result<Vec<Duration>> {
        let size = Size {
            operators: 1,
            shards: 2,
            cpu: None,
        };
        let settings = Settings {
            operator_flags: flags.to_vec(),
            ..Settings::default()
        };
        let system = System::start_with(&files, size, settings)?;
        system.wait_until_served(Expected::of(workload))?;
        system.wait_until_idle()?;
        let changes = (0..samples).map(|sample| add_route(&system, &format!("new{sample}")));
        changes.collect()
    };
    let (mut with_raft, mut with_etcd) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        with_raft.extend(measure(&[])?);
        with_etcd.extend(measure(&Etcd::start(etcd)?.flags)?);
    }
    let (raft, etcd) = (Quantiles::of(with_raft), Quantiles::of(with_etcd));
    println!("stores: {ROUNDS} rounds of {samples} new routes beside {routes} routes, 2 shards");
    println!("  Raft: p50 {:.2} ms, p99 {:.2} ms", raft.p50, raft.p99);
    println!("  etcd: p50 {:.2} ms, p99 {:.2} ms", etcd.p50, etcd.p99);
    verdict("p50 with etcd / with Raft", etcd.p50 / raft.p50, 2.0);
    verdict("p99 with etcd / with Raft", etcd.p99 / raft.p99, 2.0);
    Ok(())
}

/// Takes a backup from three replicas, while routes are added.
pub(crate) fn backup(workload: Workload) -> anyhow::Result<()> {
    let size = Size {
        operators: 3,
        shards: 8,
        cpu: None,
    };
    let system = System::start(&workload.files(&backend::start(2, || {})?), size)?;
    system.wait_until_served(Expected::of(workload))?;
    system.wait_until_idle()?;
    let leader = system.leader().context("no operator leads")?;
    let term = || -> anyhow::Result<u64> {
        let term = system.ask(leader, "/api/v1/info")?["raft"]["term"].as_u64();
        term.context("the operator reports no term")
    };
    let (file, term_before, began) = (system.folder().join("backup"), term()?, Instant::now());
    let mut command = Command::new(std::env::current_exe()?.with_file_name("shardway"));
    let data = system.folder().join(format!("operator-{leader}"));
    command.arg("backup").arg(&file).arg("--data").arg(data);
    let mut slowest = Duration::ZERO;
    let (status, took) = std::thread::scope(|scope| {
        let backup = scope.spawn(|| (command.status(), began.elapsed()));
        for sample in (0..).take_while(|_| !backup.is_finished()) {
            slowest = slowest.max(add_route(&system, &format!("new{sample}"))?);
        }
        backup.join().ok().context("wait for shardway backup")
    })?;
    ensure!(status?.success(), "shardway backup failed");
    // An election would follow within a second.
    system.wait_until_idle()?;
    println!(
        "backup: {} routes, 3 replicas: {:.1} MiB; the slowest change meanwhile took {} ms; peak RSS of the leader {:.0} MiB",
        workload.routes,
        fs::metadata(&file)?.len() as f64 / f64::from(1 << 20),
        slowest.as_millis(),
        proc::peak_mib(system.operators()[leader]),
    );
    verdict("seconds", took.as_secs_f64(), 10.0);
    verdict("elections", (term()? - term_before) as f64, 0.0);
    Ok(())
}

fn add_route(system: &System, name: &str) -> anyhow::Result<Duration> {
    let text = route(&namespace(0), "g0", name, ONE_RULE);
    system.change(&format!("{name}.yaml"), &text)
}
