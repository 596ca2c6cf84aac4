//! Reads objects from the Kubernetes API server, and writes statuses and Events to it.
//!
//! ```text
//!   API server -- watch for each kind ------------> Reflector (pure) -> KubeSource -> pipeline
//!              -- watch of metadata -> NamedObjects (pure) -> GET ---^
//!   API server <- StatusWriter <- merge (pure) <- WriteScheduler (pure) <- statuses
//!              <- EventRecorder <- EventFilter (pure) <- status transitions (pure)
//! ```
//!
//! **Invariants**
//! - A list takes effect when it is complete, never in parts. Unchanged objects are not reported.
//! - A watch goes back to an older version only after a restore of etcd. A leader writes only within its lease.
//! - A slow API server is not a dead one. A request gets the time that the server allows it, a watch
//!   stays open until its successor answers, and overload causes no lists.
//! - Secrets and ConfigMaps are only read by name, when another object refers to them. The number of connections for this is
//!   limited, however many references there are. Only the metadata of the others is received.
//! - A missing CRD or permission does not delay other kinds. Objects are read as soon as it is there.
//! - A status write changes only our entries, contains only fields that the installed CRD has, and is skipped if it would
//!   change nothing.
//!
//! This crate deliberately does not know how objects relate to each other.

mod api_server;
mod client;
mod clock;
mod convert;
mod discovery;
mod event_filter;
mod events;
#[cfg(test)]
mod fake;
mod health;
mod jitter;
mod kinds;
mod lease;
mod list_watch;
mod merge;
mod named_objects;
mod read;
mod reflector;
mod schemas;
mod session;
mod source;
mod status_transition;
mod status_writer;
mod stored;
mod watch;
mod write_failures;
mod write_scheduler;

pub use api_server::{ApiServer, CaughtUp};
pub use events::{EventRecorder, EventType, Regarding};
pub use health::ApiServerHealth;
pub use kinds::resource;
pub use kube::Client;
pub use list_watch::{Collection, ListWatch, Update, WatchError, Watched};
pub use merge::own_status;
pub use operator_kubeconfig::REQUEST_TIMEOUT;
pub use schemas::Schemas;
pub use session::WatchVersions;
pub use source::{KubeBatch, KubeSource, Settings};
pub use status_writer::{Counts, StatusWriter, WriteError};
pub use stored::{RecentStatuses, StoredStatus};

/// A client for a short command. It uses the service account of the pod, or else `KUBECONFIG` or `~/.kube/config`.
///
/// # Errors
/// If there is no configuration, or it cannot be read.
pub async fn client() -> Result<Client, ClientError> {
    client_of(config().await?)
}

async fn config() -> Result<kube::Config, ClientError> {
    // rustls cannot choose a provider itself, because the dependency graph has two.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    // In the order of `kube::Config::infer`.
    operator_kubeconfig::load(None, None)
        .await
        .or_else(|of_file| {
            kube::Config::incluster()
                .map_err(|of_pod| ClientError::Config(format!("{of_file}; {of_pod}")))
        })
}

fn client_of(config: kube::Config) -> Result<Client, ClientError> {
    // The credential plugin of a kubeconfig runs in this call, and can take any time.
    api_progress::waiting(|| operator_kubeconfig::client(config, "shardway-operator"))
        .map_err(|error| ClientError::Connect(error.to_string()))
}

/// The client could not be created.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// There is no valid configuration.
    #[error(
        "find the API server: {0}; in a pod, mount a service account; elsewhere, set KUBECONFIG"
    )]
    Config(String),
    /// The configuration cannot be used.
    #[error("{0}")]
    Connect(String),
}
