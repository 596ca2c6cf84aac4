//! Congestion control, which must not hold back the frame that closes a connection.
//!
//! quinn treats that frame like the data that waits before it. The client of a download would then learn of the end only at its idle timeout.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;

use quinn_proto::congestion::{Controller, ControllerFactory, CubicConfig};

/// quinn does not pace a window of more than 32 bits.
const UNLIMITED_WINDOW_BYTES: u64 = 1 << 33;

/// For one connection. Its first controller is quinn's default, and the one after [`lift_limits`] has no limit.
#[derive(Default)]
pub(crate) struct Congestion {
    has_begun: AtomicBool,
}

impl ControllerFactory for Congestion {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        let mut config = CubicConfig::default();
        if self.has_begun.swap(true, Relaxed) {
            config.initial_window(UNLIMITED_WINDOW_BYTES);
        }
        Arc::new(config).build(now, mtu)
    }
}

/// Call it only to close the connection, which then sends no more data. Nothing else replaces the controller, because connections do not migrate.
pub(super) fn lift_limits(quic: &mut quinn_proto::Connection, now: Instant) {
    quic.path_changed(now);
}
