//! The handle of the controller, and its watches.

use api::{PoolKey, PoolNumber, ShardId};
use api_pool::{PoolSize, shards_name};
use kube::Client;
use kube::api::ListParams;
use operator_kubernetes::ApiServer;
use tokio::sync::{mpsc, watch};

use crate::failures::FailedWrite;
use crate::pool::additional::Additional;
use crate::pool::events::EventRecorder;
use crate::pool::reconciler::{Inputs, Reconciler, WatchEvent};
use crate::pool::stateful_set::PodSettings;
use crate::pool::status::PoolSpec;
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
}

/// A handle of the controller of one pool, which stops when the handle is dropped. Its methods return at once.
pub struct PoolController {
    installation: Installation,
    inputs: watch::Sender<Inputs>,
    specs: watch::Receiver<Option<PoolSpec>>,
    failing: watch::Receiver<Vec<String>>,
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
        };
        Self::start_in(installation, pool, None)
    }

    /// As [`PoolController::start`], for another pool of the same installation.
    pub fn start_additional(&self, name: &str, number: PoolNumber) -> Self {
        let main = self.installation.main_pool.clone();
        let pool = PoolKey::new(&main.namespace, name);
        Self::start_in(
            self.installation.clone(),
            pool,
            Some(Additional { main, number }),
        )
    }

    fn start_in(installation: Installation, pool: PoolKey, additional: Option<Additional>) -> Self {
        let (inputs, inputs_receiver) = watch::channel(Inputs::default());
        let (spec, specs) = watch::channel(None);
        let mut tasks = Tasks::default();
        // The names of the main pool's watches are in the committed state.
        let (owner, settings) = match &additional {
            None => ("the pool".to_owned(), installation.settings.clone()),
            Some(additional) => (
                format!("pool {}", pool.name),
                additional.pod_settings(installation.settings.clone()),
            ),
        };
        let events = start_watches(&installation.api_server, &pool, &owner, &mut tasks);
        let recorder = EventRecorder::start(&installation.replica, &mut tasks);
        let pods = installation.pods.clone();
        let reconciler = Reconciler::new(pool, additional, settings, recorder, spec, pods);
        let failing = reconciler.failing.subscribe();
        tasks.spawn("shard-pool", reconciler.run(inputs_receiver, events));
        Self {
            installation,
            inputs,
            specs,
            failing,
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

    /// Sets the failed writes of other controllers, for the status and for Events.
    pub fn set_failures(&self, failures: Vec<FailedWrite>) {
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
    owner: &str,
    tasks: &mut Tasks,
) -> mpsc::Receiver<WatchEvent> {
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
    receiver
}
