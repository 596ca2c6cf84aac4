//! The handle of the controller, and its watches.

use std::collections::BTreeSet;
use std::sync::Arc;

use api::{PoolKey, PoolNumber, PortKey, ShardId};
use api_pool::{PoolSize, shards_name};
use api_telemetry::metrics::Source;
use kube::Client;
use kube::api::ListParams;
use operator_kubernetes::ApiServer;
use tokio::sync::{mpsc, watch};

use crate::clients::Clients;
use crate::failures::FailedWrite;
use crate::labels::{MAIN_POOL, POOL};
use crate::pool::additional::Additional;
use crate::pool::events::EventRecorder;
use crate::pool::protections::Protections;
use crate::pool::reconciler::{Inputs, Reconciler, WatchEvent};
use crate::pool::stateful_set::PodSettings;
use crate::pool::status::PoolSpec;
use crate::port_list::{PortList, Unlisted};
use crate::shards::ShardPods;
use crate::tasks::Tasks;
use crate::watch::Watches;

/// Capacity of the queue of watch events. When it is full, the watches wait.
const EVENTS_MAX: usize = 64;

/// What the controllers of all pools have in common.
#[derive(Clone)]
struct Installation {
    api_server: ApiServer,
    main_pool: PoolKey,
    settings: PodSettings,
    replica: String,
    pods: watch::Receiver<Option<ShardPods>>,
    protections: Protections,
    unlisted: Arc<Unlisted>,
}

/// A handle of the controller of one pool, which stops when the handle is dropped. Its methods return at once.
pub struct PoolController {
    installation: Installation,
    inputs: watch::Sender<Inputs>,
    specs: watch::Receiver<Option<PoolSpec>>,
    failing: watch::Receiver<Vec<String>>,
    clients: watch::Receiver<Option<Clients>>,
    port_list: Option<PortList>,
    _tasks: Tasks,
}

impl PoolController {
    /// Starts the watches of the main pool. Writes nothing before [`PoolController::lead`].
    ///
    /// `replica` is the name of this replica, for Kubernetes Events. `pods` is [`crate::ServiceController::pods`].
    pub fn start(
        api_server: &ApiServer,
        pool: PoolKey,
        settings: PodSettings,
        replica: &str,
        pods: watch::Receiver<Option<ShardPods>>,
    ) -> Self {
        let installation = Installation {
            api_server: api_server.clone(),
            main_pool: pool.clone(),
            settings,
            replica: replica.to_owned(),
            pods,
            protections: Protections::default(),
            unlisted: Arc::default(),
        };
        Self::start_in(installation, pool, None)
    }

    /// Sets the protections of the installation. Call it on the main pool, before any other method.
    #[must_use]
    pub fn with_protections(mut self, protections: Protections) -> Self {
        let list = protections.port_list.clone();
        self.installation.protections = protections;
        self.with_port_list(list)
    }

    /// As [`PoolController::start`], for another pool of the same installation.
    #[must_use]
    pub fn start_additional(&self, name: &str, number: PoolNumber) -> Self {
        let (main, protections) = (
            self.installation.main_pool.clone(),
            self.installation.protections.clone(),
        );
        let (pool, list) = (
            PoolKey::new(&main.namespace, name),
            protections.port_list_of(name),
        );
        let additional = Additional {
            main,
            number,
            protections,
        };
        Self::start_in(self.installation.clone(), pool, Some(additional)).with_port_list(list)
    }

    fn with_port_list(mut self, name: Option<String>) -> Self {
        self.port_list = name.map(|name| {
            PortList::start(
                &self.installation.main_pool.namespace,
                &name,
                self.installation.protections.is_port_list_automatic,
                self.clients.clone(),
                Arc::clone(&self.installation.unlisted),
            )
        });
        self
    }

    fn start_in(installation: Installation, pool: PoolKey, additional: Option<Additional>) -> Self {
        let (inputs, inputs_receiver) = watch::channel(Inputs::default());
        let (spec, specs) = watch::channel(None);
        let mut tasks = Tasks::default();
        let events = start_watches(
            &installation.api_server,
            &pool,
            additional.as_ref(),
            &mut tasks,
        );
        let recorder = EventRecorder::start(&installation.replica, &mut tasks);
        let (pods, settings) = (installation.pods.clone(), installation.settings.clone());
        let reconciler = Reconciler::new(pool, additional, settings, recorder, spec, pods);
        let (failing, clients) = (
            reconciler.failing.subscribe(),
            reconciler.clients.subscribe(),
        );
        tasks.spawn("shard-pool", reconciler.run(inputs_receiver, events));
        Self {
            installation,
            inputs,
            specs,
            failing,
            clients,
            port_list: None,
            _tasks: tasks,
        }
    }

