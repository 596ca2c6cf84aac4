//! The handle of the controller, and its watches.

use api::{PoolKey, ShardId};
use api_pool::{PoolSize, shards_name};
use kube::runtime::watcher;
use kube::{Api, Client};
use tokio::sync::{mpsc, watch};

use crate::pool::reconciler::{Inputs, Reconciler, WatchEvent};
use crate::pool::stateful_set::PodSettings;
use crate::pool::status::PoolSpec;
use crate::tasks::Tasks;
use crate::watch::watch;

/// Capacity of the queue of watch events. When it is full, the watches wait.
const EVENTS_MAX: usize = 64;

/// A handle of the controller, which stops when the handle is dropped. Its methods return at once.
#[derive(Debug)]
pub struct PoolController {
    inputs: watch::Sender<Inputs>,
    specs: watch::Receiver<Option<PoolSpec>>,
    _tasks: Tasks,
}

impl PoolController {
    /// Starts the watches. Writes nothing before [`PoolController::lead`].
    ///
    /// `replica` is the name of this replica, for Kubernetes Events.
    pub fn start(client: Client, pool: PoolKey, settings: PodSettings, replica: &str) -> Self {
        let (inputs, inputs_receiver) = watch::channel(Inputs::default());
        let (spec, specs) = watch::channel(None);
        let mut tasks = Tasks::default();
        let events = start_watches(&client, &pool, &mut tasks);
        let reconciler = Reconciler::new(client, pool, settings, replica, spec);
        tasks.spawn("shard-pool", reconciler.run(inputs_receiver, events));
        Self {
            inputs,
            specs,
            _tasks: tasks,
        }
    }

    /// The spec of the ShardPool, on every replica. `None` until it is read, and if it does not exist.
    pub fn specs(&self) -> watch::Receiver<Option<PoolSpec>> {
        self.specs.clone()
    }

    /// Starts or stops to write: only the leader writes. `false` also forgets all other inputs.
    pub fn lead(&self, leads: bool) {
        self.inputs.send_modify(|inputs| {
            if !leads {
                *inputs = Inputs::default();
            }
            inputs.leads = leads;
        });
    }

    /// Sets the highest shard that serves a Gateway; `None` if no shard does. No shard is deleted before the first call.
    pub fn set_highest_in_use(&self, shard: Option<ShardId>) {
        let count = shard.map_or(0, |shard| shard.0.saturating_add(1));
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

    /// Sets the number of Gateways, for the status.
    pub fn set_gateways(&self, count: u32) {
        self.inputs
            .send_modify(|inputs| inputs.gateways = Some(count));
    }
}

fn start_watches(client: &Client, pool: &PoolKey, tasks: &mut Tasks) -> mpsc::Receiver<WatchEvent> {
    let (events, receiver) = mpsc::channel(EVENTS_MAX);
    let by_name = |name: &str| watcher::Config::default().fields(&format!("metadata.name={name}"));
    let (client, namespace) = (|| client.clone(), &pool.namespace);
    let shards = by_name(&shards_name(&pool.name));
    let pools = watch(
        Api::namespaced(client(), namespace),
        by_name(&pool.name),
        events.clone(),
        WatchEvent::Pool,
    );
    let stateful_sets = watch(
        Api::namespaced(client(), namespace),
        shards.clone(),
        events.clone(),
        WatchEvent::StatefulSet,
    );
    let services = watch(
        Api::namespaced(client(), namespace),
        shards,
        events,
        WatchEvent::Service,
    );
    tasks.spawn("watch-pool", pools);
    tasks.spawn("watch-stateful-set", stateful_sets);
    tasks.spawn("watch-headless-service", services);
    receiver
}
