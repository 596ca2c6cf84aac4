//! The requests of each Gateway and day.

use std::collections::{BTreeMap, BTreeSet};

use api::{GatewayKey, ShardId, TenantId, Timestamp};
use api_snapshot::slo::{RequestBatch, RequestCounts, RequestHistory};

use crate::{DAY_SECONDS, ErrorBudget, Objectives, Report, WINDOW_DAYS};

/// Time between two saves, seconds.
const SAVE_EVERY_SECONDS: u64 = 60;
/// Histories in one save, up to about 400 bytes each. With 10,000 active Gateways, each is saved every 10 minutes.
const SAVED_MAX: usize = 1000;

/// The leader's counts. Memory: O(Gateways × days).
#[derive(Debug, Default)]
pub struct Ledger {
    histories: BTreeMap<GatewayKey, RequestHistory>,
    last_batches: BTreeMap<ShardId, u64>,
    /// Gateways with requests that are not committed, each with the time of the first one.
    unsaved: BTreeMap<GatewayKey, Timestamp>,
    /// Gateways that are gone or have another condition. They are saved at once.
    urgent: BTreeSet<GatewayKey>,
    saved_at: Option<Timestamp>,
}

impl Ledger {
    /// Continues from the committed histories.
    pub fn restored(histories: BTreeMap<GatewayKey, RequestHistory>) -> Self {
        Self {
            histories,
            ..Self::default()
        }
    }

    /// Counts a batch, unless it repeats the previous one of this shard.
    pub fn add(&mut self, now: Timestamp, shard: ShardId, batch: &RequestBatch) {
        if self.last_batches.insert(shard, batch.id) == Some(batch.id) {
            return;
        }
        let today = now.0 / DAY_SECONDS;
        let of_guests = BTreeMap::from_iter(batch.of_guests.iter().copied());
        for (position, (gateway, counts)) in (0..=u16::MAX).zip(&batch.gateways) {
            let counts = &counts.since(of_guests.get(&position).copied().unwrap_or_default());
            let days = &mut self.histories.entry(gateway.clone()).or_default().days;
            match days.binary_search_by_key(&today, |(day, _)| *day) {
                Ok(at) => days[at].1 += *counts,
                Err(at) => days.insert(at, (today, *counts)),
            }
            self.unsaved.entry(gateway.clone()).or_insert(now);
        }
    }

    /// Computes the budgets of all `gateways`, and forgets other Gateways. Also returns those whose condition has changed. Cost: O(Gateways × days).
    pub fn evaluate(
        &mut self,
        now: Timestamp,
        gateways: BTreeMap<&GatewayKey, (TenantId, Objectives)>,
    ) -> (Report, Vec<GatewayKey>) {
        let gone = self
            .histories
            .extract_if(.., |key, _| !gateways.contains_key(key));
        self.urgent.extend(gone.map(|(key, _)| key));
        let (mut report, mut changed) = (Report::default(), Vec::new());
        for (key, (tenant, objectives)) in gateways {
            let empty = ErrorBudget {
                requests: RequestCounts::default(),
                objectives,
                exhausted_gateways: 0,
            };
            let mut budget = empty;
            if let Some(history) = self.histories.get_mut(key) {
                // In both directions, because the clock can have been wrong.
                history
                    .days
                    .retain(|(day, _)| (now.0 / DAY_SECONDS - day).abs() < WINDOW_DAYS);
                budget.requests = history.days.iter().map(|(_, counts)| *counts).sum();
                let was_exhausted = history.exhausted.is_some();
                history.exhausted = history
                    .exhausted
                    .take()
                    .filter(|_| !budget.has_recovered())
                    .or_else(|| budget.exhaustion());
                budget.exhausted_gateways = history.exhausted.is_some().into();
                if was_exhausted != history.exhausted.is_some() {
                    changed.push(key.clone());
                }
            }
            let sum = report.tenants.entry(tenant.clone()).or_insert(empty);
            sum.requests += budget.requests;
            sum.exhausted_gateways += budget.exhausted_gateways;
            report.gateways.push((key.clone(), tenant, budget));
        }
        report
            .gateways
            .sort_by(|(.., a), (.., b)| a.least_remaining().total_cmp(&b.least_remaining()));
        self.urgent.extend(changed.iter().cloned());
        (report, changed)
    }

