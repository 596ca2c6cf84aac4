//! The rules of a route in their encoding.

use api_snapshot::{Encoded, GatewayEntry, decode, encode};

/// The rules of a route for one Gateway, sorted by their position in the route.
///
/// There is one for each route, and a [`GatewayEntry`] needs about ten times as much memory as its encoding.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EncodedRules(Box<[u8]>);

impl EncodedRules {
    pub(super) fn new(rules: &Vec<(u16, GatewayEntry)>) -> Self {
        Self(encode(rules).into())
    }

    /// Size in bytes.
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    /// Each position with the encoding of its rule.
    pub(super) fn split(&self) -> Vec<(u16, Encoded<'_>)> {
        decode("rules", &self.0).unwrap_or_default()
    }

    pub(super) fn decode(&self) -> Vec<(u16, GatewayEntry)> {
        // It cannot fail, because `new` has encoded the bytes.
        decode("rules", &self.0).unwrap_or_default()
    }
}
