//! Builds the stages of the operator and connects them. The order matters: each stage needs the ones above it.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use api::PoolKey;
use api_telemetry::task;
use operator_consensus::Log;
use operator_infrastructure::{
    OwnWrites, PoolController, Protections, ServiceController, WorkloadScaler,
};
use operator_kubernetes::{ApiServer, ApiServerHealth};
use operator_pipeline::{
    Backups, GatewayServices, Output, Parts, Pipeline, ReplicatedState, Sink, handover, rollout,
    save_statuses, write_unsaved,
};
use operator_placement::{AddressMode, PortRules};
use operator_planner::Planner;
use operator_status::Statuses;
use parking_lot::RwLock;
use serde_json::json;
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use crate::actions::AdminActions;
use crate::admin_api::AdminApi;
use crate::condition_metrics::ConditionMetrics;
use crate::config::{Config, StoreSpec};
use crate::deprecated::DeprecatedMetrics;
use crate::own_thread::OwnThread;
use crate::replica::Replica;
use crate::replica_metrics::ReplicaMetrics;
use crate::source::{Ends, Opened};
use crate::view_metrics::ViewMetrics;
use crate::{owner_refs, privileged, replica, security};

/// Reports of the distributor that wait for the pipeline. A new leader gets two for each Gateway while it plans, and the rollout
/// must not wait for that.
const REPORTS_MAX: usize = 65_536;
/// Time for the last statuses before the process stops.
const LAST_WRITES_TIMEOUT: Duration = Duration::from_secs(5);

/// A running operator.
pub(crate) struct App {
    threads: Vec<OwnThread>,
    node: Arc<dyn Log<Output>>,
    statuses: Arc<RwLock<Statuses>>,
    sink: Sink,
    /// Tells the CLI where this process listens.
    info_file: PathBuf,
    /// Sends the error of a task that must never end.
    failures: mpsc::Receiver<anyhow::Error>,
    /// The exports end when it is dropped.
    _telemetry: api_telemetry::TelemetryGuard,
}

