//! The certificates of this replica, and the CA that signs them.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use api::ShardId;
use api_telemetry::metrics::Source;
use operator_distribute::StreamTls;
use operator_identity::{Authority, Credentials, Identity};
use operator_kubernetes::Client;
use operator_pipeline::{Overview, PoolOverview, ReplicatedState};
use parking_lot::RwLock;

use crate::config::Config;

/// The certificates of this replica.
pub(crate) struct Security {
    /// For the delta streams; `None` without TLS.
    pub(crate) streams: Option<StreamTls>,
    /// For connections between replicas; `None` without TLS.
    pub(crate) peers: Option<Credentials>,
    pub(crate) metrics: Vec<Arc<dyn Source>>,
    /// The CA and its folder, if the shards read their certificates from files.
    files: Option<(Arc<Authority>, PathBuf)>,
}

/// Interval at which the shards of additional pools get their files.
const FILES_INTERVAL: Duration = Duration::from_millis(250);

impl Security {
    /// Lets the shards of additional pools get certificates.
    pub(crate) fn serve_pools(&self, state: &ReplicatedState, overview: Arc<RwLock<Overview>>) {
        if let Some(signer) = self
            .streams
            .as_ref()
            .and_then(|streams| streams.signer.as_ref())
        {
            let snapshot = Arc::clone(&state.snapshot);
            signer
                .set_pool_numbers(move |name| Some(snapshot.read().additional_pool(name)?.number));
        }
        if let Some((authority, folder)) = self.files.clone() {
            api_telemetry::task::spawn_loop(
                "certificate files",
                write_files(authority, folder, overview),
            );
        }
    }
}

async fn write_files(authority: Arc<Authority>, folder: PathBuf, overview: Arc<RwLock<Overview>>) {
    let (mut written, mut has_warned) = (BTreeSet::new(), false);
    loop {
        api_progress::next_period(FILES_INTERVAL).await;
        let pools = Arc::clone(&overview.read().pools);
        let additional = pools.iter().skip(1).flat_map(PoolOverview::shards);
        let missing: Vec<ShardId> = additional
            .filter(|shard| !written.contains(shard))
            .collect();
        if missing.is_empty() {
            continue;
        }
        let (authority, folder, shards) = (Arc::clone(&authority), folder.clone(), missing.clone());
        let issue =
            move || operator_identity::folder::issue(&folder, &authority, shards.into_iter());
        match tokio::task::spawn_blocking(issue).await {
            Ok(Ok(())) => written.extend(missing),
            Ok(Err(error)) if !std::mem::replace(&mut has_warned, true) => {
                tracing::warn!(error = %api_telemetry::Chain(&error), "certificates of a pool not written; retrying");
            }
            Ok(Err(_)) | Err(_) => {}
        }
    }
}

/// Opens the CA and issues the certificate of this replica. With a pool in a cluster, the CA is in a Secret; otherwise it is
/// in files in the data folder.
///
/// # Errors
/// A file cannot be read or written, or a certificate cannot be issued.
pub(crate) async fn open(config: &Config, client: Option<&Client>) -> anyhow::Result<Security> {
    match (client, &config.pool) {
        (Some(client), Some(pool)) => from_secret(config, client, pool).await,
        _ => from_files(config),
    }
}

fn from_files(config: &Config) -> anyhow::Result<Security> {
    let folder = config.tls_dir();
    let authority = operator_identity::folder::open(&folder, config.shards)
        .with_context(|| format!("open the certificates in {}", folder.display()))?;
    if config.insecure_stream {
        return Ok(Security {
            streams: None,
            peers: None,
            metrics: Vec::new(),
            files: None,
        });
    }
    let identity = Identity::Operator(config.ordinal().into());
    let authority = Arc::new(authority);
    let credentials = Credentials::renewing(Arc::clone(&authority), identity)?;
    Ok(Security {
        files: Some((authority, folder)),
        metrics: vec![credentials.metrics()],
        streams: Some(StreamTls {
            credentials: credentials.clone(),
            signer: None,
        }),
        peers: Some(credentials),
    })
}

async fn from_secret(config: &Config, client: &Client, pool: &str) -> anyhow::Result<Security> {
    let settings = operator_identity::kube::Settings {
        shard_account: config.shard_service_account.clone(),
        pool: pool.to_owned(),
        secret: config.object_name("ca"),
        trust: config.object_name("trust"),
        ..operator_identity::kube::Settings::new(
            config.namespace()?,
            config.ordinal().into(),
            config.tls_dir(),
        )
    };
    let opened = operator_identity::kube::open(client.clone(), &settings)
        .await
        .context("open the CA and issue the certificate of this replica")?;
    let metrics = vec![opened.credentials.metrics(), opened.signer.metrics()];
    let streams = (!config.insecure_stream).then(|| StreamTls {
        credentials: opened.credentials.clone(),
        signer: Some(opened.signer),
    });
    Ok(Security {
        streams,
        peers: Some(opened.credentials),
        metrics,
        files: None,
    })
}
