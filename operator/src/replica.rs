//! The log of this replica: Raft alone, Raft with other replicas, or etcd.

mod etcd;
pub(crate) mod monitor;
pub(crate) mod restart;

use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use api_telemetry::metrics::Source;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::Api;
use operator_consensus::{Log, Observed};
use operator_distribute::Distributor;
use operator_identity::Credentials;
use operator_kubernetes::Client;
use operator_peers::members::{
    Bootstrap, ConfigMapStore, Ending, FileStore, MemberStore, Membership, Reconciler,
};
use operator_peers::{Directory, RelayConfig, Transport};
use operator_pipeline::{Output, ReplicatedState};
use parking_lot::RwLock;
use tokio::sync::watch;

use crate::config::{Config, StoreSpec};

/// Time for the member table at the start. Without it, the replica starts anyway.
const TABLE_TIMEOUT: Duration = Duration::from_secs(3);

/// A started log with its metrics.
pub(crate) struct Replica {
    pub(crate) node: Arc<dyn Log<Output>>,
    pub(crate) metrics: Vec<Arc<dyn Source>>,
    /// Set for a Raft group.
    pub(crate) members: Option<Members>,
    /// Follows the member table of a Raft group. It writes to the volume, so it needs an [`OwnThread`](crate::own_thread::OwnThread).
    pub(crate) reconciler: Option<Pin<Box<dyn Future<Output = ()> + Send>>>,
}

/// The member table, and this replica's place in it.
pub(crate) struct Members {
    pub(crate) store: Arc<dyn MemberStore>,
    pub(crate) ordinal: u64,
}

/// Starts the log. `observer` gets each applied entry on the log's own thread. The reports of this replica's shards are
/// relayed to the leader.
///
/// # Errors
/// When the folder, the address or the table of members cannot be used.
pub(crate) async fn start(
    config: &Config,
    client: Option<&Client>,
    credentials: Option<&Credentials>,
    state: &ReplicatedState,
    distributor: &Distributor,
    observer: impl FnMut(Observed<Output>) + Send + 'static,
) -> anyhow::Result<Replica> {
    if let StoreSpec::Etcd(location) = &config.store {
        distributor.serve_only_as_leader().await;
        return etcd::start(config, location, client, state, observer).await;
    }
    let machine = Arc::new(RwLock::new(state.clone()));
    let folder = config.data.join("raft");
    let Some(address) = config.peer else {
        let mut observer = observer;
        let settings = operator_consensus::Config::single(folder);
        let node = operator_consensus::start(settings, machine, move |applied| {
            observer(Observed::Applied(applied));
        })?;
        let node = Arc::new(node);
        return Ok(Replica {
            metrics: vec![node.metrics()],
            node,
            members: None,
            reconciler: None,
        });
    };
    std::fs::create_dir_all(&config.data)?;
    let listener = api_telemetry::listen(address)
        .await
        .with_context(|| format!("bind the address of this replica {address}"))?;
    let ordinal = u64::from(config.ordinal());
    let store = members(config, client)?;
    let local = config.data.join("member.json");
    let membership = join(config, &local, &*store, ordinal).await;
    let directory = Directory::new(membership.table.directory());
    let (transport, outbox) = Transport::new(
        operator_peers::Config::new(membership.id, ordinal, membership.cluster_id.clone()),
        directory.clone(),
    );
    let mut settings = operator_consensus::Config::member(
        folder,
        membership.id,
        membership.initial_voters.clone(),
    );
    if let Some(tick_ms) = config.raft_tick_ms {
        settings.tick = Duration::from_millis(tick_ms);
    }
    let node = operator_consensus::start_with_peers(settings, machine, outbox, observer)?;
    let node = Arc::new(node);
    // Before the transport starts, so that an old copy never votes.
    if let Ok(Ok(Some(found))) = tokio::time::timeout(TABLE_TIMEOUT, store.get()).await
        && found
            .table
            .is_old_copy(&membership.cluster_id, membership.id, node.status().last)
    {
        tracing::error!(
            "the data folder is an old copy: its log lacks entries that this replica has acknowledged. It joins again without it"
        );
        restart::without_log(&config.data, true).await;
    }
    let mut metrics = vec![node.metrics()];
    metrics.extend(transport.metrics());
    let relay = RelayConfig {
        shards: Arc::new(distributor.clone()),
        replicas: Arc::clone(&state.replicas),
        leadership: node.leadership(),
    };
    let inbox = Arc::clone(&node) as Arc<_>;
    transport
        .with_relay(relay)
        .start(listener, credentials.cloned(), inbox)?;
    let (desired_replicas, replicas) = watch::channel(u64::from(config.replicas));
    if let (Some(client), Some(set), Ok(namespace)) =
        (client, config.stateful_set(), config.namespace())
    {
        let sets = Api::namespaced(client.clone(), namespace);
        let follow = follow_scale(sets, set.to_owned(), desired_replicas);
        api_telemetry::task::spawn_loop("scale", follow);
    }
    let reconciler = Reconciler {
        ordinal,
        membership,
        record: local,
        store: Arc::clone(&store),
        directory,
        group: Arc::clone(&node) as Arc<_>,
        replicas,
        interval: Reconciler::INTERVAL,
    };
    let follow = follow_members(
        reconciler,
        state.clone(),
        config.data.clone(),
        config.installation(),
    );
    Ok(Replica {
        node,
        metrics,
        members: Some(Members { store, ordinal }),
        reconciler: Some(Box::pin(follow)),
    })
}

