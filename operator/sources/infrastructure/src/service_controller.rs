//! Creates, updates and deletes the Service and EndpointSlices of each Gateway.

mod actor;
mod publisher;
mod watches;
mod write;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::target_port::{PortExposure, TargetPort};
use api::{GatewayKey, PoolKey, TenantDirectory};
use api_telemetry::metrics::Source;
use kube::Client;
use operator_kubernetes::ApiServer;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc, oneshot, watch};

use crate::cluster_state::Served;
use crate::desired::{Departure, Desired, DesiredService};
use crate::metrics::Metrics;
use crate::observed::ObservedService;
use crate::shards::ShardPods;
use crate::tasks::Tasks;
use actor::Actor;

/// Capacity of the queue of watch events. When it is full, the watches wait.
const EVENTS_MAX: usize = 1024;
/// Capacity of the queue of observed states. When it is full, only the newest state of each Gateway is kept.
const OBSERVED_MAX: usize = 256;

/// A handle of the controller, which stops when the handle is dropped. Its methods return at once.
pub struct ServiceController {
    inbox: Arc<Inbox>,
    pods: watch::Receiver<Option<ShardPods>>,
    metrics: Arc<Metrics>,
    _tasks: Tasks,
}

/// Inputs that the actor has not applied yet. Bound: one desired state for each Gateway.
#[derive(Default)]
struct Inbox {
    pending: Mutex<Pending>,
    changed: Notify,
    tenants: TenantDirectory,
}

/// Gateways with their uids, and the receiver of the answers.
type ServedQuery = (
    Vec<(GatewayKey, String)>,
    oneshot::Sender<Vec<Option<Served>>>,
);

#[derive(Default)]
struct Pending {
    /// The client of a term that has begun.
    client: Option<Client>,
    query: Option<(Vec<TargetPort>, oneshot::Sender<Vec<PortExposure>>)>,
    ports_query: Option<oneshot::Sender<Vec<TargetPort>>>,
    served_query: Option<ServedQuery>,
    /// Whether all earlier inputs must be forgotten.
    is_reset: bool,
    desired: BTreeMap<GatewayKey, Desired>,
    is_complete: bool,
}

impl ServiceController {
    /// Starts the watches. Writes nothing before [`ServiceController::lead`].
    ///
    /// `namespaces` are the namespaces of the Gateways; empty for all. On every replica, the receiver gets the observed state
    /// of each Gateway that was set, and then each change of it.
    pub fn start(
        api_server: &ApiServer,
        pool: PoolKey,
        namespaces: &[String],
    ) -> (Self, mpsc::Receiver<ObservedService>) {
        let inbox = Arc::new(Inbox::default());
        let metrics = Arc::new(Metrics::default());
        let (observed, observed_receiver) = mpsc::channel(OBSERVED_MAX);
        let watches: Vec<Option<String>> = if namespaces.is_empty() {
            vec![None]
        } else {
            namespaces.iter().cloned().map(Some).collect()
        };
        let mut tasks = Tasks::default();
        let events = watches::start(api_server, &pool, &watches, &mut tasks);
        let (pods_sender, pods) = watch::channel(None);
        let actor = Actor::new(
            api_server.clone(),
            pool,
            &watches,
            pods_sender,
            Arc::clone(&metrics),
        );
        let run = actor.run(Arc::clone(&inbox), events, observed);
        tasks.spawn("service-controller", run);
        let handle = Self {
            inbox,
            pods,
            metrics,
            _tasks: tasks,
        };
        (handle, observed_receiver)
    }

    /// Metrics of the writes.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.metrics) as Arc<dyn Source>
    }

    /// The pods of the shards; `None` until they are listed.
    pub fn pods(&self) -> watch::Receiver<Option<ShardPods>> {
        self.pods.clone()
    }

    /// The tenants that take turns in the queue of writes. The caller fills it.
    pub fn tenants(&self) -> TenantDirectory {
        self.inbox.tenants.clone()
    }

    /// Sets the Service that a Gateway needs.
    pub fn set(&self, desired: DesiredService) {
        let gateway = desired.gateway.clone();
        self.set_desired(gateway, Desired::Service(Box::new(desired)));
    }

    /// Keeps the existing Service of a Gateway, and with it the address, but deletes its EndpointSlices.
    ///
    /// For a Gateway that is not served, but may be again. Its target ports can be assigned to another Gateway.
    pub fn keep_address(&self, gateway: GatewayKey) {
        self.set_desired(gateway.clone(), Desired::AddressOnly(gateway));
    }

    /// Deletes the Service and the EndpointSlices of a Gateway that was deleted or has another class now.
    ///
    /// `class` is its class if it still exists. Nothing is deleted before a quorum read has confirmed this.
    pub fn delete(&self, gateway: GatewayKey, class: Option<String>) {
        self.set_desired(
            gateway.clone(),
            Desired::Deleted(Departure { gateway, class }),
        );
    }

    /// Returns for each port how clients can reach it; nothing if the leader changes meanwhile. Needs no request.
    pub async fn exposure(&self, ports: Vec<TargetPort>) -> Vec<PortExposure> {
        let (reply, answer) = oneshot::channel();
        self.update(|pending| pending.query = Some((ports, reply)));
        answer.await.unwrap_or_default()
    }

    /// Returns for each Gateway, with its uid, where its slices send the traffic; `None` until they are listed. Needs no request.
    pub async fn served(&self, gateways: Vec<(GatewayKey, String)>) -> Vec<Option<Served>> {
        let (reply, answer) = oneshot::channel();
        self.update(|pending| pending.served_query = Some((gateways, reply)));
        answer.await.unwrap_or_default()
    }

    /// Returns the ports in all slices that are known. Needs no request.
    pub async fn listed_ports(&self) -> Vec<TargetPort> {
        let (reply, answer) = oneshot::channel();
        self.update(|pending| pending.ports_query = Some(reply));
        answer.await.unwrap_or_default()
    }

    /// Sets the client of a leader's term. `None` stops all writes and forgets all Gateways; a new leader sets them again.
    pub fn lead(&self, client: Option<Client>) {
        self.update(|pending| {
            if client.is_none() {
                *pending = Pending {
                    is_reset: true,
                    ..Pending::default()
                };
            }
            pending.client = client;
        });
    }

    /// Reports that every Gateway was set. The controller then deletes Services and EndpointSlices without a Gateway.
    pub fn complete(&self) {
        self.update(|pending| pending.is_complete = true);
    }

    fn set_desired(&self, gateway: GatewayKey, desired: Desired) {
        self.update(|pending| {
            pending.desired.insert(gateway, desired);
        });
    }

    fn update(&self, change: impl FnOnce(&mut Pending)) {
        change(&mut self.inbox.pending.lock());
        self.inbox.changed.notify_one();
    }
}

#[cfg(test)]
mod tests;
