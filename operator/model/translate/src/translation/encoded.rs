//! The rules of a route in their encoding.

use api_snapshot::{GatewayEntry, decode, encode, encoded_len};

/// The rules of a route for one Gateway, sorted by their position in the route. Each has its position and its length before it, so that a new
/// leader finds the rules without parsing them.
///
/// There is one for each route, and a [`GatewayEntry`] needs about ten times as much memory as its encoding.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EncodedRules(Box<[u8]>);

impl EncodedRules {
    pub(super) fn new(rules: &[(u16, GatewayEntry)]) -> Self {
        let framed = rules.iter().map(|(position, rule)| {
            let rule = encode(rule);
            // A Raft entry has less than 4 GiB.
            [
                &position.to_le_bytes()[..],
                &(rule.len() as u32).to_le_bytes(),
                &rule,
            ]
            .concat()
        });
        Self(Vec::from_iter(framed).concat().into())
    }

    /// The size that counts for the limit of a namespace: that of a CBOR list of pairs, bytes.
    pub(super) fn budget_bytes(&self) -> usize {
        let pairs = self
            .split()
            .map(|(position, rule)| 1 + encoded_len(&position) + rule.len());
        encoded_len(&self.split().count()) + pairs.sum::<usize>()
    }

    /// Each position with the encoding of its rule.
    pub(super) fn split(&self) -> impl Iterator<Item = (u16, &[u8])> {
        let mut rest = &*self.0;
        std::iter::from_fn(move || {
            let (position, after) = rest.split_first_chunk()?;
            let (length, after) = after.split_first_chunk()?;
            let rule;
            (rule, rest) = after.split_at(u32::from_le_bytes(*length) as usize);
            Some((u16::from_le_bytes(*position), rule))
        })
    }

    pub(super) fn decode(&self) -> Vec<(u16, GatewayEntry)> {
        // It cannot fail, because `new` has encoded the bytes.
        self.split()
            .filter_map(|(position, rule)| Some((position, decode("rule", rule).ok()?)))
            .collect()
    }
}
