//! Faults of the operator's volumes, leaders and watches. Tenants must notice only a delay of their changes.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::Context;
use perf_cluster::containerd;
use perf_cluster::install::NAMESPACE;
use perf_load::marked;

use crate::audit;
use crate::cluster::{Installation, is_ready, name, wait};
use crate::cut_off::CutOff;
use crate::tenant::Tenant;
use crate::volume::{self, VolumeFault};

const GATEWAYS: usize = 200;
const LEADER_CHANGES: u64 = 20;
/// With so many, a new leader waits for a bookmark instead of listing them.
const ROUTES: usize = 1000;

/// A pod of the operator.
pub(crate) struct Replica {
    pod: String,
    pub(crate) admin: SocketAddr,
}

/// Waits for a leader. Returns it and its followers.
pub(crate) fn replicas(installation: &Installation) -> anyhow::Result<(Replica, Vec<Replica>)> {
    let pods = installation.operators()?;
    let replicas = pods.iter().filter_map(|pod| {
        Some(Replica {
            pod: name(pod),
            admin: SocketAddr::new(pod["status"]["podIP"].as_str()?.parse().ok()?, 7002),
        })
    });
    let (mut replicas, mut leader): (Vec<_>, _) = (replicas.collect(), None);
    wait("a leader", || {
        leader = replicas
            .extract_if(.., |replica| {
                marked::metric(replica.admin, "shardway_leader") == Some(1.0)
            })
            .next();
        Ok(leader.is_some())
    })?;
    Ok((leader.context("there is no leader")?, replicas))
}

/// All followers are affected, because any of them can win the election.
pub(crate) fn follower_watches_dead(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    audit::run(installation, |tenant| {
        let (leader, followers) = replicas(installation)?;
        let cut_off = followers.iter().map(|follower| {
            CutOff::established(&installation.cluster, &follower.admin.ip().to_string())
        });
        let _cut_off = cut_off.collect::<anyhow::Result<Vec<_>>>()?;
        tenant.add_gateway("new")?;
        tenant.wait_for_gateway("new")?;
        let took = replace(installation, tenant, &leader, false, 0)?;
        println!(
            "      a change is served {took:.2?} after the deletion of {}",
            leader.pod
        );
        std::thread::sleep(outage);
        Ok(())
    })
}

pub(crate) fn leader_volume_frozen(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    volume::mount_all(installation)?;
    audit::run(installation, |tenant| {
        let (leader, _) = replicas(installation)?;
        let _frozen = VolumeFault::freeze(installation, &leader.pod)?;
        let began = Instant::now();
        println!(
            "      froze the volume of {}; a change is served after {:.2?}",
            leader.pod,
            change(tenant, 0)?
        );
        let is_unhealthy = || {
            marked::get(leader.admin, "/healthz")
                .is_ok_and(|response| response.contains("has hung"))
        };
        let mut unhealthy_after = None;
        while began.elapsed() < outage {
            tenant.add_gateway(&format!("after-{}s", began.elapsed().as_secs()))?;
            if is_unhealthy() {
                unhealthy_after.get_or_insert(began.elapsed());
            }
            std::thread::sleep(Duration::from_secs(2));
        }
        tenant.add_gateway("last")?;
        tenant.wait_for_gateway("last")?;
        if unhealthy_after.is_none() && outage >= Duration::from_secs(40) {
            wait("its /healthz to fail", || Ok(is_unhealthy()))?;
            unhealthy_after = Some(began.elapsed());
        }
        if let Some(time) = unhealthy_after {
            println!("      its /healthz fails after {time:.0?}");
        }
        Ok(())
    })
}

pub(crate) fn follower_volume_full(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    volume_full(installation, outage, |(_, followers)| {
        followers
            .into_iter()
            .find(|follower| streams(follower) > 0.0)
    })
}

pub(crate) fn leader_volume_full(
    installation: &Installation,
    outage: Duration,
) -> anyhow::Result<bool> {
    volume_full(installation, outage, |(leader, _)| Some(leader))
}

