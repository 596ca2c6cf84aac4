//! One replica of the operator, connected as in `operator/src/app.rs` and `operator/src/replica.rs`.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use api::PoolKey;
use operator_consensus::Stepper;
use operator_distribute::RolloutReport;
use operator_infrastructure::{PodSettings, PoolController, ServiceController, WorkloadScaler};
use operator_kubernetes::{ApiServerHealth, KubeSource, StatusWriter};
use operator_peers::Directory;
use operator_peers::members::{
    Bootstrap, ConfigMapStore, MemberStore, MemberTable, Membership, Reconciler, join,
};
use operator_pipeline::{
    ApiAccess, Backups, GatewayServices, Overview, Parts, Pipeline, ReplicatedState, Sink, Source,
    handover, rollout, save_statuses,
};
use operator_planner::Planner;
use parking_lot::{Mutex, RwLock};
use tokio::sync::{mpsc, watch};

use crate::api_server::{ApiServer, client};
use crate::disk::{Content, Disk};
use crate::network::{Endpoint, Network, Outbox};
use crate::process::Process;

pub(crate) const NAMESPACE: &str = "shardway-system";

/// What outlives the processes of a replica.
pub(crate) struct Operator {
    ordinal: usize,
    record: PathBuf,
    pub(crate) disk: Disk,
    /// Raft's thread waits for the disk. The other threads continue.
    pub(crate) is_disk_hung: bool,
    network: Arc<Network>,
    api: Arc<Mutex<ApiServer>>,
    running: Option<Running>,
}

/// The log, and the record of its Raft id.
#[derive(Clone, Default)]
pub(crate) struct Folder(Content, Option<Vec<u8>>);

struct Running {
    raft: Option<Stepper>,
    process: Process,
    client: kube::Client,
    store: Arc<dyn MemberStore>,
    /// The next action that a task cannot do itself.
    request: Arc<Mutex<Option<Request>>>,
    health: Option<(Arc<RwLock<Overview>>, Arc<ApiServerHealth>)>,
}

enum Request {
    Open(Box<Membership>, Option<MemberTable>),
    Restart,
    RestartWithoutLog,
}

impl Operator {
    pub(crate) fn new(
        ordinal: usize,
        record: PathBuf,
        network: Arc<Network>,
        api: Arc<Mutex<ApiServer>>,
    ) -> Self {
        Self {
            ordinal,
            record,
            disk: Disk::default(),
            is_disk_hung: false,
            network,
            api,
            running: None,
        }
    }

    pub(crate) fn copy_folder(&self) -> Folder {
        Folder(
            Content {
                is_full: false,
                ..self.disk.0.lock().clone()
            },
            std::fs::read(&self.record).ok(),
        )
    }

    pub(crate) fn replace_folder(
        &mut self,
        Folder(content, record): Folder,
    ) -> std::io::Result<()> {
        self.crash();
        *self.disk.0.lock() = content;
        let _ = std::fs::remove_file(&self.record);
        record.map_or(Ok(()), |bytes| std::fs::write(&self.record, bytes))
    }

    pub(crate) fn crash(&mut self) {
        self.network.endpoints.lock().remove(&self.ordinal);
        self.network
            .packets
            .lock()
            .retain(|packet| packet.from != self.ordinal);
        self.running = None;
    }

    /// Does nothing if it runs.
    pub(crate) fn start(&mut self) -> std::io::Result<()> {
        if self.running.is_some() {
            return Ok(());
        }
        let process = Process::new(&format!("operator-{}", self.ordinal))?;
        let client = {
            let _inside = process.handle().enter();
            client(
                Arc::clone(&self.api),
                Arc::clone(&self.network),
                self.ordinal,
            )
        };
        let store: Arc<dyn MemberStore> = Arc::new(ConfigMapStore::new(
            client.clone(),
            NAMESPACE,
            "members",
            [].into(),
        ));
        let running = self.running.insert(Running {
            raft: None,
            process,
            client,
            store: Arc::clone(&store),
            request: Arc::default(),
            health: None,
        });
        let (record, ordinal) = (self.record.clone(), self.ordinal as u64);
        running.request_after(async move {
            let bootstrap = Bootstrap {
                replicas: 3,
                address: &|ordinal| format!("10.0.0.{ordinal}:7002"),
            };
            loop {
                if let Ok(membership) = join(&record, &*store, ordinal, &bootstrap).await {
                    let table = tokio::time::timeout(Duration::from_secs(3), store.get()).await;
                    return Request::Open(
                        membership.into(),
                        table.ok().and_then(|read| Some(read.ok()??.table)),
                    );
                }
                tokio::time::sleep(Duration::from_secs(1)).await;
            }
        });
        Ok(())
    }

