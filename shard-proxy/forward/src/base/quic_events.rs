//! Counts what the UDP sockets for HTTP/3 do.

/// The description of `names::QUIC_EVENTS` explains each.
#[derive(Debug, Clone, Copy)]
pub(crate) enum QuicEvent {
    Connected,
    Ignored,
    QueueFull,
    Retry,
    SendBlocked,
}

impl QuicEvent {
    /// In the order of the variants.
    pub(crate) const LABELS: [&str; 5] = [
        "connected",
        "ignored",
        "queue_full",
        "retry",
        "send_blocked",
    ];
}
