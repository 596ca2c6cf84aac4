//! Crashes of the API server, the operator and shards, under traffic. When a shard crashes, its requests in flight fail, and new
//! connections fail until its endpoints are updated. These failures are counted separately.

use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use perf_cluster::containerd;
use perf_cluster::install::{NAMESPACE, RELEASE};
use perf_cluster::process::{self, StopMode};
use serde_json::Value;

use crate::cluster::{Installation, is_ready, name, wait};
use crate::cut_off::CutOff;
use crate::traffic::{self, Window};

/// Failures after a recovery that are still caused by the crash: TCP retransmits a lost packet after a second.
const RECOVERY: Duration = Duration::from_secs(2);

/// Shards continue to serve. Changes during the outage take effect afterwards.
pub(crate) fn api_server_down(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    let traffic = installation.traffic()?;
    process::stop(&installation.cluster, "kube-apiserver", StopMode::Kill)?;
    println!("fault: the API server is down for {} s", outage.as_secs());
    std::thread::sleep(outage);
    process::restart(&installation.cluster, "kube-apiserver")?;
    let took = wait("the API server", || {
        Ok(installation
            .cluster
            .kubectl(&["get", "--raw", "/readyz"])
            .is_ok())
    })?;
    println!(
        "      the API server is ready {:.1} s after its restart",
        took.as_secs_f64()
    );
    installation.check_new_route()?;
    installation.wait_operators_ready()?;
    Ok(traffic::planned(&traffic.end()?))
}

/// Another replica becomes the leader. Changes wait for it.
pub(crate) fn operator_leader_killed(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    let leader = current_leader(installation)?;
    let traffic = installation.traffic()?;
    containerd::kill(&installation.cluster, NAMESPACE, &leader, "operator")?;
    println!("fault: killed {leader}");
    wait_for_leader(installation, |_| true)?;
    installation.check_new_route()?;
    std::thread::sleep(outage);
    installation.wait_operators_ready()?;
    Ok(traffic::planned(&traffic.end()?))
}

/// The leader cannot reach the API server any more, but the other replicas can. It hands the leadership over.
pub(crate) fn operator_leader_cut_off(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    let leader = current_leader(installation)?;
    let pod = installation.object("pod", NAMESPACE, &leader)?;
    let address = pod["status"]["podIP"].as_str().unwrap_or_default();
    let traffic = installation.traffic()?;
    let cut_off = CutOff::all(&installation.cluster, address)?;
    println!("fault: {leader} cannot reach the API server");
    wait_for_leader(installation, |next| next != leader)?;
    installation.check_new_route()?;
    std::thread::sleep(outage);
    drop(cut_off);
    installation.wait_operators_ready()?;
    Ok(traffic::planned(&traffic.end()?))
}

/// Waits for the end of an election, and returns the name of the leader's pod.
fn current_leader(installation: &Installation) -> anyhow::Result<String> {
    let mut leader = None;
    wait("a leader", || {
        leader = installation.leader()?;
        Ok(leader.is_some())
    })?;
    leader.context("there is no leader")
}

/// Waits for a leader that `is_new` accepts by the name of its pod, and prints the time.
fn wait_for_leader(
    installation: &Installation,
    is_new: impl Fn(&str) -> bool,
) -> anyhow::Result<()> {
    let mut next = None;
    let took = wait("a new leader", || {
        next = installation.leader()?.filter(|next| is_new(next));
        Ok(next.is_some())
    })?;
    println!(
        "      {} is the leader after {:.1} s",
        next.unwrap_or_default(),
        took.as_secs_f64()
    );
    Ok(())
}