impl App {
    /// Starts all stages. Returns when shards and the CLI can connect.
    pub(crate) async fn start(config: Config) -> anyhow::Result<Self> {
        let telemetry = api_telemetry::init(
            "operator",
            &format!("operator-{}", config.ordinal()),
            config.log_format,
        )?;
        api_telemetry::raise_open_files_limit();
        if let Some(name) = &config.controller_name {
            let set = api::set_controller_name(name.clone());
            set.map_err(|before| anyhow::anyhow!("the controller name is already {before}"))?;
        }

        // Identity: certificates of this replica.
        let source = Opened::open(&config).await?;
        let pool = config.pool_key()?;
        let own_writes = source.client().zip(pool.clone()).map(|(client, pool)| {
            OwnWrites::start(client, pool, config.pod_name.as_deref().unwrap_or_default())
        });
        let client = own_writes
            .as_ref()
            .map(OwnWrites::client)
            .or(source.client());
        if let (Some(client), Some(pool), Some(set)) = (&client, &pool, config.stateful_set()) {
            let created = owner_refs::Created {
                secrets: vec![config.object_name("ca")],
                config_maps: vec![config.object_name("trust"), config.object_name("members")],
            };
            let (namespace, set) = (pool.namespace.to_string(), set.to_owned());
            let adopt = owner_refs::adopt(client.clone(), namespace, set, created);
            task::spawn("owner references", adopt);
        }
        let security = security::open(&config, client.as_ref()).await?;

        // Rollout: committed entries go to the shards, prepared revisions are activated.
        let state = ReplicatedState::default();
        let (activate, prepared) = mpsc::channel(1);
        let (report, reports) = mpsc::channel(REPORTS_MAX);
        let rollout_config = operator_distribute::Config {
            prepare_deadline: Duration::from_millis(config.prepare_deadline_ms),
        };
        let snapshot = Arc::clone(&state.snapshot);
        let distributor = operator_distribute::start(rollout_config, snapshot, activate, report);
        let Replica {
            node,
            metrics: replica_metrics,
            members,
            reconciler,
        } = replica::start(
            &config,
            client.as_ref(),
            security.peers.as_ref(),
            &state,
            &distributor,
            rollout::distribute_committed(distributor.clone()),
        )
        .await?;
        // Raft replayed its log into the snapshot without the distributor, which reads the snapshot now.
        let replayed = distributor.clone();
        tokio::task::spawn_blocking(move || replayed.restored()).await?;

        // Listeners for shards and the CLI.
        let stream = bind("stream", config.stream).await?;
        let admin = bind("admin", config.admin).await?;
        let (stream_address, admin_address) = (stream.local_addr()?, admin.local_addr()?);
        let info = json!({
            "pid": std::process::id(),
            "version": env!("CARGO_PKG_VERSION"),
            "source": source.describe()?,
            "data": std::fs::canonicalize(&config.data)?,
            "stream": stream_address,
            "admin": admin_address,
            "shards": config.shards,
            "store": if config.store == StoreSpec::Raft { "raft" } else { "etcd" },
            "placeholders": config.placeholders.is_some(),
            "servesIngresses": config.ingress.is_enabled() || config.placeholders.is_some(),
            "mergedIngressClasses": config.ingress.as_given().merged_classes(),
        });
        let info_file = config.data.join("operator.json");
        std::fs::write(&info_file, info.to_string())
            .with_context(|| format!("write {}", info_file.display()))?;

        // The pipeline: events to plans, commits and statuses.
        let records = source.records();
        let api_server = source.api_server().cloned();
        let services = match (&api_server, &pool) {
            (Some(server), Some(pool)) => {
                Some(services(server, &config, pool)?.with_own_writes(own_writes))
            }
            _ => None,
        };
        let service_metrics = services.as_ref().map(GatewayServices::metrics);
        let tenants = services.as_ref().map(GatewayServices::tenants);
        let ends = source.start(&config, pool.clone(), tenants.unwrap_or_default())?;
        let Ends {
            source,
            sink,
            statuses,
            api,
            metrics: ends_metrics,
        } = ends;

        let privileged_below = privileged::below(config.privileged_ports);
        let (restores, requests) = mpsc::channel(1);
        let own_pod = client.zip(pool.as_ref()).zip(config.pod_name.clone());
        let actions = AdminActions {
            data: config.data.clone(),
            pod: own_pod.map(|((client, pool), name)| {
                (kube::Api::namespaced(client, &pool.namespace), name)
            }),
            installation: config.installation(),
            state: state.clone(),
            log: Arc::clone(&node),
            restores,
            members,
        };
        let (inspector, inspections) = operator_views::inspections();
        let pipeline = Pipeline::new(Parts {
            inspections,
            planner: planner(&config, pool, privileged_below),
            node: Arc::clone(&node),
            state: state.clone(),
            api,
            distributor: distributor.clone(),
            reports,
            statuses: Arc::clone(&statuses),
            services,
            backups: Backups {
                recovered: replica::restart::recovered_file(&config.data),
                is_awaited: config.await_restore,
                requests,
            },
        });

        security.serve_pools(&state, pipeline.overview());

        let divergences = Arc::default();
        let (replicas, data) = (Arc::clone(&state.replicas), config.data.clone());
        task::spawn_loop(
            "replicas",
            replica::monitor::run(Arc::clone(&node), replicas, data, Arc::clone(&divergences)),
        );

        let mut metrics = vec![distributor.metrics(), pipeline.metrics()];
        metrics.extend(telemetry.metrics());
        metrics.push(Arc::new(ReplicaMetrics {
            node: Arc::clone(&node),
            overview: pipeline.overview(),
            started: std::time::Instant::now(),
            data: config.data.clone(),
            state: state.clone(),
            divergences,
        }));
        metrics.push(Arc::new(ConditionMetrics {
            statuses: Arc::clone(&statuses),
            overview: pipeline.overview(),
        }));
        metrics.push(Arc::new(DeprecatedMetrics {
            distributor: distributor.metrics(),
            statuses: Arc::clone(&statuses),
        }));
        let observer = Arc::default();
        metrics.push(Arc::new(ViewMetrics {
            observer: Arc::clone(&observer),
            inspector: inspector.clone(),
            overview: pipeline.overview(),
        }));
        metrics.extend(ends_metrics);
        metrics.extend(service_metrics.into_iter().flatten());
        metrics.extend(replica_metrics);
        metrics.extend(security.metrics);
        let health = api_server.map(ApiServerHealth::start);
        metrics.extend(health.clone().map(|health| health as Arc<_>));
        telemetry.export_metrics(metrics.clone());
        let handover = handover::run(Arc::clone(&node), pipeline.overview(), health.clone());

        let admin_api = Arc::new(AdminApi {
            health,
            sink: sink.clone(),
            info,
            state,
            node: Arc::clone(&node),
            distributor: distributor.clone(),
            statuses: Arc::clone(&statuses),
            overview: pipeline.overview(),
            records,
            inspector,
            observer,
            metrics,
        });
        let observations = Arc::clone(&admin_api).watch_problems(pipeline.episode_steps());
        task::spawn_loop("incidents", observations);

        tracing::info!(admin = %admin_address, stream = %stream_address, privileged_below, "operator started");
        let answer = move |path: &str, query: &str| admin_api.answer(path, query);
        task::spawn_loop(
            "admin",
            api_telemetry::admin::serve_with_actions(admin, answer, Some(Arc::new(actions))),
        );
        let raft = Arc::clone(&node);
        task::spawn_loop(
            "heartbeats",
            distributor
                .clone()
                .send_heartbeats(move || raft.state_age()),
        );
        task::spawn_loop(
            "statuses",
            save_statuses(Arc::clone(&statuses), sink.clone()),
        );
        let (failed, failures) = mpsc::channel(1);
        let streams = operator_distribute::serve(distributor, stream, security.streams);
        must_run("handover", handover, &failed);
        must_run("streams", streams, &failed);
        let activate = rollout::activate_prepared(Arc::clone(&node), prepared);
        must_run("activations", activate, &failed);
        let (pipeline, ended) = OwnThread::start("pipeline", pipeline.run(source))?;
        must_run("pipeline", ended, &failed);
        let mut threads = vec![pipeline];
        if let Some(reconciler) = reconciler {
            let (thread, ended) = OwnThread::start("members", reconciler)?;
            must_run("members", ended, &failed);
            threads.push(thread);
        }
        Ok(Self {
            threads,
            node,
            statuses,
            sink,
            info_file,
            failures,
            _telemetry: telemetry,
        })
    }

