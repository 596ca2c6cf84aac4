//! Messages of the delta stream with conversions to snapshot types, and messages between replicas.
//!
//! **Invariants**
//! - Entries are sent as the bytes that the snapshot stores; this crate never encodes them again.
//! - A message without a required field is a [`WireError`], never a default value.

use api::{GatewayKey, Revision};
use api_snapshot::{CommittedDelta, GatewayDelta, Op, SetHash};

/// One module for each protobuf package.
#[allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic)]
mod generated {
    tonic::include_proto!("shardway");
}

/// Messages, client and server of the delta stream.
pub use generated::shardway::delivery::v1 as delivery;
/// Messages, client and server of the service that signs certificates for shards.
pub use generated::shardway::identity::v1 as identity;
/// Messages, client and server of the service between replicas of the operator.
pub use generated::shardway::peer::v1 as peer;

/// Largest message that either side accepts, in bytes. Larger content is sent in parts of about [`PART_BYTES`]. A part
/// holds at least one entry, and an entry is never larger than a Kubernetes object.
pub const MESSAGE_BYTES_MAX: usize = 64 * 1024 * 1024;
/// A replica whose state is older is stale, and its shards look for another one. This is the longest election timeout.
pub const STALE_AFTER: std::time::Duration = std::time::Duration::from_secs(2);
/// Bytes of keys and values after which the next part begins.
pub const PART_BYTES: usize = 1024 * 1024;

/// A message lacks a field that the protocol requires.
#[derive(Debug, thiserror::Error)]
#[error("delta stream message without {0}")]
pub struct WireError(pub &'static str);

impl From<&GatewayKey> for delivery::GatewayKey {
    fn from(key: &GatewayKey) -> Self {
        Self {
            namespace: key.namespace.to_string(),
            name: key.name.to_string(),
        }
    }
}

/// Reads a required Gateway key.
///
/// # Errors
/// [`WireError`] if it is absent.
pub fn gateway_key(key: Option<delivery::GatewayKey>) -> Result<GatewayKey, WireError> {
    let key = key.ok_or(WireError("gateway"))?;
    Ok(GatewayKey {
        namespace: key.namespace.into(),
        name: key.name.into(),
    })
}

/// Reads a required hash.
///
/// # Errors
/// [`WireError`] unless `bytes` has a length of 32.
pub fn set_hash(bytes: &[u8]) -> Result<SetHash, WireError> {
    SetHash::from_bytes(bytes).ok_or(WireError("hash of 32 bytes"))
}

/// The message for a delta that was committed at `revision`, in one part.
pub fn delta_to_wire(revision: Revision, delta: &GatewayDelta) -> delivery::CommittedDelta {
    delivery::CommittedDelta {
        gateway: Some((&delta.gateway).into()),
        base: delta.base.map(|base| base.0),
        revision: revision.0,
        ops: ops_to_wire(&delta.ops),
        hash: delta.hash.to_bytes().to_vec(),
        removed: delta.removed,
        more: false,
    }
}

/// The delta in a message whose parts were joined. Its time is unknown.
///
/// # Errors
/// [`WireError`] if a required field is absent.
pub fn delta_from_wire(
    message: delivery::CommittedDelta,
    traceparent: String,
) -> Result<CommittedDelta, WireError> {
    Ok(CommittedDelta {
        revision: Revision(message.revision),
        delta: GatewayDelta {
            gateway: gateway_key(message.gateway)?,
            base: message.base.map(Revision),
            ops: ops_from_wire(message.ops),
            hash: set_hash(&message.hash)?,
            removed: message.removed,
        },
        seen_at_us: 0,
        traceparent,
    })
}

/// Converts snapshot operations to wire operations.
pub fn ops_to_wire(ops: &[Op]) -> Vec<delivery::Op> {
    ops.iter()
        .map(|op| delivery::Op {
            key: op.key.clone(),
            value: op.value.clone(),
        })
        .collect()
}

/// Converts wire operations to snapshot operations.
pub fn ops_from_wire(ops: Vec<delivery::Op>) -> Vec<Op> {
    ops.into_iter()
        .map(|op| Op {
            key: op.key,
            value: op.value,
        })
        .collect()
}

/// Splits operations into parts of about [`PART_BYTES`]. Returns at least one part, which can be empty.
pub fn parts(ops: Vec<delivery::Op>) -> Vec<Vec<delivery::Op>> {
    let mut parts = vec![Vec::new()];
    let mut bytes = 0;
    for op in ops {
        let size = op.key.len() + op.value.as_ref().map_or(0, Vec::len);
        if bytes > 0 && bytes + size > PART_BYTES {
            parts.push(Vec::new());
            bytes = 0;
        }
        bytes += size;
        if let Some(part) = parts.last_mut() {
            part.push(op);
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_are_bounded_and_in_order() {
        let op = |n: u8, bytes: usize| delivery::Op {
            key: vec![n],
            value: Some(vec![n; bytes]),
        };
        assert_eq!(parts(Vec::new()), [Vec::new()]);
        let ops: Vec<_> = [PART_BYTES / 2, 10, PART_BYTES * 3, 10, 10]
            .into_iter()
            .zip(0..)
            .map(|(bytes, n)| op(n, bytes))
            .collect();
        let cut = parts(ops.clone());
        let sizes: Vec<usize> = cut.iter().map(Vec::len).collect();
        assert_eq!(sizes, [2, 1, 2]);
        assert_eq!(cut.concat(), ops);
    }
}
