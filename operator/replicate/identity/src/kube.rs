//! The identity of a replica in a cluster: the CA is in a Secret, the trust bundle in a ConfigMap, and the API server reviews
//! tokens.

mod objects;
mod settings;
mod tokens;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use api::Backoff;
use api_telemetry::Chain;
use kube::Client;

use crate::files::file_error;
use crate::folder::{read_ca, write_ca};
use crate::{Authority, Credentials, Identity, IdentityError, ShardPods, Signer};
use objects::Objects;
pub use settings::Settings;
pub use tokens::AUDIENCE;
use tokens::KubeReviewer;

/// Time for the API server at the start, if the replica has a copy of the CA on its disk.
const START_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause between two attempts at start if there is no copy on disk.
const RETRY: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(10));
/// Time between two reconciliations of the Secret and the ConfigMap.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(300);
/// Time until the next reconciliation after a failed one.
const RECONCILE_RETRY: Duration = Duration::from_secs(15);
/// Timeout for the Secret, and again for the ConfigMap. Each can need a read, a write and another
/// read, and the API server allows a request 60 s.
const RECONCILE_TIMEOUT: Duration = Duration::from_secs(3 * 65);

/// The identity of a replica.
#[derive(Clone)]
pub struct Opened {
    /// The CA.
    pub authority: Arc<Authority>,
    /// The certificate of this replica.
    pub credentials: Credentials,
    /// Signs certificates for shards.
    pub signer: Signer,
}

/// Loads the CA or generates it, and issues the certificate of this replica.
///
/// The Secret has priority. If the API server does not answer, the copy on disk is used; without a copy, this function waits
/// for the API server. A task then reconciles the Secret, the ConfigMap and the copy until the process ends.
///
/// # Errors
/// [`IdentityError`] if the folder cannot be created or the certificate cannot be issued.
pub async fn open(client: Client, settings: &Settings) -> Result<Opened, IdentityError> {
    let folder = &settings.folder;
    std::fs::create_dir_all(folder).map_err(file_error("create", folder))?;
    let objects = Objects::new(client.clone(), settings);
    let authority = Arc::new(load_ca(&objects, folder).await);
    let identity = Identity::Operator(settings.ordinal);
    let credentials = Credentials::renewing(Arc::clone(&authority), identity)?;
    let pods = ShardPods {
        account: format!(
            "system:serviceaccount:{}:{}",
            settings.namespace, settings.shard_account
        ),
        pool: settings.pool.clone(),
    };
    let reviewer = Arc::new(KubeReviewer::new(client));
    let signer = Signer::new(Arc::clone(&authority), reviewer, pods);
    let task = reconcile(objects, Arc::clone(&authority), folder.clone());
    api_telemetry::task::spawn_loop("ca", task);
    Ok(Opened {
        authority,
        credentials,
        signer,
    })
}

async fn load_ca(objects: &Objects, folder: &Path) -> Authority {
    let copy = read_copy(folder);
    let limit = if copy.is_some() {
        START_TIMEOUT
    } else {
        RECONCILE_TIMEOUT
    };
    let mut failures = 0_u32;
    loop {
        let loaded = objects.load_or_create(copy.as_ref());
        let error: Box<dyn std::error::Error + Send + Sync> =
            match tokio::time::timeout(limit, loaded).await {
                Ok(Ok(authority)) => {
                    write_copy(&authority, folder);
                    return authority;
                }
                Ok(Err(error)) => error.into(),
                Err(elapsed) => elapsed.into(),
            };
        let error = Chain(&*error).to_string();
        if let Some(copy) = copy {
            tracing::warn!(%error, "secret of the CA not read; using the copy on disk");
            return copy;
        }
        tracing::warn!(%error, "secret of the CA not read; waiting for the API server");
        tokio::time::sleep(RETRY.delay(failures)).await;
        failures = failures.saturating_add(1);
    }
}

/// Takes over a new CA from the Secret, restores a deleted Secret, and publishes the trust bundle; repeats this forever.
async fn reconcile(objects: Objects, authority: Arc<Authority>, folder: PathBuf) {
    loop {
        let reconciled = async {
            authority.replace(&in_time(objects.load_or_create(Some(&authority))).await?);
            // A volume that hangs must not block a worker of the runtime. With a timeout, each round would block another thread.
            let (copied, folder) = (Arc::clone(&authority), folder.clone());
            let _ = tokio::task::spawn_blocking(move || write_copy(&copied, &folder)).await;
            in_time(objects.publish(&authority.trust_bundle_pem())).await
        };
        let pause = if let Err(error) = reconciled.await {
            tracing::warn!(error, "CA not reconciled; trying again");
            RECONCILE_RETRY
        } else {
            RECONCILE_INTERVAL
        };
        tokio::time::sleep(pause).await;
    }
}

/// Limits the time of requests to the API server. The error is for the log.
async fn in_time<T, E: std::error::Error + 'static>(
    requests: impl Future<Output = Result<T, E>>,
) -> Result<T, String> {
    match tokio::time::timeout(RECONCILE_TIMEOUT, requests).await {
        Ok(result) => result.map_err(|error| Chain(&error).to_string()),
        Err(elapsed) => Err(elapsed.to_string()),
    }
}

/// Reads the copy of the CA on disk. Returns `None` if it is missing or damaged.
fn read_copy(folder: &Path) -> Option<Authority> {
    match read_ca(folder) {
        Ok(authority) => Some(authority),
        Err(IdentityError::File { .. }) => None,
        Err(error) => {
            tracing::warn!(error = %Chain(&error), folder = %folder.display(), "copy of the CA on disk ignored");
            None
        }
    }
}

/// Updates the copy of the CA on disk. A failure is only logged: the copy is needed only if the API server does not answer at
/// the next start.
fn write_copy(authority: &Authority, folder: &Path) {
    let is_equal = |copy: Authority| {
        copy.trust_bundle_pem() == authority.trust_bundle_pem()
            && copy.key_pem() == authority.key_pem()
    };
    if read_ca(folder).is_ok_and(is_equal) {
        return;
    }
    if let Err(error) = write_ca(authority, folder) {
        tracing::warn!(error = %Chain(&error), "copy of the CA on disk not written");
    }
}

#[cfg(test)]
mod tests;