    /// Why the budget of a Gateway is exhausted, if it is.
    pub fn exhaustion(&self, gateway: &GatewayKey) -> Option<&str> {
        self.histories.get(gateway)?.exhausted.as_deref()
    }

    /// Whether it has the history of a Gateway.
    pub fn contains(&self, gateway: &GatewayKey) -> bool {
        self.histories.contains_key(gateway)
    }

    /// The histories to commit now; `None` for a Gateway that is gone.
    pub fn take_unsaved(&mut self, now: Timestamp) -> Vec<(GatewayKey, Option<RequestHistory>)> {
        let mut due = std::mem::take(&mut self.urgent);
        if now.0.abs_diff(self.saved_at.get_or_insert(now).0) >= SAVE_EVERY_SECONDS {
            self.saved_at = Some(now);
            let mut oldest = Vec::from_iter(&self.unsaved);
            oldest.sort_by_key(|(_, since)| **since);
            due.extend(
                oldest
                    .into_iter()
                    .take(SAVED_MAX)
                    .map(|(key, _)| key.clone()),
            );
        }
        self.unsaved.retain(|key, _| !due.contains(key));
        due.into_iter()
            .map(|key| (key.clone(), self.histories.get(&key).cloned()))
            .collect()
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    const OBJECTIVES: Objectives = Objectives {
        availability_percent: 99.9,
        latency_percent: 99.0,
        latency_ms: 500,
    };

    #[test]
    fn good_requests_are_saved_each_minute() {
        let mut ledger = Ledger::default();
        let gateways = vec![(GatewayKey::new("shop", "web"), RequestCounts::default())];
        ledger.add(
            Timestamp(0),
            ShardId(0),
            &RequestBatch {
                id: 1,
                gateways,
                routes: Vec::new(),
                of_guests: Vec::new(),
                responses: Vec::new(),
                listeners: Vec::new(),
            },
        );
        assert_eq!(
            [0, 59, 60, 120].map(|second| ledger.take_unsaved(Timestamp(second)).len()),
            [0, 0, 1, 0]
        );
    }

    #[test]
    fn the_condition_changes_only_when_the_budget_is_exhausted_or_has_recovered() {
        let (key, mut ledger) = (GatewayKey::new("shop", "web"), Ledger::default());
        // Day, new requests, failed ones; then a part of the message.
        let steps = [
            (0, 1, 1, None),
            (0, 99_999, 99, None),
            (1, 1, 1, Some("101 of 100001")),
            (2, 2000, 0, Some("101 of 100001")),
            (3, 9000, 0, None),
            (4, 500, 500, Some("601 of 111501")),
            (33, 1, 0, Some("601 of 111501")),
            (34, 1, 0, None),
        ];
        let mut before = None;
        for (id, (day, total, failed, expected)) in (0..).zip(steps) {
            let now = Timestamp(day * DAY_SECONDS);
            let batch = RequestBatch {
                id,
                routes: Vec::new(),
                of_guests: Vec::new(),
                responses: Vec::new(),
                listeners: Vec::new(),
                gateways: vec![(
                    key.clone(),
                    RequestCounts {
                        total,
                        failed,
                        slow: 0,
                    },
                )],
            };
            ledger.add(now, ShardId(0), &batch);
            ledger.add(now, ShardId(0), &batch);
            let (_, changed) = ledger.evaluate(
                now,
                [(&key, (TenantId::Namespace("shop".into()), OBJECTIVES))].into(),
            );
            assert_eq!(
                changed.is_empty(),
                std::mem::replace(&mut before, expected) == expected,
                "step {id}"
            );
            if let Some((key, history)) = ledger.take_unsaved(now).pop() {
                ledger = Ledger::restored([(key, history.unwrap())].into());
            }
            assert!(
                ledger
                    .exhaustion(&key)
                    .unwrap_or("none")
                    .contains(expected.unwrap_or("none")),
                "step {id}"
            );
        }
        ledger.evaluate(Timestamp(0), BTreeMap::new());
        assert_eq!(ledger.take_unsaved(Timestamp(0)), [(key, None)]);
    }
}
