//! The settings that all endpoints of a backend share. `balance.rs` applies them.

use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use api_snapshot::backend_settings::BackendSettings;
use tokio::sync::{Mutex, Notify};

/// The BackendPolicy of a backend, with the requests that wait because of it. Variants share it.
#[derive(Debug)]
pub(super) struct EndpointPolicy {
    pub(super) settings: BackendSettings,
    pub(super) waiting: AtomicU32,
    /// Its holder is the first in the queue. The lock is fair.
    pub(super) turn: Mutex<()>,
    /// A request has ended, or the endpoints have changed.
    pub(super) freed: Notify,
}

impl EndpointPolicy {
    pub(super) fn new(settings: BackendSettings) -> Arc<Self> {
        Arc::new(Self {
            settings,
            waiting: AtomicU32::new(0),
            turn: Mutex::new(()),
            freed: Notify::new(),
        })
    }
}
