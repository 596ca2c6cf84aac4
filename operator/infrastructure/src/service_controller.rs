//! Creates, updates and deletes the Service and EndpointSlices of each Gateway.

mod actor;
mod publisher;
mod watches;
mod write;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::{GatewayKey, PoolKey, TenantDirectory};
use api_telemetry::metrics::Source;
use kube::Client;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};

use crate::desired::{Desired, DesiredService};
use crate::metrics::Metrics;
use crate::observed::ObservedService;
use crate::tasks::Tasks;
use actor::Actor;

/// Capacity of the queue of watch events. When it is full, the watches wait.
const EVENTS_MAX: usize = 1024;
/// Capacity of the queue of observed states. When it is full, only the newest state of each Gateway is kept.
const OBSERVED_MAX: usize = 256;

/// A handle of the controller, which stops when the handle is dropped. Its methods return at once.
#[derive(Debug)]
pub struct ServiceController {
    inbox: Arc<Inbox>,
    metrics: Arc<Metrics>,
    _tasks: Tasks,
}

/// Inputs that the actor has not applied yet. Bound: one desired state for each Gateway.
#[derive(Debug, Default)]
struct Inbox {
    pending: Mutex<Pending>,
    changed: Notify,
    tenants: TenantDirectory,
}

#[derive(Debug, Default)]
struct Pending {
    leads: Option<bool>,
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
        client: Client,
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
        let events = watches::start(&client, &pool, &watches, &mut tasks);
        let actor = Actor::new(client, pool, &watches, Arc::clone(&metrics));
        let run = actor.run(Arc::clone(&inbox), events, observed);
        tasks.spawn("service-controller", run);
        let handle = Self {
            inbox,
            metrics,
            _tasks: tasks,
        };
        (handle, observed_receiver)
    }

    /// Metrics of the writes.
    pub fn metrics(&self) -> Arc<dyn Source> {
        Arc::clone(&self.metrics) as Arc<dyn Source>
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
    /// For a Gateway that cannot be served with its current settings. Its target ports can be assigned to another Gateway.
    pub fn keep_address(&self, gateway: GatewayKey) {
        self.set_desired(gateway.clone(), Desired::AddressOnly(gateway));
    }

    /// Deletes the Service and the EndpointSlices of a Gateway that was deleted or has another class now.
    pub fn delete(&self, gateway: GatewayKey) {
        self.set_desired(gateway, Desired::Deleted);
    }

    /// Starts or stops to write: only the leader writes. `false` also forgets all Gateways; a new leader sets them again.
    pub fn lead(&self, leads: bool) {
        self.update(|pending| {
            if !leads {
                *pending = Pending {
                    is_reset: true,
                    ..Pending::default()
                };
            }
            pending.leads = Some(leads);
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
