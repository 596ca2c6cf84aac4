//! What the kernel knows about the peer of a TCP connection. A socket accepts bytes long before they arrive.

use std::net::TcpStream;
use std::os::fd::{AsRawFd, RawFd};
use std::time::Duration;

use socket2::{SockRef, TcpKeepalive};

use crate::base::timer::Timer;

/// Checks of a peer within the time that it can be silent.
const CHECKS: u32 = 7;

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

    /// All fields are 0 if the call fails.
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

    /// The value that [`TcpState::acknowledged_bytes`] reaches when the peer has all that the socket has accepted so far.
    #[allow(unsafe_code)] // neither rustix nor socket2 has this request
    pub(crate) fn written_bytes(self) -> u64 {
        // In this order, an acknowledgement between the two calls cannot make the result too large.
        let (acknowledged, mut queued) = (self.state().acknowledged_bytes, 0_u32);
        // SAFETY: the request writes one `int`.
        unsafe { libc::ioctl(self.0, libc::TIOCOUTQ, &raw mut queued) };
        acknowledged + u64::from(queued)
    }

    /// Makes the kernel probe a peer that reads nothing often enough to notice its loss within `limit`. Before Linux 6.15, this has no
    /// effect, and the probes come only every 2 minutes.
    #[allow(unsafe_code)] // neither rustix nor socket2 has this option
    pub(crate) fn probe_closed_window_within(self, limit: Duration) {
        const TCP_RTO_MAX_MS: libc::c_int = 44;
        // Two probes must fail in time. A shorter pause would make the kernel give up a peer with a shrunk window too soon.
        let pause_ms = (limit / 3).as_millis().clamp(1000, 120_000) as libc::c_int;
        let (value, length) = (
            (&raw const pause_ms).cast(),
            size_of_val(&pause_ms) as libc::socklen_t,
        );
        // SAFETY: the kernel reads `length` bytes.
        unsafe { libc::setsockopt(self.0, libc::IPPROTO_TCP, TCP_RTO_MAX_MS, value, length) };
    }

    /// Returns after at most `limit` without an acknowledgement. [`keep_alive`] covers only the idle connection.
    ///
    /// `TCP_USER_TIMEOUT` would also end the connection of a peer that exists, but reads nothing for that time.
    pub(crate) async fn acknowledgements_stop(self, limit: Duration) {
        loop {
            Timer::after(limit / CHECKS).await;
            if self.state().is_unacknowledged_for(limit - limit / CHECKS) {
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

    /// Whether neither side has ended its direction.
    pub(crate) fn is_established(&self) -> bool {
        const TCP_ESTABLISHED: u8 = 1;
        self.state == TCP_ESTABLISHED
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

    /// Whether the kernel has repeated a segment or a probe, and has had no answer for this time.
    pub(crate) fn is_unacknowledged_for(&self, time: Duration) -> bool {
        (self.retransmits > 0 || self.probes > 1)
            && Duration::from_millis(self.last_acknowledgement_ms.into()) >= time
    }
}

/// Makes the kernel probe a connection after `idle`, and end it if the peer is silent for `limit`. Both are whole seconds.
pub(crate) fn keep_alive(socket: &TcpStream, idle: Duration, limit: Duration) {
    const PROBES: u32 = 3;
    TcpProbe::of(socket).probe_closed_window_within(limit);
    let probes = TcpKeepalive::new()
        .with_time(idle)
        .with_interval((limit - idle) / PROBES)
        .with_retries(PROBES);
    if let Err(error) = SockRef::from(socket).set_tcp_keepalive(&probes) {
        tracing::debug!(%error, "the connection cannot be probed");
    }
}
