//! Starts the add-ons of the cluster: DNS, volumes, load-balancer addresses.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use clap::ValueEnum;

use crate::Cluster;
use crate::address::{API_SERVER, DNS, DNS_6, LOAD_BALANCERS, LOAD_BALANCERS_6};
use crate::api::Api;
use crate::process::{self, Namespaces};
use crate::run::{run_with_input, wait};

const MANIFESTS: &[&str] = &[
    include_str!("../addons/accounts.yaml"),
    include_str!("../addons/storage.yaml"),
    include_str!("../addons/dns.yaml"),
];

/// Applies the manifests and starts the two controllers. `programs` is the folder that contains them.
pub(crate) fn start(cluster: &Cluster, programs: &Path) -> anyhow::Result<()> {
    let mut kubectl = cluster.command(cluster.bin().join("kubectl"));
    kubectl.args(["apply", "--server-side", "-f", "-"]);
    let layout = cluster.layout();
    let manifests = MANIFESTS
        .join("---\n")
        .replace(DNS, layout.ip_family.primary(DNS, DNS_6))
        .replace("replicas: 1", &format!("replicas: {}", layout.nodes));
    run_with_input(&mut kubectl, &manifests)?;
    let balancer = layout
        .load_balancer
        .to_possible_value()
        .context("name the load balancer")?;
    let server = format!("--server={API_SERVER}");
    let pki = format!("--pki={}", cluster.pki().display());
    process::start(
        cluster,
        "load-balancer",
        Namespaces::Network,
        programs.join("shardway-cluster-load-balancer"),
        &[
            server.clone(),
            pki.clone(),
            format!("--range={LOAD_BALANCERS}"),
            format!("--range={LOAD_BALANCERS_6}"),
            format!("--mode={}", balancer.get_name()),
            format!("--folder={}", cluster.state().join("haproxy").display()),
        ],
    )?;
    let root = cluster.state().join("volumes");
    process::start(
        cluster,
        "volumes",
        Namespaces::Network,
        programs.join("shardway-cluster-volumes"),
        &[server, pki, format!("--root={}", root.display())],
    )?;
    Ok(())
}

/// Waits until the cluster's DNS is ready.
pub(crate) fn wait_dns_ready(cluster: &Cluster, api: &Api) -> anyhow::Result<()> {
    let path = "/apis/apps/v1/namespaces/kube-system/deployments/coredns";
    wait("start the cluster's DNS", Duration::from_secs(90), || {
        process::must_run(cluster, "load-balancer")?;
        process::must_run(cluster, "volumes")?;
        let ready = api.get(path).unwrap_or_default()["status"]["readyReplicas"].as_u64();
        Ok(ready == Some(cluster.layout().nodes.into()))
    })
}