/// Without an operator, a restarted shard loads its routes from disk.
pub(crate) fn operators_down(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    let replicas = installation.operators()?;
    let set = format!("statefulset/{RELEASE}-operator");
    let scale = |count: usize| {
        let count = format!("--replicas={count}");
        installation
            .cluster
            .kubectl(&["scale", "-n", NAMESPACE, &set, &count])
    };
    let traffic = installation.traffic()?;
    for pod in &replicas {
        containerd::kill(&installation.cluster, NAMESPACE, &name(pod), "operator")?;
    }
    // Otherwise, kubelet would restart the containers.
    scale(0)?;
    for pod in &replicas {
        let pod = name(pod);
        let at_once = ["--force", "--grace-period=0", "--ignore-not-found"];
        let mut arguments = vec!["delete", "pod", "-n", NAMESPACE, &pod];
        arguments.extend(at_once);
        installation.cluster.kubectl(&arguments)?;
    }
    wait("the end of all operator pods", || {
        Ok(installation.operators()?.is_empty())
    })?;
    println!("fault: there is no operator for {} s", outage.as_secs());
    std::thread::sleep(outage / 2);
    let window = kill_a_shard(installation)?;
    std::thread::sleep(outage / 2);
    scale(replicas.len())?;
    // kube-scheduler exits if it missed the deletion of a pod and then sees a new pod of that name.
    wait("a node for each operator pod", || {
        perf_cluster::process::restart_ended(&installation.cluster)?;
        let pods = installation.operators()?;
        let scheduled = pods
            .iter()
            .filter(|pod| pod["spec"]["nodeName"].is_string());
        Ok(scheduled.count() == replicas.len())
    })?;
    installation.wait_operators_ready()?;
    installation.check_new_route()?;
    Ok(traffic::crash(&traffic.end()?, window))
}

/// A shard disappears without draining. New connections to it fail until its endpoints are updated.
pub(crate) fn shard_crashed(installation: &Installation, outage: Duration) -> anyhow::Result<bool> {
    let shards = installation.shards()?;
    let before = shards.last().context("the pool has no shard")?;
    let (pod, container) = (name(before), container(before)?);
    let addresses: Vec<String> = before["status"]["podIPs"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|address| address["ip"].as_str().map(str::to_owned))
        .collect();
    if !installation.endpoints_of(&addresses)? {
        bail!("{pod} serves no Gateway of the quickstart");
    }
    wait("kube-proxy to forward to it", || {
        installation.forwards_to(&addresses)
    })?;
    let traffic = installation.traffic()?;
    let from = Instant::now();
    containerd::kill(&installation.cluster, NAMESPACE, &pod, &container)?;
    installation.cluster.kubectl(&[
        "delete",
        "pod",
        "-n",
        NAMESPACE,
        &pod,
        "--force",
        "--grace-period=0",
        "--wait=false",
    ])?;
    println!("fault: killed and deleted {pod}");
    wait("an update of its endpoints", || {
        Ok(!installation.endpoints_of(&addresses)?)
    })?;
    println!(
        "      its endpoints are updated after {:.2} s",
        from.elapsed().as_secs_f64()
    );
    wait("kube-proxy to apply the update", || {
        Ok(!installation.forwards_to(&addresses)?)
    })?;
    let until = Instant::now();
    wait("the new pod to be ready", || {
        let pods = installation.shards()?;
        let new = pods.iter().find(|new| name(new) == pod);
        Ok(new.is_some_and(|new| {
            new["metadata"]["uid"] != before["metadata"]["uid"] && is_ready(new)
        }))
    })?;
    std::thread::sleep(outage);
    installation.check_new_route()?;
    let window = Window {
        from,
        until: until + RECOVERY,
    };
    Ok(traffic::crash(&traffic.end()?, window))
}

fn container(pod: &Value) -> anyhow::Result<String> {
    let container = pod["spec"]["containers"][0]["name"].as_str();
    Ok(container.context("the pod has no container")?.to_owned())
}

/// Kills a shard's container, and waits until it is ready again. The pod and its address must not change.
fn kill_a_shard(installation: &Installation) -> anyhow::Result<Window> {
    let shards = installation.shards()?;
    let before = shards.last().context("the pool has no shard")?;
    let pod = name(before);
    let container = container(before)?;
    let from = Instant::now();
    containerd::kill(&installation.cluster, NAMESPACE, &pod, &container)?;
    println!("fault: killed the container of {pod}");
    let mut after = Value::Null;
    wait("the container to be ready again", || {
        let pods = installation.shards()?;
        let Some(now) = pods.iter().find(|other| name(other) == pod) else {
            bail!("the pod {pod} was deleted; only its container should restart");
        };
        after = now.clone();
        let restarts = |pod: &Value| pod["status"]["containerStatuses"][0]["restartCount"].as_u64();
        Ok(restarts(now) > restarts(before) && is_ready(now))
    })?;
    println!(
        "      it is ready again after {:.1} s",
        from.elapsed().as_secs_f64()
    );
    for field in ["podIP", "podIPs"] {
        if before["status"][field] != after["status"][field] {
            bail!("{field} of {pod} changed to {}", after["status"][field]);
        }
    }
    Ok(Window {
        from,
        until: Instant::now() + RECOVERY,
    })
}