    /// The spec of the ShardPool, on every replica. `None` until it is read, and if it does not exist.
    pub fn specs(&self) -> watch::Receiver<Option<PoolSpec>> {
        self.specs.clone()
    }

    /// Returns the messages of the failed writes that the status of the ShardPool reports.
    pub fn failing_writes(&self) -> Vec<String> {
        self.failing.borrow().clone()
    }

    /// Sets the client of a leader's term, or stops to write. Forgets all other inputs.
    pub fn lead(&self, client: Option<Client>) {
        if let Some(list) = &self.port_list {
            list.lead(client.clone());
        }
        self.inputs.send_replace(Inputs {
            client,
            ..Inputs::default()
        });
    }

    /// Sets the highest shard that serves a Gateway; `None` if no shard does. No shard is deleted before the first call.
    pub fn set_highest_in_use(&self, shard: Option<ShardId>) {
        let count = shard.map_or(0, |shard| shard.position() + 1);
        self.inputs
            .send_modify(|inputs| inputs.shards_in_use = Some(count));
    }

    /// Sets the committed size of the pool.
    pub fn set_size(&self, size: Option<PoolSize>) {
        // Otherwise, the status would be written every second.
        let size = size.map(|size| PoolSize {
            load_percent: (size.load_percent + 2) / 5 * 5,
            ..size
        });
        self.inputs
            .send_if_modified(|inputs| std::mem::replace(&mut inputs.size, size) != inputs.size);
    }

    /// Whether the pool lists target ports in a NetworkPolicy.
    pub fn lists_ports(&self) -> bool {
        self.port_list.is_some()
    }

    /// Sets the target ports of the known Gateways. No port is removed unless `is_complete`.
    pub fn set_ports(&self, ports: &BTreeSet<PortKey>, is_complete: bool) {
        if let Some(list) = &self.port_list {
            list.set(ports.clone(), is_complete);
        }
    }

    /// Returns the metric of the ports that the lists of all pools lack, if they have lists.
    pub fn metrics(&self) -> Option<Arc<dyn Source>> {
        let unlisted: Arc<dyn Source> = self.installation.unlisted.clone();
        self.lists_ports().then_some(unlisted)
    }

    /// Sets the failed writes of other controllers, for the status and for Events. Adds that of the
    /// pool's list of ports, so call it regularly.
    pub fn set_failures(&self, mut failures: Vec<FailedWrite>) {
        failures.extend(self.port_list.iter().flat_map(PortList::failures));
        self.inputs.send_if_modified(|inputs| {
            std::mem::replace(&mut inputs.failures, failures) != inputs.failures
        });
    }

    /// Sets the number of Gateways, for the status.
    pub fn set_gateways(&self, count: u32) {
        self.inputs
            .send_modify(|inputs| inputs.gateways = Some(count));
    }
}

fn start_watches(
    api_server: &ApiServer,
    pool: &PoolKey,
    additional: Option<&Additional>,
    tasks: &mut Tasks,
) -> mpsc::Receiver<WatchEvent> {
    // The names of the main pool's watches are in the committed state.
    let owner =
        &additional.map_or_else(|| "the pool".to_owned(), |_| format!("pool {}", pool.name));
    let (events, receiver) = mpsc::channel(EVENTS_MAX);
    let mut watches = Watches {
        api_server,
        owner,
        events,
        caught_up: WatchEvent::CaughtUp,
        tasks,
    };
    let by_name = |name: &str| ListParams::default().fields(&format!("metadata.name={name}"));
    let (namespace, shards) = (
        Some(pool.namespace.as_str()),
        by_name(&shards_name(&pool.name)),
    );
    watches.start(namespace, &by_name(&pool.name), WatchEvent::Pool);
    watches.start(namespace, &shards, WatchEvent::StatefulSet);
    watches.start(namespace, &shards, WatchEvent::Service);
    if let Some(Additional {
        main, protections, ..
    }) = additional
    {
        let labels = format!("{POOL}={},{MAIN_POOL}={}", pool.name, main.name);
        let ours = ListParams::default().labels(&labels);
        if protections.has_budgets {
            watches.start(namespace, &ours, WatchEvent::Budget);
        }
        if protections.has_policies {
            watches.start(namespace, &ours, WatchEvent::Policy);
        }
    }
    receiver
}
