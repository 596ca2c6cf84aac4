//! The rules of a route in their encoding.

use api_snapshot::{GatewayEntry, decode, encode, encoded_len};

/// The rules of a route for one Gateway, sorted by their position in the route.
///
/// There is one for each route, and a [`GatewayEntry`] needs about ten times as much memory as its
/// encoding. The rules of a route begin with the same hosts and often end with the same backends, so
/// each rule is a [`Difference`] to the one before.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct EncodedRules(Box<[u8]>);

/// An encoded rule, without the start and the end that the previous rule has too.
struct Difference<'a> {
    position: u16,
    equal_start_bytes: u16,
    equal_end_bytes: u16,
    middle: &'a [u8],
}

impl EncodedRules {
    pub(super) fn new(rules: &[(u16, GatewayEntry)]) -> Self {
        Self::of_encodings(
            rules
                .iter()
                .map(|(position, rule)| (*position, encode(rule))),
        )
    }

    fn of_encodings(rules: impl Iterator<Item = (u16, Vec<u8>)>) -> Self {
        let (mut bytes, mut previous) = (Vec::with_capacity(512), Vec::new());
        for (position, rule) in rules {
            Difference::between(&previous, position, &rule).write(&mut bytes);
            previous = rule;
        }
        // A copy, because shrinking in place can keep the larger allocation.
        Self(bytes.as_slice().into())
    }

    /// The size that counts for the limit of a namespace: that of a CBOR list of pairs, bytes.
    pub(super) fn budget_bytes(&self) -> usize {
        let pairs = self
            .differences()
            .map(|rule| 1 + encoded_len(&rule.position) + rule.whole_len());
        encoded_len(&self.differences().count()) + pairs.sum::<usize>()
    }

    /// The length of the encoding of each rule, bytes.
    pub(super) fn lengths(&self) -> impl Iterator<Item = usize> {
        self.differences().map(|rule| rule.whole_len())
    }

    /// Each position with the encoding of its rule.
    pub(super) fn split(&self) -> impl Iterator<Item = (u16, Vec<u8>)> {
        self.differences().scan(Vec::new(), |previous, difference| {
            let rule = difference.apply_to(previous);
            previous.clone_from(&rule);
            Some((difference.position, rule))
        })
    }

    pub(super) fn decode(&self) -> Vec<(u16, GatewayEntry)> {
        // It cannot fail, because `new` has encoded the bytes.
        self.split()
            .filter_map(|(position, rule)| Some((position, decode("rule", &rule).ok()?)))
            .collect()
    }

    fn differences(&self) -> impl Iterator<Item = Difference<'_>> {
        let mut rest = &*self.0;
        std::iter::from_fn(move || Difference::read(&mut rest))
    }
}

impl<'a> Difference<'a> {
    fn between(previous: &[u8], position: u16, rule: &'a [u8]) -> Self {
        let equal_start_bytes = count_equal(previous.iter().zip(rule));
        let rest = &rule[usize::from(equal_start_bytes)..];
        let equal_end_bytes = count_equal(previous.iter().rev().zip(rest.iter().rev()));
        Self {
            position,
            equal_start_bytes,
            equal_end_bytes,
            middle: &rest[..rest.len() - usize::from(equal_end_bytes)],
        }
    }

    fn apply_to(&self, previous: &[u8]) -> Vec<u8> {
        let start = &previous[..usize::from(self.equal_start_bytes)];
        let end = &previous[previous.len() - usize::from(self.equal_end_bytes)..];
        [start, self.middle, end].concat()
    }

    fn whole_len(&self) -> usize {
        usize::from(self.equal_start_bytes) + self.middle.len() + usize::from(self.equal_end_bytes)
    }

    fn write(&self, bytes: &mut Vec<u8>) {
        for number in [self.position, self.equal_start_bytes, self.equal_end_bytes] {
            bytes.extend(number.to_le_bytes());
        }
        // A Raft entry has less than 4 GiB.
        bytes.extend((self.middle.len() as u32).to_le_bytes());
        bytes.extend_from_slice(self.middle);
    }

    fn read(bytes: &mut &'a [u8]) -> Option<Self> {
        let (position, rest) = bytes.split_first_chunk()?;
        let (start, rest) = rest.split_first_chunk()?;
        let (end, rest) = rest.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let middle;
        (middle, *bytes) = rest.split_at(u32::from_le_bytes(*length) as usize);
        Some(Self {
            position: u16::from_le_bytes(*position),
            equal_start_bytes: u16::from_le_bytes(*start),
            equal_end_bytes: u16::from_le_bytes(*end),
            middle,
        })
    }
}

/// The number of equal pairs before the first other one, up to `u16::MAX`.
fn count_equal<'a>(pairs: impl Iterator<Item = (&'a u8, &'a u8)>) -> u16 {
    let equal = pairs.take_while(|(one, other)| one == other).count();
    equal.try_into().unwrap_or(u16::MAX)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Few different bytes, so that starts and ends are often equal, and overlap.
    fn encoding() -> impl Strategy<Value = Vec<u8>> {
        prop_oneof![
            20 => prop::collection::vec(0..2_u8, 0..8),
            1 => (60_000..140_000_usize).prop_map(|len| vec![0; len]),
        ]
    }

    proptest! {
        #[test]
        fn each_encoding_is_restored(rules in prop::collection::vec((any::<u16>(), encoding()), 0..6)) {
            let encoded = EncodedRules::of_encodings(rules.iter().cloned());
            prop_assert!(encoded.lengths().eq(rules.iter().map(|(_, rule)| rule.len())));
            prop_assert!(encoded.split().eq(rules));
        }
    }

    #[test]
    fn an_equal_start_and_end_are_stored_once() {
        let rule = |number: u8| (0, [&[7; 70_000][..], &[number], &[8; 100]].concat());
        let bytes = |count| EncodedRules::of_encodings((0..count).map(rule)).0.len();
        assert_eq!(bytes(2) - bytes(1), 10 + 70_001 - usize::from(u16::MAX));
    }
}
