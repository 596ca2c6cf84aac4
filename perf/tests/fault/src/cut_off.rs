//! Drops the packets of a pod to the API server, without a reset.

use anyhow::{Context, ensure};
use perf_cluster::Cluster;
use perf_cluster::address::API_SERVER;

/// The packets pass again when this is dropped.
pub(crate) struct CutOff<'a> {
    cluster: &'a Cluster,
    rules: Vec<String>,
}

impl<'a> CutOff<'a> {
    /// Open and new connections of the pod with this address.
    pub(crate) fn all(cluster: &'a Cluster, pod: &str) -> anyhow::Result<Self> {
        Self::start(cluster, pod, &["1:65535"])
    }

    /// Only its open connections, as when a NAT gateway loses its state.
    pub(crate) fn established(cluster: &'a Cluster, pod: &str) -> anyhow::Result<Self> {
        let sockets = run(
            cluster,
            "ss",
            &format!(
                "-Htn state established sport = :{} dst {pod}",
                API_SERVER.port()
            ),
        )?;
        let ports: Vec<&str> = sockets
            .lines()
            .filter_map(|line| line.trim().rsplit(':').next())
            .collect();
        ensure!(
            !ports.is_empty(),
            "{pod} has no connection to the API server"
        );
        Self::start(cluster, pod, &ports)
    }

    fn start(cluster: &'a Cluster, pod: &str, ports: &[&str]) -> anyhow::Result<Self> {
        let (mut cut_off, server) = (
            Self {
                cluster,
                rules: Vec::new(),
            },
            API_SERVER.port(),
        );
        for port in ports {
            for rule in [
                format!("INPUT -s {pod} -p tcp --sport {port} --dport {server} -j DROP"),
                format!("OUTPUT -d {pod} -p tcp --sport {server} --dport {port} -j DROP"),
            ] {
                run(cluster, "iptables", &format!("--insert {rule}"))?;
                cut_off.rules.push(rule);
            }
        }
        Ok(cut_off)
    }
}

impl Drop for CutOff<'_> {
    fn drop(&mut self) {
        for rule in &self.rules {
            if let Err(error) = run(self.cluster, "iptables", &format!("--delete {rule}")) {
                eprintln!("fault: {error:#}");
            }
        }
    }
}

fn run(cluster: &Cluster, program: &str, arguments: &str) -> anyhow::Result<String> {
    let output = cluster
        .command(program)
        .args(arguments.split(' '))
        .output()
        .with_context(|| format!("start {program}"))?;
    ensure!(
        output.status.success(),
        "{program} {arguments}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}
