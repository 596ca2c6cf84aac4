//! The shard: workers for traffic, one runtime for all other tasks.

mod admin;
mod allocator;
mod config;
mod files;
mod last_usage;
mod memory;
mod peer_port;
mod plane;
mod protected;
mod workers;
mod zone;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::Context;
use api_telemetry::Chain;
use api_telemetry::metrics::DurationHistogram;
use api_telemetry::otlp::FLUSH_MAX;
use shard_proxy_forward::{DataPlane, ForwardConfig};
use shard_proxy_subscribe::{ClientConfig, ClientTls, Disk, Shard, ShardStatus, TableKey};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::admin::{AdminApi, TableMetrics};
use crate::config::Config;
use crate::plane::{ActivatedAt, ShardPlane};
use crate::protected::Protected;

/// A shard without connections runs this long after the signal to stop, so that the operator gets its last report.
const LAST_REPORT_TIME: Duration = Duration::from_millis(150);

/// Time between two releases of free memory by the control thread.
const RELEASE_INTERVAL: Duration = Duration::from_secs(5);

/// Runs a shard with the arguments of this process, until a signal.
///
/// # Errors
/// If the shard cannot start, or one of its tasks fails.
pub fn main() -> anyhow::Result<()> {
    allocator::turn_huge_pages_off();
    let config: Config = api_settings::parse()?;
    if config.exit_with_parent {
        api_settings::exit_with_parent().context("tie this process to its parent")?;
    }
    // The traffic workers have their own runtimes, so that a scrape or a delta never delays a request.
    let runtime = api_progress::runtime(Some("control")).context("start the control runtime")?;
    api_telemetry::start_watchdog(config.log_format).context("start the watchdog")?;
    api_progress::block_on(&runtime, run(config))
}

/// Releases free memory again and again, also that in the cache of this thread. Workers empty their own caches.
async fn release_memory() {
    let mut interval = api_progress::periods(RELEASE_INTERVAL);
    loop {
        interval.tick().await;
        allocator::release();
    }
}

/// Lets the threads that still work finish their requests, until the watchdog ends the process.
async fn drain_until_the_end(plane: &ShardPlane, grace: Duration) {
    // Load balancers need some time to learn that this shard is withdrawn.
    tokio::time::sleep(grace / 2).await;
    plane.data.drain(grace).await;
    std::future::pending::<()>().await;
}

