//! Counts what the shards of a sharded address pass on to each other.

/// The description of `names::HOP_EVENTS` explains each.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HopEvent {
    ConnectionPassed,
    RequestPassed,
    Served,
    Unreachable,
    Slow,
    TimedOut,
    Skipped,
    Unauthentic,
    NotHere,
    Draining,
    Full,
    Rejected,
    NoticeLost,
}

impl HopEvent {
    /// In the order of the variants.
    pub(crate) const LABELS: [&str; 13] = [
        "connection_passed",
        "request_passed",
        "served",
        "unreachable",
        "slow",
        "timeout",
        "skipped",
        "unauthentic",
        "not_here",
        "draining",
        "full",
        "rejected",
        "notice_lost",
    ];

    pub(crate) fn label(self) -> &'static str {
        Self::LABELS[self as usize]
    }
}