    /// Returns whether it had work.
    pub(crate) fn run(&mut self) -> std::io::Result<bool> {
        let Some(running) = &mut self.running else {
            return Ok(false);
        };
        let _span = running.process.span.clone().entered();
        let round = running
            .raft
            .as_mut()
            .filter(|_| !self.is_disk_hung)
            .map(|raft| catch_unwind(AssertUnwindSafe(raft)));
        let has_worked = running.process.run() | matches!(round, Some(Ok(Ok(true))));
        let request = match round {
            // The checks decide whether the panic was justified. The administrator does what its message says.
            Some(Err(_)) => Some(Request::RestartWithoutLog),
            Some(Ok(Err(_))) => {
                self.crash();
                return Ok(false);
            }
            _ => running.request.lock().take(),
        };
        match request {
            None => return Ok(has_worked),
            Some(Request::Open(membership, table)) => {
                match self.open(*membership, table.as_ref()) {
                    Ok(()) => {}
                    Err(_) if self.disk.0.lock().is_full => {
                        self.crash();
                        return Ok(false);
                    }
                    Err(cause) => {
                        tracing::warn!(cause, "the folder is set aside");
                        self.replace_folder(Folder::default())?;
                    }
                }
            }
            Some(Request::Restart) => self.crash(),
            Some(Request::RestartWithoutLog) => self.replace_folder(Folder::default())?,
        }
        self.start().map(|()| true)
    }

    /// Whether `shardway status` would find that this replica leads, and that changes arrive.
    pub(crate) fn reports_no_problem(&self) -> bool {
        self.running
            .as_ref()
            .and_then(|running| running.health.as_ref())
            .is_some_and(|(overview, health)| {
                let overview = overview.read();
                // A level that is too low for a policy delays no other change.
                let of_level = overview
                    .levels
                    .as_ref()
                    .map_or(0, |levels| levels.problems.len());
                overview.term.is_some()
                    && overview.delivery_problems().len() == of_level
                    && handover::problem(&overview, Some(health)).is_none()
            })
    }

    fn open(&mut self, membership: Membership, table: Option<&MemberTable>) -> Result<(), String> {
        let Some(running) = &mut self.running else {
            return Ok(());
        };
        let (runtime, state) = (running.process.handle().clone(), ReplicatedState::default());
        let _inside = runtime.enter();
        let ((activate, prepared), (report, reports)) = (mpsc::channel(1), mpsc::channel(65_536));
        let config = operator_distribute::Config {
            prepare_deadline: Duration::from_secs(2),
        };
        let distributor =
            operator_distribute::start(config, Arc::clone(&state.snapshot), activate, report);
        let mut config = operator_consensus::Config::member(
            "raft".into(),
            membership.id,
            membership.initial_voters.clone(),
        );
        // So that short runs have snapshots.
        (config.snapshot_after_entries, config.catch_up_entries_max) = (24, 8);
        let (machine, outbox) = (
            Arc::new(RwLock::new(state.clone())),
            Outbox(Arc::clone(&self.network), self.ordinal),
        );
        let started = operator_consensus::start_stepped(
            config,
            Box::new(self.disk.clone()),
            machine,
            outbox,
            rollout::distribute_committed(distributor.clone()),
        );
        let (node, raft) = started.map_err(|error| api_telemetry::Chain(&error).to_string())?;
        if table.is_some_and(|table| {
            table.is_old_copy(&membership.cluster_id, membership.id, node.status().last)
        }) {
            return Err("it is an old copy".into());
        }
        running.raft = Some(raft);
        distributor.restored();
        let node = Arc::new(node);
        let endpoint = Arc::new(Endpoint {
            ordinal: self.ordinal,
            cluster_id: membership.cluster_id.clone(),
            raft_id: membership.id,
            node: Arc::clone(&node),
            state,
            distributor: distributor.clone(),
            runtime: runtime.clone(),
            relay_turns: Arc::default(),
        });
        let (scale, replicas) = watch::channel(3);
        let reconciler = Reconciler {
            ordinal: self.ordinal as u64,
            directory: Directory::new(membership.table.directory()),
            membership,
            record: self.record.clone(),
            store: Arc::clone(&running.store),
            group: Arc::clone(&node) as _,
            replicas,
            interval: Reconciler::INTERVAL,
        };
        running.request_after(async move {
            reconciler.run().await;
            drop(scale);
            Request::RestartWithoutLog
        });
        running.process.spawn(crate::relay::send(
            Arc::clone(&endpoint),
            Arc::clone(&self.network),
        ));
        running
            .process
            .spawn(rollout::activate_prepared(Arc::clone(&node) as _, prepared));
        running
            .process
            .spawn(distributor.send_heartbeats(move || node.state_age()));
        running.start_pipeline(&endpoint, reports, self.record.with_extension("backup"));
        self.network.endpoints.lock().insert(self.ordinal, endpoint);
        Ok(())
    }
}

