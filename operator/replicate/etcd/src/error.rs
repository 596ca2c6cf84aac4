//! Errors of the store.

use std::path::PathBuf;

/// A request to etcd has failed, or its content cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum EtcdError {
    /// The request may have taken effect.
    #[error(
        "etcd does not answer: {0}; check its address, its health, and that ca.crt exists only if etcd uses TLS and fits its certificate"
    )]
    Unavailable(String),
    /// Wrong credentials, or a missing right.
    #[error(
        "etcd refuses the operator: {0}; correct the username and password, and let that user read and write the prefix"
    )]
    Refused(String),
    /// The quota is exhausted.
    #[error(
        "the quota of etcd is exhausted; compact and defragment it, then run `etcdctl alarm disarm`"
    )]
    NoSpace,
    /// A file with credentials is unusable.
    #[error("use {}: {reason}", file.display())]
    Credentials {
        /// The file.
        file: PathBuf,
        /// The cause and the fix.
        reason: String,
    },
    /// The prefix has the data of another installation.
    #[error(
        "the prefix belongs to another installation ({owner}); use another prefix, or delete the key {key} if this installation replaces that one"
    )]
    OtherInstallation {
        /// As [`Config::installation`](crate::Config::installation).
        owner: String,
        /// The key that names it.
        key: String,
    },
    /// A value cannot be decrypted.
    #[error(
        "the value of {0} was sealed with another key, or was altered; use the key that wrote it, or another prefix"
    )]
    Sealed(String),
    /// Entries are missing, or the state machine refuses a snapshot.
    #[error("the log in etcd cannot be read: {0}")]
    Unreadable(String),
    /// Another replica leads, or the log has other entries than this replica.
    #[error("this replica has lost the leadership")]
    Deposed,
}

impl EtcdError {
    /// Whether only a person can fix it.
    pub(crate) fn is_lasting(&self) -> bool {
        !matches!(self, Self::Unavailable(_) | Self::NoSpace | Self::Deposed)
    }
}

impl From<etcd_client::Error> for EtcdError {
    fn from(error: etcd_client::Error) -> Self {
        use tonic::Code::{InvalidArgument, PermissionDenied, ResourceExhausted};
        let etcd_client::Error::GRpcStatus(status) = &error else {
            return Self::Unavailable(api_telemetry::Chain(&error).to_string());
        };
        let message = status.message().to_owned();
        let is_about_user = ["authentication failed", "user name is empty"]
            .iter()
            .any(|text| message.contains(text));
        match status.code() {
            ResourceExhausted if message.contains("database space") => Self::NoSpace,
            PermissionDenied => Self::Refused(message),
            _ if message.contains("authentication is not enabled") => Self::Refused(message),
            InvalidArgument if is_about_user => Self::Refused(message),
            _ => {
                let cause = std::error::Error::source(status)
                    .map(|cause| api_telemetry::Chain(cause).to_string());
                Self::Unavailable(cause.unwrap_or(message))
            }
        }
    }
}