async fn run(config: Config) -> anyhow::Result<()> {
    let telemetry = api_telemetry::init(
        "shard-proxy",
        &api::ShardId(config.id).to_string(),
        config.log_format,
    )?;
    // From here on, a signal starts a drain, even while the shard is still starting.
    let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
    let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
    let folder = config.folder();
    let forward = config.forward();
    let workers = forward.workers;
    let connection_limit = files::prepare(forward.connections_max, workers);
    let forward = ForwardConfig {
        connections_max: connection_limit.effective(),
        tracing: telemetry.span_collector().zip(config.sampling()),
        last_peer_port: peer_port::last(&folder),
        ..forward
    };
    // Before the first table is served: its routes must not lead to this socket.
    let admin = api_telemetry::listen(config.admin)
        .await
        .with_context(|| format!("bind admin address {}", config.admin))?;
    let admin_bound = admin.local_addr().context("read the admin address")?;
    let listed = config.operator.iter().chain(&config.protected);
    let mut protected = Protected::new(listed, admin_bound)?;
    protected.resolve().await;
    let destinations = Arc::clone(&forward.destinations);
    protected.apply(&destinations);
    api_telemetry::task::spawn_loop("protected addresses", protected.follow(destinations));
    let plane = Arc::new(ShardPlane {
        shard: api::ShardId(config.id),
        data: DataPlane::start(forward).context("start the traffic workers")?,
        activated_at: ActivatedAt::default(),
        table_builds: DurationHistogram::default(),
        is_stopping: AtomicBool::new(false),
        report_now: tokio::sync::Notify::new(),
    });

    if let Some(file) = config
        .zone_file
        .clone()
        .filter(|_| config.zone.as_deref().is_none_or(str::is_empty))
    {
        api_telemetry::task::spawn("zone", zone::learn(file, Arc::clone(&plane)));
    }
    let (status, status_seen) = watch::channel(ShardStatus::default());
    let (connected, connected_seen) = watch::channel(false);
    let mut shard = Shard::new(Arc::clone(&plane));
    // This creates the private folder that will also contain the shard's certificate.
    let key = TableKey::in_folder(&config.secrets()).map_err(anyhow::Error::from);
    if let Ok(key) = &key {
        plane.data.set_stored_secret(key.secret_of(&folder));
    }
    let opened = key.and_then(|key| Ok(Disk::open(&folder.join("table.redb"), key)?));
    let writer = match opened {
        Ok((disk, stored)) => {
            shard.boot(stored).await;
            Some(disk.writer().context("start the disk thread")?)
        }
        Err(error) => {
            // The shard then needs the operator to start serving. That is better than not starting.
            tracing::error!(error = %Chain(&*error), "the table is not stored on disk; after a restart, the shard serves nothing until an operator is available");
            None
        }
    };
    status.send_replace(shard.status());
    let served = shard.served();

    let admin_address = admin_bound.to_string();
    // For users and scripts; Shardway itself does not read it.
    let _ = std::fs::create_dir_all(&folder);
    let _ = std::fs::write(folder.join("admin.addr"), &admin_address);
    if let Some(address) = plane.data.peer_address() {
        peer_port::remember(&folder, address.port());
    }
    let table_metrics = Arc::new(TableMetrics {
        started: std::time::Instant::now(),
        plane: Arc::clone(&plane),
        status: status_seen.clone(),
        served: served.clone(),
        connected: connected_seen.clone(),
    });
    let mut sources = vec![plane.data.metrics(), Arc::clone(&table_metrics) as _];
    sources.extend(telemetry.metrics());
    let tls = config.tls();
    if let Some(ClientTls::Token(certificates)) = &tls {
        sources.push(Arc::clone(certificates) as _);
    }
    sources.extend(writer.as_ref().map(|writer| writer.metrics()));
    telemetry.export_metrics(sources.clone());
    let api = AdminApi {
        shard: config.id,
        plane: Arc::clone(&plane),
        status: status_seen.clone(),
        served,
        connected: connected_seen.clone(),
        connection_limit,
        table_metrics,
        sources,
    };
    api_telemetry::task::spawn_loop("admin", async move {
        if let Err(error) =
            api_telemetry::admin::serve(admin, move |path, _| api.answer(path)).await
        {
            tracing::error!(%error, "admin endpoint ended");
        }
    });
    tracing::info!(
        connections_max = connection_limit.effective(),
        shard = config.id, admin = admin_address, target_address = %config.target_address(),
        workers, "shard started"
    );

    let client = ClientConfig {
        network: None,
        shard: config.id,
        operators: config.operator.clone(),
        admin: admin_bound,
        tls,
    };
    api_telemetry::task::spawn("memory", release_memory());
    let control = api_telemetry::task::spawn(
        "delta stream",
        shard_proxy_subscribe::run(client, shard, writer, Arc::clone(&plane), status, connected),
    );

    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
        // Never completes. Releases the memory that this thread used to load the table from disk.
        () = release_memory() => {}
        stuck = api_progress::wait_for_verdict() => drain_until_the_end(&plane, stuck.grace()).await,
        ended = control => {
            // A bug. Without this task, the shard would continue to serve an outdated table, and no error would show it.
            anyhow::bail!("the delta stream's task ended: {ended:?}");
        }
    }
    plane.is_stopping.store(true, Ordering::Relaxed);
    // Without this report, the leader takes the stop of a canary for a crash, and reverts its stage.
    plane.report_now.notify_one();
    let last_report = tokio::time::sleep(LAST_REPORT_TIME);
    let wait = Duration::from_millis(config.drain_wait_ms);
    if !wait.is_zero() {
        // Load balancers send connections until their probe reports that this shard is not ready.
        tracing::info!(?wait, "no longer ready; still accepting connections");
        tokio::time::sleep(wait).await;
    }
    let deadline = Duration::from_secs(config.drain_timeout_s);
    tracing::info!(
        connections = plane.data.load().connections,
        ?deadline,
        "draining"
    );
    let clean = plane.data.drain(deadline).await;
    if !clean {
        tracing::warn!(
            ?deadline,
            "the drain timeout has cut off open connections; the access log lists them"
        );
    }
    // Side by side, so that the stop ends within the grace period of the pod.
    let (is_usage_read, flushed, ()) = tokio::join!(
        last_usage::hand_over(&plane, &status_seen, &connected_seen),
        tokio::time::timeout(FLUSH_MAX, plane.data.flush_spans()),
        last_report
    );
    if !is_usage_read {
        tracing::info!("no leader has read the usage of the last seconds");
    }
    if flushed.is_err() {
        tracing::warn!(limit = ?FLUSH_MAX, "a collector did not accept the last spans before the stop");
    }
    tracing::info!(clean, "stopped");
    Ok(())
}
