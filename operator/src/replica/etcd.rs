//! This replica with the store etcd.

use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::Context;
use api_snapshot::Level;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt};
use operator_consensus::Observed;
use operator_distribute::{ReplicaState, Replicas};
use operator_etcd::{EtcdLog, Location};
use operator_kubernetes::Client;
use operator_pipeline::{Output, ReplicatedState};

use super::Replica;
use crate::config::Config;

/// Reads the log in etcd, and follows it.
pub(super) async fn start(
    config: &Config,
    location: &Location,
    client: Option<&Client>,
    state: &ReplicatedState,
    observer: impl FnMut(Observed<Output>) + Send + 'static,
) -> anyhow::Result<Replica> {
    let credentials = config
        .etcd_credentials
        .clone()
        .context("--etcd-credentials is needed with the store etcd")?;
    std::fs::create_dir_all(&config.data)?;
    let (owner, id) = (
        owner(config, client).await?,
        u64::from(config.ordinal()) + 1,
    );
    let mut settings =
        operator_etcd::Config::new(location.clone(), credentials, owner, id, Level::MAX.0);
    if let Some(tick_ms) = config.raft_tick_ms {
        settings.lease = settings.lease.max(Duration::from_millis(25 * tick_ms));
    }
    let (runtime, machine) = (tokio::runtime::Handle::current(), state.clone());
    let log = tokio::task::spawn_blocking(move || {
        operator_etcd::start(settings, runtime, machine, observer)
    });
    let log = Arc::new(
        log.await?
            .with_context(|| format!("open the prefix {} in etcd", location.prefix))?,
    );
    // After a move back to Raft, it would bring back the state from before this move.
    super::restart::set_aside(&config.data).context("set the data of the store raft aside")?;
    api_telemetry::task::spawn_loop(
        "levels",
        report_levels(Arc::clone(&log), Arc::clone(&state.replicas)),
    );
    Ok(Replica {
        metrics: vec![log.metrics()],
        node: log,
        members: None,
        reconciler: None,
    })
}

/// Two clusters can have installations with the same names. Kubernetes gives each namespace this ConfigMap, and so a uid that can be read
/// without rights for the cluster.
async fn owner(config: &Config, client: Option<&Client>) -> anyhow::Result<String> {
    let (Some(client), Some(pool)) = (client, config.pool_key()?) else {
        return Ok(config.installation());
    };
    let maps = Api::<ConfigMap>::namespaced(client.clone(), &pool.namespace);
    let found = maps
        .get_metadata("kube-root-ca.crt")
        .await
        .context("read ConfigMap kube-root-ca.crt")?;
    Ok(format!(
        "{}, uid {}",
        config.installation(),
        found.uid().unwrap_or_default()
    ))
}

/// Takes the place of the relay. Replicas keep no data of their own, so they have no stored level.
async fn report_levels(log: Arc<EtcdLog<Output>>, replicas: Arc<Replicas>) {
    loop {
        for (id, level_max) in log.levels() {
            let state = ReplicaState {
                level_max: Level(level_max),
                ..ReplicaState::default()
            };
            replicas.report(id, state, Instant::now());
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
