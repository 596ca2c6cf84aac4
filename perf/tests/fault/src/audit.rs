//! Checks what tenants see during a fault of the control plane: no request fails, no route goes back, and each Gateway keeps its
//! Service and its address.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::thread::JoinHandle;
use std::time::Duration;

use anyhow::{anyhow, ensure};
use perf_cluster::api::Api;
use serde_json::Value;

use crate::cluster::Installation;
use crate::tenant::{Tenant, served_version};
use crate::traffic;

#[derive(Default)]
struct Counts {
    gateway_events: AtomicU64,
    lost_addresses: AtomicU64,
    deleted_services: AtomicU64,
    rollbacks: AtomicU64,
}

/// Runs `fault` in the cluster's network, under traffic and ten changes per second. Returns whether the promises held.
pub(crate) fn run(
    installation: &Installation,
    fault: impl FnOnce(&Tenant) -> anyhow::Result<()> + Send,
) -> anyhow::Result<bool> {
    installation.cluster.inside(|| {
        let tenant = Tenant::create(installation)?;
        let counts = Arc::<Counts>::default();
        let watches = start_watches(&tenant.api, &counts)?;
        let traffic = installation.traffic()?;
        let is_done = AtomicBool::new(false);
        let (result, changes) = std::thread::scope(|scope| {
            let churn = scope.spawn(|| churn(&tenant, &counts, &is_done));
            let result = fault(&tenant).and_then(|()| installation.wait_operators_ready());
            is_done.store(true, Relaxed);
            (result, churn.join())
        });
        let no_request_failed = traffic::planned(&traffic.end()?);
        let violations = [&counts.rollbacks, &counts.deleted_services, &counts.lost_addresses].map(|count| count.load(Relaxed));
        let ([rollbacks, deleted, lost], events) = (violations, counts.gateway_events.load(Relaxed));
        println!("      a route went back {rollbacks} times; {deleted} Services deleted; {lost} of {events} events of Gateways lost the address");
        result?;
        tenant.wait_for_route("churn", changes.map_err(|_| anyhow!("the thread that changes routes panicked"))??)?;
        ensure!(!watches.iter().any(JoinHandle::is_finished), "a watch has ended, so events may be missing");
        Ok(no_request_failed && violations == [0; 3])
    })
}

/// Changes a route, and asks each shard for its version in between. Returns the last version.
fn churn(tenant: &Tenant, counts: &Counts, is_done: &AtomicBool) -> anyhow::Result<u64> {
    let mut served = BTreeMap::new();
    let mut version = 0;
    while !is_done.load(Relaxed) {
        version += 1;
        tenant.put_route("churn", version)?;
        for shard in tenant.shards.iter().cycle().take(10) {
            let now = served_version(*shard, "churn")?;
            counts
                .rollbacks
                .fetch_add((served.insert(shard, now).flatten() > now).into(), Relaxed);
            std::thread::sleep(Duration::from_millis(10));
        }
    }
    Ok(version)
}

fn start_watches(api: &Api, counts: &Arc<Counts>) -> anyhow::Result<[JoinHandle<()>; 2]> {
    let (of_gateways, of_services) = (Arc::clone(counts), Arc::clone(counts));
    let mut addresses = BTreeMap::<String, Value>::new();
    let gateways = watch(
        api,
        "/apis/gateway.networking.k8s.io/v1/gateways",
        move |_, gateway| {
            let address = &gateway["status"]["addresses"][0];
            let before = addresses
                .insert(gateway["metadata"]["uid"].to_string(), address.clone())
                .unwrap_or_default();
            of_gateways.gateway_events.fetch_add(1, Relaxed);
            of_gateways
                .lost_addresses
                .fetch_add((!before.is_null() && before != *address).into(), Relaxed);
        },
    )?;
    let services = watch(api, "/api/v1/services", move |event, _| {
        of_services
            .deleted_services
            .fetch_add((event == "DELETED").into(), Relaxed);
    })?;
    Ok([gateways, services])
}

/// Calls `on_event` for each existing object and each change, until the process ends.
fn watch(
    api: &Api,
    path: &'static str,
    mut on_event: impl FnMut(&str, &Value) + Send + 'static,
) -> anyhow::Result<JoinHandle<()>> {
    let version_of = |object: &Value| {
        object["metadata"]["resourceVersion"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    };
    let list = api.get(path)?;
    list["items"]
        .as_array()
        .into_iter()
        .flatten()
        .for_each(|object| on_event("ADDED", object));
    let (api, mut version) = (api.clone(), version_of(&list));
    Ok(std::thread::spawn(move || {
        loop {
            let ended = api.watch(path, &version.clone(), |event, object| {
                version = version_of(object);
                on_event(event, object);
                Ok(())
            });
            if let Err(error) = ended {
                return eprintln!("fault: {error:#}");
            }
        }
    }))
}
