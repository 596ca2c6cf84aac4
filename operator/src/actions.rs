//! What `shardway backup`, `restore` and `recover` ask of a replica.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use api_snapshot::Epoch;
use api_snapshot::backup::{BACKUP_BYTES_MAX, Backup};
use api_snapshot::permit::{self, PERMIT_ANNOTATION, PERMIT_FILE};
use api_telemetry::Chain;
use api_telemetry::admin::{Actions, PendingAction, Reply};
use bytes::Bytes;
use http::StatusCode;
use k8s_openapi::api::core::v1::Pod;
use kube::{Api, ResourceExt};
use operator_consensus::Log;
use operator_peers::members::VersionedTable;
use operator_pipeline::{Output, ReplicatedState, RestoreRequest};
use tokio::sync::{mpsc, oneshot};

use crate::replica::Members;

/// Time for the pipeline to restore a backup.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(120);
const PATHS: [&str; 4] = [
    "/api/v1/backup",
    "/api/v1/restore",
    "/api/v1/recover",
    "/api/v1/check-recovery",
];

pub(crate) struct AdminActions {
    pub(crate) data: PathBuf,
    /// The pods of this namespace, and the name of this one.
    pub(crate) pod: Option<(Api<Pod>, String)>,
    pub(crate) installation: String,
    pub(crate) state: ReplicatedState,
    pub(crate) log: Arc<dyn Log<Output>>,
    pub(crate) restores: mpsc::Sender<RestoreRequest>,
    /// Set for a Raft group.
    pub(crate) members: Option<Members>,
}

impl Actions for AdminActions {
    fn permits<'a>(&'a self, token: &'a str) -> PendingAction<'a, Result<bool, String>> {
        Box::pin(async { Ok(self.permit().await? == Some(permit::digest(token))) })
    }

    fn is_query(&self, path: &str) -> bool {
        path.starts_with("/api/v1/") && !PATHS.contains(&path)
    }

    fn body_bytes_max(&self) -> usize {
        BACKUP_BYTES_MAX
    }

    fn run<'a>(&'a self, path: &'a str, body: Bytes) -> PendingAction<'a, Reply> {
        Box::pin(async move {
            let result = match path {
                "/api/v1/backup" => self.backup().await,
                "/api/v1/restore" => self.restore(body).await.map(|()| Vec::new()),
                "/api/v1/recover" => self.recover(false).await.map(|()| Vec::new()),
                // A parameter would make an older replica recover.
                "/api/v1/check-recovery" => self.recover(true).await.map(|()| Vec::new()),
                _ => return Reply::not_found(&PATHS),
            };
            tracing::info!(
                path,
                refusal = result.as_ref().err(),
                "action of an administrator"
            );
            result.map_or_else(
                |refusal| Reply::text(StatusCode::CONFLICT, refusal),
                Reply::bytes,
            )
        })
    }
}

impl AdminActions {
    async fn permit(&self) -> Result<Option<String>, String> {
        let Some((pods, name)) = &self.pod else {
            return Ok(std::fs::read_to_string(self.data.join(PERMIT_FILE)).ok());
        };
        let pod = pods.get(name).await;
        let pod = pod.map_err(|error| format!("read the pod {name}: {}", Chain(&error)))?;
        Ok(pod.annotations().get(PERMIT_ANNOTATION).cloned())
    }

    async fn backup(&self) -> Result<Vec<u8>, String> {
        if self.state.snapshot.read().epoch() == Epoch::NONE {
            return Err("the operator has no state yet; see `shardway status`".into());
        }
        let (state, installation) = (self.state.clone(), self.installation.clone());
        let bytes = tokio::task::spawn_blocking(move || state.backup(&installation).to_bytes());
        let bytes = bytes.await.map_err(|error| error.to_string())?;
        match bytes.len() <= BACKUP_BYTES_MAX {
            true => Ok(bytes),
            false => Err(format!(
                "the backup would have more than {BACKUP_BYTES_MAX} bytes, and could not be restored"
            )),
        }
    }

    async fn restore(&self, bytes: Bytes) -> Result<(), String> {
        let backup = tokio::task::spawn_blocking(move || Backup::from_bytes(&bytes)).await;
        let mut backup = backup
            .map_err(|error| error.to_string())?
            .map_err(|error| error.to_string())?;
        if backup.installation != self.installation {
            return Err(format!(
                "the backup belongs to another installation ({}); this is {}. Use a backup of this one",
                backup.installation, self.installation
            ));
        }
        // Entries must come from objects, whose references were checked.
        backup.retain_exportable();
        let (reply, result) = oneshot::channel();
        self.restores
            .try_send((backup, reply))
            .map_err(|_| "another restore is in progress")?;
        let result = tokio::time::timeout(RESTORE_TIMEOUT, result)
            .await
            .ok()
            .and_then(Result::ok);
        result.unwrap_or_else(|| Err("the restore has not ended; see `shardway status`".into()))
    }

    /// Announces the recovery in the member table. The reconciler of the members continues from there.
    async fn recover(&self, is_dry_run: bool) -> Result<(), String> {
        let Some(Members { store, ordinal }) = &self.members else {
            return Err(
                "this operator has no Raft group, so there is no majority to recover".into(),
            );
        };
        if self.log.leadership().borrow().leader.is_some() {
            return Err(
                "the operator has a leader, so its majority lives; nothing was changed".into(),
            );
        }
        if self.state.snapshot.read().epoch() == Epoch::NONE {
            return Err("this replica has no state. Start a replica that has its volume; if none can come back, delete their volumes and pods".into());
        }
        let found = store
            .get()
            .await
            .map_err(|error| Chain(&error).to_string())?;
        let VersionedTable { mut table, version } = found.ok_or(
            "the member table does not exist; restore it, or delete the volumes of all replicas",
        )?;
        if table.recovering.replace(*ordinal) == Some(*ordinal) {
            return Err("this replica is already recovering; wait 30 s".into());
        }
        if is_dry_run {
            return Ok(());
        }
        store
            .put(&table, Some(&version))
            .await
            .map_err(|error| Chain(&error).to_string())
    }
}
