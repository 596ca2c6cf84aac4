//! Counts what the UDP sockets for HTTP/3 do.

/// The description of `names::QUIC_EVENTS` explains each.
#[derive(Debug, Clone, Copy)]
pub(crate) enum QuicEvent {
    Connected,
    HandshakesFull,
    Ignored,
    NewAddress,
    OtherShard,
    OtherWorker,
    QueueFull,
    Retry,
    SendBlocked,
    StatelessReset,
}

impl QuicEvent {
    /// In the order of the variants.
    pub(crate) const LABELS: [&str; 10] = [
        "connected",
        "handshakes_full",
        "ignored",
        "new_address",
        "other_shard",
        "other_worker",
        "queue_full",
        "retry",
        "send_blocked",
        "stateless_reset",
    ];
}