/// Pause before a survivor tries again to save its state.
const SAVE_RETRY: Duration = Duration::from_secs(2);

/// Runs until this replica must not use its Raft id any more, and then restarts it.
async fn follow_members(
    reconciler: Reconciler,
    state: ReplicatedState,
    data: PathBuf,
    installation: String,
) {
    let (ordinal, replicas) = (reconciler.ordinal, reconciler.replicas.clone());
    // The others join only when the pipeline has committed the recovered state. One of them could otherwise lead without it.
    let table = &reconciler.membership.table;
    let is_sole_survivor =
        table.recovered_by == Some(ordinal) && table.initial_voters == [reconciler.membership.id];
    let has_begun = || state.snapshot.read().epoch() != api_snapshot::Epoch::NONE;
    while is_sole_survivor && !has_begun() && restart::recovered_file(&data).exists() {
        tokio::time::sleep(JOIN_RETRY).await;
    }
    let ending = tokio::select! {
        ending = reconciler.run() => ending,
        () = state.replicas.expelled() => {
            tracing::error!("the state of this replica differs from that of the majority. It joins again without it");
            Ending::Replaced
        }
    };
    // After a crash while the log was set aside, the state is empty and must not replace the saved one.
    if ending == Ending::Recovers && has_begun() {
        let backup = state.complete_backup(&installation).to_bytes();
        // No other replica has the pins and the last valid versions, so the survivor must not continue without the file.
        while let Err(error) = restart::save_recovered(&data, &backup) {
            tracing::error!(%error, folder = %data.display(), bytes = backup.len(), "the recovery waits until the state can be saved; make room in the data folder");
            tokio::time::sleep(SAVE_RETRY).await;
        }
    }
    let is_wanted = ending == Ending::Recovers || ordinal < *replicas.borrow();
    restart::without_log(&data, is_wanted).await;
}

/// Interval of the reads of the StatefulSet.
const SCALE_INTERVAL: Duration = Duration::from_secs(5);

/// Follows the desired number of replicas in the StatefulSet, which may change after this process was started.
async fn follow_scale(sets: Api<StatefulSet>, set: String, replicas: watch::Sender<u64>) {
    let mut reads = api_progress::periods(SCALE_INTERVAL);
    loop {
        reads.tick().await;
        // Without an answer, the last number stays in effect.
        let Ok(found) = sets.get(&set).await else {
            continue;
        };
        let wanted = found.spec.and_then(|spec| spec.replicas);
        if let Some(wanted) = wanted.and_then(|wanted| u64::try_from(wanted).ok())
            // A scale of 0 is a pause. It removes no members.
            && wanted > 0
        {
            replicas.send_if_modified(|last| std::mem::replace(last, wanted) != wanted);
        }
    }
}

/// The store of the member table: a ConfigMap, or a file that all replicas share.
fn members(config: &Config, client: Option<&Client>) -> anyhow::Result<Arc<dyn MemberStore>> {
    let (Some(client), Some(_)) = (client, &config.pool) else {
        let file = config.tls_dir().join("members.json");
        return Ok(Arc::new(FileStore::new(file)));
    };
    let namespace = config.namespace()?;
    let labels = [(
        "app.kubernetes.io/part-of".to_owned(),
        "shardway".to_owned(),
    )];
    let (name, set) = (config.object_name("members"), config.stateful_set());
    let store = ConfigMapStore::new(client.clone(), namespace, &name, labels.into());
    Ok(Arc::new(store.owned_by(set.unwrap_or_default())))
}

/// Finds the Raft id of this replica. With an empty disk, waits for the table of members.
async fn join(config: &Config, local: &Path, store: &dyn MemberStore, ordinal: u64) -> Membership {
    let address = |ordinal: u64| {
        let ordinal = u32::try_from(ordinal).ok();
        ordinal
            .and_then(|ordinal| config.peer_address(ordinal))
            .unwrap_or_default()
    };
    let bootstrap = Bootstrap {
        replicas: u64::from(config.replicas),
        address: &address,
    };
    loop {
        match operator_peers::members::join(local, store, ordinal, &bootstrap).await {
            Ok(membership) => return membership,
            Err(error) => {
                let error = api_telemetry::Chain(&error);
                tracing::warn!(%error, "this replica has no raft id yet; retrying");
                tokio::time::sleep(JOIN_RETRY).await;
            }
        }
    }
}

/// Pause before the table of members is read again.
const JOIN_RETRY: Duration = Duration::from_secs(1);
