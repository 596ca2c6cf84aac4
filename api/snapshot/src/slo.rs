//! The counts from which error budgets are computed.

use std::iter::Sum;
use std::ops::AddAssign;

use api::{GatewayKey, RouteKey};
use minicbor::{Decode, Encode};
use serde::Serialize;

/// Time for the head of a response without a setting, milliseconds.
pub const DEFAULT_LATENCY_MS: u32 = 500;

/// A service level indicator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sli {
    /// The part of the requests that do not fail.
    Availability,
    /// The part of the requests that are not slow.
    Latency,
}

impl Sli {
    /// All indicators.
    pub const ALL: [Self; 2] = [Self::Availability, Self::Latency];

    /// Its name in metrics and statuses.
    pub fn label(self) -> &'static str {
        match self {
            Self::Availability => "availability",
            Self::Latency => "latency",
        }
    }
}

/// Numbers of requests. A request can be both failed and slow.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct RequestCounts {
    /// All requests.
    #[n(0)]
    pub total: u64,
    /// Bad for [`Sli::Availability`].
    #[n(1)]
    pub failed: u64,
    /// Bad for [`Sli::Latency`].
    #[n(2)]
    pub slow: u64,
}

impl RequestCounts {
    /// The bad requests for an indicator.
    pub fn bad(self, sli: Sli) -> u64 {
        match sli {
            Sli::Availability => self.failed,
            Sli::Latency => self.slow,
        }
    }

    /// The increase since earlier counts; never negative.
    #[must_use]
    pub fn since(self, earlier: Self) -> Self {
        self.combine(earlier, u64::saturating_sub)
    }

    pub(crate) fn combine(self, other: Self, with: fn(u64, u64) -> u64) -> Self {
        Self {
            total: with(self.total, other.total),
            failed: with(self.failed, other.failed),
            slow: with(self.slow, other.slow),
        }
    }
}

impl AddAssign for RequestCounts {
    fn add_assign(&mut self, other: Self) {
        *self = self.combine(other, u64::saturating_add);
    }
}

impl Sum for RequestCounts {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, next| {
            sum.combine(next, u64::saturating_add)
        })
    }
}

/// The requests of a shard since its previous batch. Several reports repeat a batch, because the leader reads only the newest report.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
pub struct RequestBatch {
    /// Differs from that of the previous batch, also after a restart.
    #[n(0)]
    pub id: u64,
    /// The Gateways with requests.
    #[n(1)]
    pub gateways: Vec<(GatewayKey, RequestCounts)>,
    /// The busiest routes, each with the position of its Gateway in `gateways`. They are only displayed.
    #[cbor(n(2), default, skip_if = "Vec::is_empty")]
    pub routes: Vec<(u16, RouteKey, RequestCounts)>,
    /// The part of `gateways` that went to the routes of other tenants, by position. It counts for their error budgets instead.
    #[cbor(n(3), default, skip_if = "Vec::is_empty")]
    pub of_guests: Vec<(u16, RequestCounts)>,
    /// What the clients of `routes` have got.
    #[cbor(n(4), default, skip_if = "Vec::is_empty")]
    pub responses: Vec<crate::responses::RouteResponses>,
    /// What the other clients have got. Their Gateways need not be in `gateways`.
    #[cbor(n(5), default, skip_if = "Vec::is_empty")]
    pub listeners: Vec<crate::responses::ListenerCount>,
}

/// The requests of a Gateway within the window of its error budget, from which a new leader continues. Shards do not get it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode, Serialize)]
pub struct RequestHistory {
    /// The counts of each day with requests, by days since the Unix epoch, ascending.
    #[n(0)]
    pub days: Vec<(i64, RequestCounts)>,
    /// While a budget is exhausted: the message of the condition.
    #[n(1)]
    pub exhausted: Option<String>,
}

impl RequestHistory {
    /// Adds the days of a backup. Of a day that both have, the larger count stays, so that a second call changes nothing.
    pub fn merge(&mut self, saved: &Self) {
        self.days.extend(&saved.days);
        self.days
            .sort_by_key(|(day, counts)| (*day, std::cmp::Reverse(counts.total)));
        self.days.dedup_by_key(|(day, _)| *day);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_backup_adds_its_days_once_and_keeps_the_newer_ones() {
        let history = |days: &[(i64, u64)]| {
            let counts = |total| RequestCounts {
                total,
                ..RequestCounts::default()
            };
            let days = days
                .iter()
                .map(|(day, total)| (*day, counts(*total)))
                .collect();
            RequestHistory {
                days,
                exhausted: None,
            }
        };
        let mut current = history(&[(2, 1), (3, 30)]);
        for _ in 0..2 {
            current.merge(&history(&[(1, 10), (2, 20)]));
            assert_eq!(current, history(&[(1, 10), (2, 20), (3, 30)]));
        }
    }
}
