//! What must hold during every fault:
//! - A connection to a shard and port in a slice of a Gateway is answered by that Gateway's table, or refused.
//! - No shard goes back to an older version of a route, or stops serving it while it exists.
//! - A Gateway keeps its Service and the address in its status.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, mpsc};
use std::thread::JoinHandle;
use std::time::Duration;

use parking_lot::Mutex;
use perf_load::marked;

use perf_e2e::store::{Store, meta};

/// The thread that checks them. It ends when the sender is dropped.
pub(crate) struct Invariants(Option<(mpsc::SyncSender<()>, JoinHandle<BTreeSet<String>>)>);

#[derive(Default)]
struct Checker {
    versions: BTreeMap<(String, SocketAddr), Option<u64>>,
    violations: BTreeSet<String>,
}

impl Invariants {
    pub(crate) fn start(store: Arc<Mutex<Store>>) -> Self {
        let (stop, stopped) = mpsc::sync_channel(0);
        let thread = std::thread::spawn(move || {
            let mut checker = Checker::default();
            while stopped.recv_timeout(Duration::from_millis(20))
                != Err(mpsc::RecvTimeoutError::Disconnected)
            {
                checker.check_traffic(&store);
            }
            checker.check_history(&store.lock());
            checker.violations
        });
        Self(Some((stop, thread)))
    }

    /// Waits for a complete check of the traffic.
    pub(crate) fn wait_for_check(&self) {
        // The thread receives only between two checks.
        for _ in 0..2 {
            self.0.as_ref().unwrap().0.send(()).unwrap();
        }
    }

    /// Returns the violations.
    pub(crate) fn finish(&mut self) -> BTreeSet<String> {
        let Some((stop, thread)) = self.0.take() else {
            return BTreeSet::new();
        };
        drop(stop);
        thread.join().unwrap()
    }
}

impl Checker {
    fn check_traffic(&mut self, store: &Mutex<Store>) {
        let slices = store.lock().list("endpointslices");
        for slice in &slices {
            let tenant = meta(slice, "namespace");
            for address in marked::endpoints(slice, "serving") {
                let (gateway, version) = marked::served(address, "app").ok().flatten().unzip();
                if let Some(other) = gateway.filter(|gateway| gateway != tenant) {
                    self.violations
                        .insert(format!("{other} answers clients of {tenant} at {address}"));
                    continue;
                }
                let before = self
                    .versions
                    .insert((tenant.to_owned(), address), version)
                    .flatten();
                if version < before && !store.lock().get("gateways", tenant, tenant).is_null() {
                    self.violations
                        .insert(format!("{tenant} went back from {before:?} to {version:?}"));
                }
            }
        }
    }

    fn check_history(&mut self, store: &Store) {
        let mut has_address = BTreeMap::new();
        for event in &store.log {
            let tenant = meta(&event.object, "namespace");
            match (event.plural.as_str(), event.type_) {
                ("gateways", "DELETED") => {
                    has_address.remove(tenant);
                }
                ("gateways", _) => {
                    let has = !event.object["status"]["addresses"][0].is_null();
                    if has_address.insert(tenant, has) > Some(has) {
                        self.violations.insert(format!("{tenant} lost its address"));
                    }
                }
                ("services" | "endpointslices", "DELETED") if has_address.contains_key(tenant) => {
                    self.violations
                        .insert(format!("the {} of {tenant} were deleted", event.plural));
                }
                _ => {}
            }
        }
    }
}