    /// Waits for an error that this process cannot recover from. Cancel safety: safe.
    pub(crate) async fn failed(&mut self) -> anyhow::Error {
        tokio::select! {
            () = self.node.stopped() => anyhow::anyhow!("the replicated log has failed; see the lines above"),
            Some(error) = self.failures.recv() => error,
        }
    }

    /// Hands the leadership over, if the thread of the log still works. Otherwise its lease ends.
    pub(crate) fn give_up_leading(&self) {
        self.node.transfer_leadership();
    }

    /// Stops after a failure, without the last statuses.
    pub(crate) async fn abort(self) {
        for thread in self.threads {
            thread.stop().await;
        }
    }

    /// Writes the last statuses, and hands the leadership over, so that the other replicas need no election.
    pub(crate) async fn stop(self) {
        // Without a lease, the writes would wait.
        let _ = tokio::time::timeout(
            LAST_WRITES_TIMEOUT,
            write_unsaved(&self.statuses, &self.sink),
        )
        .await;
        let node = self.node;
        let _ = tokio::task::spawn_blocking(move || node.shutdown()).await;
        let _ = std::fs::remove_file(&self.info_file);
        for thread in self.threads {
            thread.stop().await;
        }
    }
}

async fn bind(name: &str, address: std::net::SocketAddr) -> anyhow::Result<TcpListener> {
    let listener = api_telemetry::listen(address).await;
    listener.with_context(|| format!("bind the {name} address {address}"))
}

/// Runs a task for the lifetime of the process.
fn must_run<T: std::fmt::Debug + Send + 'static>(
    name: &'static str,
    work: impl Future<Output = T> + Send + 'static,
    failed: &mpsc::Sender<anyhow::Error>,
) {
    let (task, failed) = (task::spawn(name, work), failed.clone());
    task::spawn("supervisor", async move {
        let ended = task.await;
        let _ = failed.try_send(anyhow::anyhow!("the task {name} ended: {ended:?}"));
    });
}

fn planner(config: &Config, pool: Option<PoolKey>, privileged_below: u16) -> Planner {
    let mut planner = Planner::new(operator_planner::Settings {
        shards: config.shards,
        shards_per_gateway: usize::from(config.shards_per_gateway),
        address_mode: if pool.is_some() {
            AddressMode::Services
        } else {
            AddressMode::Direct {
                range: config.address_range,
                ports: PortRules { privileged_below },
            }
        },
        translate: config.translate(pool),
    });
    if let Some(settings) = config.ingress.settings(config.placeholders.is_some()) {
        planner
            .versions_mut()
            .environment()
            .serve_ingresses(settings, crate::parallel::run);
    }
    let environment = planner.versions_mut().environment();
    environment.translate_in_parallel(crate::parallel::run);
    planner.set_secret_seed(rand::random());
    planner
}

fn services(
    server: &ApiServer,
    config: &Config,
    pool: &PoolKey,
) -> anyhow::Result<GatewayServices> {
    let (service_controller, observed) =
        ServiceController::start(server, pool.clone(), &config.namespaces);
    let pods = config.pod_settings()?;
    let replica = config.pod_name.clone().unwrap_or_default();
    let main_pool_controller = PoolController::start(
        server,
        pool.clone(),
        pods,
        &replica,
        service_controller.pods(),
    )
    .with_protections(Protections {
        has_budgets: config.pool_budgets,
        has_policies: config.pool_policies,
        port_list: config.port_list.clone(),
        is_port_list_automatic: config.port_list_auto,
    });
    let workloads = WorkloadScaler::start(service_controller.tenants(), &replica);
    Ok(GatewayServices::new(
        service_controller,
        observed,
        main_pool_controller,
        workloads,
        config
            .class_finalizer
            .then(operator_infrastructure::ClassFinalizers::start),
    ))
}