impl Running {
    fn request_after(&self, task: impl Future<Output = Request> + Send + 'static) {
        let slot = Arc::clone(&self.request);
        self.process.spawn(async move {
            let request = task.await;
            *slot.lock() = Some(request);
        });
    }

    fn start_pipeline(
        &mut self,
        own: &Endpoint,
        reports: mpsc::Receiver<RolloutReport>,
        recovered: PathBuf,
    ) {
        let (server, pool) = (
            operator_kubernetes::ApiServer::with_client(self.client.clone()),
            PoolKey::new(NAMESPACE, "pool"),
        );
        let source = KubeSource::start(
            server.clone(),
            &operator_kubernetes::Settings {
                namespaces: Vec::new(),
                pool: Some(pool.clone()),
                serves_ingresses: true,
            },
        );
        let status_writer = StatusWriter::default()
            .with_schemas(source.schemas())
            .with_recent(source.recent_statuses());
        let statuses = Arc::default();
        self.process.spawn(save_statuses(
            Arc::clone(&statuses),
            Sink::Kube(status_writer.clone()),
        ));
        let mut planner = Planner::new(operator_planner::Settings {
            shards: 2,
            shards_per_gateway: 2,
            address_mode: operator_placement::AddressMode::Services,
            translate: operator_translate::Settings {
                pool: Some(pool.clone()),
                ..Default::default()
            },
        });
        let ingresses = operator_ingress::Settings {
            gateway_class: api::ingress::GATEWAY_CLASS.into(),
            adopted_classes: vec!["nginx".into()],
            ..Default::default()
        };
        planner
            .versions_mut()
            .environment()
            .serve_ingresses(ingresses, |_, _| {});
        planner.set_secret_seed([1; 32]);
        let pipeline = Pipeline::new(Parts {
            services: Some(services(&server, &pool)),
            planner,
            node: Arc::clone(&own.node) as _,
            state: own.state.clone(),
            distributor: own.distributor.clone(),
            reports,
            statuses: Arc::clone(&statuses),
            api: Some(ApiAccess {
                server: server.clone(),
                status_writer,
            }),
            backups: Backups {
                recovered,
                is_awaited: false,
                requests: mpsc::channel(1).1,
            },
            inspections: operator_views::inspections().1,
        });
        let health = ApiServerHealth::start(server);
        let handover = handover::run(
            Arc::clone(&own.node) as _,
            pipeline.overview(),
            Some(Arc::clone(&health)),
        );
        self.request_after(async move {
            handover.await;
            Request::Restart
        });
        self.health = Some((pipeline.overview(), health));
        self.process
            .spawn(Box::pin(pipeline.run(Source::Kube(source, statuses))));
    }
}

fn services(server: &operator_kubernetes::ApiServer, pool: &PoolKey) -> GatewayServices {
    let (controller, observed) = ServiceController::start(server, pool.clone(), &[]);
    let pods = PodSettings {
        image: "shard".into(),
        pull_policy: None,
        service_account: "shard".into(),
        operator: "operator:7000".into(),
        protected: Vec::new(),
        trust: "trust".into(),
        audience: "shardway".into(),
        log_format: "text".into(),
    };
    let pool = PoolController::start(server, pool.clone(), pods, "operator", controller.pods());
    let workloads = WorkloadScaler::start(controller.tenants(), "operator");
    GatewayServices::new(controller, observed, pool, workloads, None)
}
