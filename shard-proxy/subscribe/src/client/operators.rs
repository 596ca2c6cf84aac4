//! The order in which the operators are tried.

use std::collections::VecDeque;
use std::net::SocketAddr;

use super::addresses::Addresses;
use super::connect::StreamError;

/// The replicas of the operator. Their names are resolved for each round.
pub(super) struct Operators {
    pub(super) addresses: Addresses,
    shard: u32,
    /// Addresses of this round that were not tried yet.
    remaining: VecDeque<SocketAddr>,
    /// Number of addresses in this round.
    total: usize,
    /// Address of the last stream. It is tried last in the next round.
    lost: Option<SocketAddr>,
}

impl Operators {
    pub(super) fn new(names: Vec<String>, shard: u32) -> Self {
        Self {
            addresses: Addresses::new(names),
            shard,
            remaining: VecDeque::new(),
            total: 0,
            lost: None,
        }
    }

    /// The next address. Resolves the names at the start of a round.
    ///
    /// # Errors
    /// [`StreamError::Resolve`] if no name has an address.
    pub(super) async fn next(&mut self) -> Result<SocketAddr, StreamError> {
        if self.remaining.is_empty() {
            let found = self.addresses.get().await?;
            self.remaining = order(found, self.shard, self.lost.take());
            self.total = self.remaining.len();
        }
        self.remaining.pop_front().ok_or(StreamError::Ended)
    }

    /// Whether this round has more than one address.
    pub(super) fn has_others(&self) -> bool {
        self.total > 1
    }

    /// Whether all addresses of this round were tried.
    pub(super) fn is_round_complete(&self) -> bool {
        self.remaining.is_empty()
    }

    /// Starts a new round after a stream that had sent the complete state. The operator of this stream is tried last.
    pub(super) fn lost(&mut self, address: SocketAddr) {
        self.remaining.clear();
        self.lost = Some(address);
    }
}

/// Sorts the addresses without duplicates, and rotates them by the shard's number. So the shards are distributed over all
/// replicas, independently of the order of DNS answers.
fn order(mut found: Vec<SocketAddr>, shard: u32, lost: Option<SocketAddr>) -> VecDeque<SocketAddr> {
    found.sort_unstable();
    found.dedup();
    let mut order = VecDeque::from(found);
    if !order.is_empty() {
        order.rotate_left(shard as usize % order.len());
    }
    if let Some(lost) = lost
        && let Some(at) = order.iter().position(|address| *address == lost)
    {
        order.remove(at);
        order.push_back(lost);
    }
    order
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn addresses(of: &[&str]) -> Vec<SocketAddr> {
        of.iter()
            .map(|text| format!("{text}:7000").parse().unwrap())
            .collect()
    }

    #[test]
    fn shards_start_at_different_replicas_for_any_order_of_dns_answers() {
        let (a, b, c) = ("10.0.0.1", "10.0.0.2", "10.0.0.3");
        let check = |shard, lost: Option<&str>, expected: &[&str]| {
            let lost = lost.map(|lost| addresses(&[lost])[0]);
            for answer in [[a, b, c, a], [c, a, b, b]] {
                let turn = order(addresses(&answer), shard, lost);
                assert_eq!(turn, addresses(expected), "{shard} {lost:?}");
            }
        };
        check(0, None, &[a, b, c]);
        check(1, None, &[b, c, a]);
        check(5, None, &[c, a, b]);
        check(1, Some(b), &[c, a, b]);
        check(1, Some("10.0.0.9"), &[b, c, a]);
        assert!(order(Vec::new(), 3, None).is_empty());
    }

    #[tokio::test]
    async fn a_round_tries_all_addresses_and_the_next_resolves_again() {
        let names = ["127.0.0.1:1", "127.0.0.1:2"].map(String::from);
        let mut operators = Operators::new(names.into(), 1);
        let mut tried = Vec::new();
        for _ in 0..4 {
            tried.push(operators.next().await.unwrap().port());
            assert!(operators.has_others());
        }
        assert_eq!(tried, [2, 1, 2, 1]);
        assert!(operators.is_round_complete());
        operators.next().await.unwrap();
        operators.lost("127.0.0.1:2".parse().unwrap());
        assert_eq!(operators.next().await.unwrap().port(), 1);
        assert!(!operators.is_round_complete());

        let mut nowhere = Operators::new(vec!["no port".into()], 0);
        let error = nowhere.next().await.unwrap_err();
        assert!(matches!(error, StreamError::Resolve { .. }), "{error}");
        let some = ["no port", "127.0.0.1:3"].map(String::from);
        let mut some = Operators::new(some.into(), 0);
        assert_eq!(some.next().await.unwrap().port(), 3);
        assert!(!some.has_others());
    }
}
