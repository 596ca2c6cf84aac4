//! Names of the objects and of the identity.

use std::path::PathBuf;

/// Names of the objects and of the identity.
#[derive(Debug, Clone)]
pub struct Settings {
    /// Namespace of the operator and its shards.
    pub namespace: String,
    /// Ordinal of this replica's pod.
    pub ordinal: u64,
    /// Folder for the copy of the CA on disk. It is created if it is missing.
    pub folder: PathBuf,
    /// Name of the shards' service account.
    pub shard_account: String,
    /// Name of the ShardPool.
    pub pool: String,
    /// Name of the Secret with the CA: `ca.pem`, `ca.key`.
    pub secret: String,
    /// Name of the ConfigMap with the trust bundle: `ca.pem`. Shards mount it.
    pub trust: String,
}

impl Settings {
    /// Uses the default names: Secret `shardway-ca`, ConfigMap `shardway-trust`, service account `shardway-shard`, pool
    /// `default`.
    pub fn new(namespace: &str, ordinal: u64, folder: PathBuf) -> Self {
        Self {
            namespace: namespace.to_owned(),
            ordinal,
            folder,
            shard_account: "shardway-shard".into(),
            pool: "default".into(),
            secret: "shardway-ca".into(),
            trust: "shardway-trust".into(),
        }
    }
}
