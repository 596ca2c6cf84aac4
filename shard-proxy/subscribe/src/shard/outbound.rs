//! Messages to the operator.

use api::{GatewayKey, Revision};
use api_snapshot::{GatewayEntryKey, encode};
use api_wire::delivery::{self, FromShard, from_shard};

use crate::PrepareFailure;

pub(super) fn from_shard(message: from_shard::Message) -> FromShard {
    FromShard {
        message: Some(message),
    }
}

pub(super) fn prepared(gateway: &GatewayKey, revision: Revision) -> FromShard {
    from_shard(from_shard::Message::Prepared(delivery::Prepared {
        gateway: Some(gateway.into()),
        revision: revision.0,
    }))
}

pub(super) fn acknowledged(gateway: &GatewayKey, revision: Revision) -> FromShard {
    from_shard(from_shard::Message::Acknowledged(delivery::Acknowledged {
        gateway: Some(gateway.into()),
        revision: revision.0,
    }))
}

pub(super) fn facts_applied(revision: Revision) -> FromShard {
    from_shard(from_shard::Message::FactsApplied(delivery::FactsApplied {
        revision: revision.0,
    }))
}

pub(super) fn resync(gateway: Option<&GatewayKey>, active: Revision, reason: String) -> FromShard {
    from_shard(from_shard::Message::Resync(delivery::Resync {
        gateway: gateway.map(Into::into),
        reason,
        active: active.0,
    }))
}

/// Refuses a revision because its sockets cannot be bound or its table cannot be served.
pub(super) fn failed(
    gateway: &GatewayKey,
    revision: Revision,
    failure: PrepareFailure,
) -> FromShard {
    let reason = match (failure.port_unavailable, failure.is_for_http3) {
        (true, true) => delivery::RefusedReason::Http3PortUnavailable,
        (true, false) => delivery::RefusedReason::PortUnavailable,
        (false, _) => delivery::RefusedReason::Unreadable,
    };
    let listener = failure.listener.map(GatewayEntryKey::Listener);
    from_shard(from_shard::Message::Refused(delivery::Refused {
        gateway: Some(gateway.into()),
        revision: revision.0,
        reason: reason.into(),
        message: failure.message,
        entry: listener.as_ref().map(encode).unwrap_or_default(),
    }))
}

/// Refuses a revision because an entry cannot be decoded.
pub(super) fn unreadable(
    gateway: &GatewayKey,
    revision: Revision,
    entry: Vec<u8>,
    message: String,
) -> FromShard {
    from_shard(from_shard::Message::Refused(delivery::Refused {
        gateway: Some(gateway.into()),
        revision: revision.0,
        reason: delivery::RefusedReason::Unreadable.into(),
        message,
        entry,
    }))
}
