//! Congestion control, which must not hold back the frame that closes a connection.
//!
//! quinn treats that frame like the data that waits before it. The client of a download would then learn of the end only at its idle timeout.

use std::cell::Cell;
use std::sync::Arc;
use std::time::Instant;

use quinn_proto::congestion::{Controller, ControllerFactory, CubicConfig};

/// quinn does not pace a window of more than 32 bits.
const UNLIMITED_WINDOW_BYTES: u64 = 1 << 33;

thread_local! {
    /// Set within [`lift_limits`]. quinn also builds a controller for each new address of a client.
    static IS_LIFTING: Cell<bool> = const { Cell::new(false) };
}

/// Builds quinn's default controller, except for [`lift_limits`].
pub(crate) struct Congestion;

impl ControllerFactory for Congestion {
    fn build(self: Arc<Self>, now: Instant, mtu: u16) -> Box<dyn Controller> {
        let mut config = CubicConfig::default();
        if IS_LIFTING.get() {
            config.initial_window(UNLIMITED_WINDOW_BYTES);
        }
        Arc::new(config).build(now, mtu)
    }
}

/// Call it only to close the connection, which then sends no more data.
pub(super) fn lift_limits(quic: &mut quinn_proto::Connection, now: Instant) {
    IS_LIFTING.set(true);
    quic.path_changed(now);
    IS_LIFTING.set(false);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_controller_for_a_new_address_has_the_usual_window() {
        let factory = Arc::new(Congestion);
        for _ in 0..2 {
            let controller = Arc::clone(&factory).build(Instant::now(), 1200);
            assert_eq!(controller.window(), 12_000);
        }
    }
}
