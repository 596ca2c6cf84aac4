//! Serves the addresses of Services with HAProxy, and follows changes as slowly as a cloud does.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::time::{Duration, Instant};

use super::haproxy::Haproxy;
pub use super::haproxy::healthy_targets;
use super::targets::{Listener, list, listeners};
use crate::api::Api;
use crate::layout::Balancer;

/// Interval at which the objects are listed.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

struct Proxy {
    haproxy: Haproxy,
    registered: BTreeSet<SocketAddr>,
    /// The targets that must be added or removed, and since when.
    differing: BTreeMap<SocketAddr, Instant>,
}

/// Runs until the process is killed. `folder` gets the configuration files.
pub fn run(api: &Api, mode: Balancer, folder: &Path, log: impl Fn(&str)) {
    // Both the interval of the checks, and the time until a change of the targets takes effect.
    let delay = match mode {
        Balancer::Instant => return,
        Balancer::Haproxy => Duration::from_secs(1),
        Balancer::Aws => Duration::from_secs(10),
    };
    let mut proxies = BTreeMap::new();
    loop {
        if let Err(error) = update(api, &mut proxies, delay, folder, &log) {
            log(&format!("{error:#}; retrying"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn update(
    api: &Api,
    proxies: &mut BTreeMap<Listener, Proxy>,
    delay: Duration,
    folder: &Path,
    log: &impl Fn(&str),
) -> anyhow::Result<()> {
    let (services, nodes) = (api.get("/api/v1/services")?, api.get("/api/v1/nodes")?);
    let slices = api.get("/apis/discovery.k8s.io/v1/endpointslices")?;
    let wanted = list(&services["items"]).flat_map(|service| listeners(service, &nodes, &slices));
    let wanted = BTreeMap::from_iter(wanted);
    proxies.retain(|listener, _| wanted.contains_key(listener));
    for (listener, targets) in wanted {
        let proxy = match proxies.entry(listener) {
            Entry::Occupied(running) => running.into_mut(),
            Entry::Vacant(place) => place.insert(Proxy {
                haproxy: Haproxy::start(listener, delay, folder)?,
                registered: BTreeSet::new(),
                differing: BTreeMap::new(),
            }),
        };
        let since = |target| {
            proxy
                .differing
                .get(target)
                .copied()
                .unwrap_or_else(Instant::now)
        };
        let differing = targets.symmetric_difference(&proxy.registered);
        proxy.differing = differing.map(|target| (*target, since(target))).collect();
        for (target, _) in proxy
            .differing
            .iter()
            .filter(|(_, since)| since.elapsed() >= delay)
        {
            if targets.contains(target) {
                proxy.haproxy.register(*target)?;
                proxy.registered.insert(*target);
                log(&format!("{}: registered {target}", listener.address));
            } else {
                proxy.haproxy.deregister(*target)?;
                proxy.registered.remove(target);
                log(&format!("{}: deregistered {target}", listener.address));
            }
        }
    }
    Ok(())
}
