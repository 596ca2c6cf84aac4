//! The watches of the controller.

use api::PoolKey;
use k8s_openapi::api::core::v1::{Pod, Service};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::api::ListParams;
use kube::runtime::watcher::Event;
use operator_kubernetes::{ApiServer, CaughtUp};
use tokio::sync::mpsc;

use super::EVENTS_MAX;
use crate::labels::{POOL, selector};
use crate::tasks::Tasks;
use crate::watch::Watches;

/// An event of a watch. Services and EndpointSlices have one watch for each namespace; the number is its index.
pub(super) enum WatchEvent {
    Service(usize, Box<Event<Service>>),
    Slice(usize, Box<Event<EndpointSlice>>),
    Pod(Box<Event<Pod>>),
    CaughtUp(CaughtUp),
}

/// Watches Services and EndpointSlices in each of `namespaces` (`None`: in all), and the pods of the shards.
pub(super) fn start(
    api_server: &ApiServer,
    pool: &PoolKey,
    namespaces: &[Option<String>],
    tasks: &mut Tasks,
) -> mpsc::Receiver<WatchEvent> {
    let (events, receiver) = mpsc::channel(EVENTS_MAX);
    let mut watches = Watches {
        api_server,
        owner: "Gateways",
        events,
        caught_up: WatchEvent::CaughtUp,
        tasks,
    };
    let ours = ListParams::default().labels(&selector(pool));
    // If a Service gets a selector, Kubernetes copies its labels to further slices, and would restore each that the operator deletes.
    let (label, value) = crate::slices::MANAGED_BY;
    let our_slices = ListParams::default().labels(&format!("{},{label}={value}", selector(pool)));
    for (number, namespace) in namespaces.iter().enumerate() {
        watches.start(namespace.as_deref(), &ours, move |event| {
            WatchEvent::Service(number, event)
        });
        watches.start(namespace.as_deref(), &our_slices, move |event| {
            WatchEvent::Slice(number, event)
        });
    }
    let shards = ListParams::default().labels(POOL);
    watches.start(Some(&pool.namespace), &shards, WatchEvent::Pod);
    receiver
}
