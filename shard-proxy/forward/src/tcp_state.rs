//! What the kernel knows about the peer of a TCP connection. A socket accepts bytes long before they arrive.

use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};
use tokio::net::TcpStream;

use crate::timer::Timer;

/// Reads the state of a socket that something else owns. It must not outlive that socket.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TcpProbe(RawFd);

/// The start of `struct tcp_info` in `linux/tcp.h`, as of Linux 4.6. The crate `libc` lacks its later fields.
#[derive(Default)]
#[repr(C)]
pub(crate) struct TcpState {
    state: u8,
    _congestion_state: u8,
    /// Timeouts in a row of the oldest segment.
    retransmits: u8,
    /// Probes in a row without an answer.
    probes: u8,
    _to_ato: [u32; 3],
    segment_bytes: u32,
    _rcv_mss: u32,
    unacknowledged_segments: u32,
    _to_last_data_recv: [u32; 7],
    last_acknowledgement_ms: u32,
    _to_max_pacing_rate: [u32; 15],
    acknowledged_bytes: u64,
    _to_segs_in: [u32; 4],
    unsent_bytes: u32,
    _min_rtt: u32,
}

const _: () = assert!(std::mem::offset_of!(TcpState, unsent_bytes) == 144);

impl TcpProbe {
    pub(crate) fn of(socket: &TcpStream) -> Self {
        Self(socket.as_raw_fd())
    }

    /// If the kernel does not tell, nothing seems to be on its way.
    #[allow(unsafe_code)] // neither rustix nor socket2 has this option
    pub(crate) fn state(self) -> TcpState {
        let (mut state, mut length) = (
            TcpState::default(),
            size_of::<TcpState>() as libc::socklen_t,
        );
        let (level, place) = (libc::IPPROTO_TCP, (&raw mut state).cast());
        // SAFETY: the kernel writes at most `length` bytes, and all values of the fields are valid.
        unsafe { libc::getsockopt(self.0, level, libc::TCP_INFO, place, &raw mut length) };
        state
    }

    /// Returns after at most `limit` without an acknowledgement. [`keep_alive`] covers only the idle connection.
    ///
    /// `TCP_USER_TIMEOUT` would also end the connection of a peer that exists, but reads nothing for that time.
    pub(crate) async fn peer_disappears(self, limit: Duration) {
        loop {
            Timer::after(limit / 7).await;
            if self.state().is_silent_for(limit - limit / 7) {
                return;
            }
        }
    }
}

impl TcpState {
    /// Whether the connection was reset, has timed out, or has ended in both directions.
    pub(crate) fn is_closed(&self) -> bool {
        const TCP_CLOSE: u8 = 7;
        self.state == TCP_CLOSE
    }

    /// It grows while the peer receives.
    pub(crate) fn acknowledged_bytes(&self) -> u64 {
        self.acknowledged_bytes
    }

    /// The bytes that have not left yet.
    pub(crate) fn unsent_bytes(&self) -> u64 {
        self.unsent_bytes.into()
    }

    /// At least the bytes that the peer has not acknowledged. Each sent segment counts as a full one.
    pub(crate) fn pending_bytes(&self) -> u64 {
        self.unsent_bytes()
            + u64::from(self.unacknowledged_segments) * u64::from(self.segment_bytes)
    }

    /// Whether more is on its way than the last small frames of a connection.
    pub(crate) fn has_more_than_a_segment(&self) -> bool {
        self.pending_bytes() > self.segment_bytes.into()
    }

    /// Whether the kernel has repeated a segment or a probe, and has had no answer for this time.
    pub(crate) fn is_silent_for(&self, time: Duration) -> bool {
        (self.retransmits > 0 || self.probes > 1)
            && Duration::from_millis(self.last_acknowledgement_ms.into()) >= time
    }
}

/// Makes the kernel probe a connection after `idle`, and end it if the peer is silent for `limit`. Both are whole seconds.
pub(crate) fn keep_alive(socket: &TcpStream, idle: Duration, limit: Duration) {
    const PROBES: u32 = 3;
    let probes = TcpKeepalive::new()
        .with_time(idle)
        .with_interval((limit - idle) / PROBES)
        .with_retries(PROBES);
    if let Err(error) = SockRef::from(socket).set_tcp_keepalive(&probes) {
        tracing::debug!(%error, "the connection cannot be probed");
    }
}