fn volume_full(
    installation: &Installation,
    outage: Duration,
    select: fn((Replica, Vec<Replica>)) -> Option<Replica>,
) -> anyhow::Result<bool> {
    volume::mount_all(installation)?;
    audit::run(installation, |tenant| {
        // All shards may follow the leader.
        for attempt in 0..5 {
            if select(replicas(installation)?).is_none() {
                replace(
                    installation,
                    tenant,
                    &replicas(installation)?.0,
                    false,
                    attempt,
                )?;
            }
        }
        let replica = select(replicas(installation)?).context("no shard follows a follower")?;
        let _full = VolumeFault::fill(installation, &replica.pod)?;
        println!(
            "      filled the volume of {}, which has the streams of {} shards",
            replica.pod,
            streams(&replica)
        );
        let mut slowest = Duration::ZERO;
        for (version, route) in (5..).zip(marked::large_routes(&tenant.namespace, "web")) {
            tenant.put("httproutes", &route)?;
            slowest = slowest.max(change(tenant, version)?);
        }
        wait("the replica to be not ready", || {
            Ok(!is_ready(&installation.object(
                "pod",
                NAMESPACE,
                &replica.pod,
            )?))
        })?;
        std::thread::sleep(outage);
        println!(
            "      it is not ready and has {} streams; the slowest change took {slowest:.2?}",
            streams(&replica)
        );
        Ok(())
    })
}

fn streams(replica: &Replica) -> f64 {
    marked::metric(replica.admin, "shardway_distribute_streams").unwrap_or_default()
}

/// The leader is deleted and killed in turn. The second half has many routes.
pub(crate) fn leader_changes(installation: &Installation, pause: Duration) -> anyhow::Result<bool> {
    audit::run(installation, |tenant| {
        let names = || (0..GATEWAYS).map(|number| format!("g{number}"));
        names().try_for_each(|name| tenant.add_gateway(&name))?;
        names().try_for_each(|name| tenant.wait_for_gateway(&name).map(drop))?;
        let mut times = std::collections::BTreeMap::<_, Vec<Duration>>::new();
        let mut routes = 0;
        for round in 0..LEADER_CHANGES {
            if round == LEADER_CHANGES / 2 {
                routes = ROUTES;
                (0..routes).try_for_each(|number| tenant.put_route(&format!("r{number}"), 0))?;
            }
            std::thread::sleep(pause);
            let is_crash = round % 2 == 1;
            let took = replace(
                installation,
                tenant,
                &replicas(installation)?.0,
                is_crash,
                round,
            )?;
            times
                .entry((routes, if is_crash { "killed" } else { "deleted" }))
                .or_default()
                .push(took);
        }
        for ((routes, how), times) in times {
            println!(
                "      {routes} more routes, leader {how}: a change is served after {times:.2?}"
            );
        }
        Ok(())
    })
}

/// The slowest case for a new leader: no event proves that its view of many routes is current.
pub(crate) fn idle_leader_killed(
    installation: &Installation,
    pause: Duration,
) -> anyhow::Result<bool> {
    installation.cluster.inside(|| {
        let tenant = &Tenant::create(installation)?;
        (0..ROUTES).try_for_each(|number| tenant.put_route(&format!("r{number}"), 0))?;
        let times = (0..6).map(|round| {
            std::thread::sleep(pause);
            replace(
                installation,
                tenant,
                &replicas(installation)?.0,
                true,
                round,
            )
        });
        println!(
            "      a change is served after {:.2?}",
            times.collect::<anyhow::Result<Vec<_>>>()?
        );
        Ok(true)
    })
}

/// Ends a leader, and waits for its new pod. Returns the time from its end until all shards serve a later change.
fn replace(
    installation: &Installation,
    tenant: &Tenant,
    leader: &Replica,
    is_crash: bool,
    version: u64,
) -> anyhow::Result<Duration> {
    let path = format!("/api/v1/namespaces/{NAMESPACE}/pods/{}", leader.pod);
    if is_crash {
        containerd::kill(&installation.cluster, NAMESPACE, &leader.pod, "operator")?;
    }
    // Also after a crash, because kubelet restarts a container later each time.
    tenant.api.delete(&path)?;
    wait("the end of the leader", || {
        Ok(marked::metric(leader.admin, "shardway_leader") != Some(1.0))
    })?;
    let took = change(tenant, version)?;
    wait("its new pod", || {
        Ok(tenant.api.get(&path).is_ok_and(|pod| is_ready(&pod)))
    })?;
    Ok(took)
}

fn change(tenant: &Tenant, version: u64) -> anyhow::Result<Duration> {
    let began = Instant::now();
    tenant.put_route("probe", version)?;
    tenant.wait_for_route("probe", version)?;
    Ok(began.elapsed())
}
