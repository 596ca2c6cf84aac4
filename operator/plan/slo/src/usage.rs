//! The usage of each tenant and day.
//!
//! The days are saved together with the meter readings that they contain. So a new leader counts exactly what the last one has not saved.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use api::{ShardId, TenantId, Timestamp};
use api_snapshot::metering::{MeterReading, UsageCounts, UsagePeriod};
use api_snapshot::{Fact, FactKey, decode};

use crate::DAY_SECONDS;

/// Days that are kept at least, including the current one.
pub const KEPT_DAYS: i64 = 100;
/// Days in one fact. A save rewrites only the newest fact of a tenant.
const PERIOD_DAYS: i64 = 8;
/// Tenants in one save, about 300 bytes each.
const SAVED_MAX: usize = 1000;
/// Meters that are remembered for each shard. The reports of an old and a new process can alternate.
const METERS_MAX: usize = 2;

/// The history of each tenant. A clone shares the histories.
pub type Histories = BTreeMap<TenantId, Arc<History>>;

/// The usage of one tenant.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct History {
    /// Ascending. A map would need 700 bytes for the one day of a short-lived tenant.
    days: Vec<(i64, UsageCounts)>,
    counted: Vec<(ShardId, MeterReading)>,
    since: Timestamp,
}

/// The leader's counts. Memory: O(tenants × days with traffic).
#[derive(Debug, Default)]
pub struct UsageLedger {
    histories: Histories,
    /// The time of a tenant's first unsaved change, and the first days of its changed periods.
    unsaved: BTreeMap<TenantId, (Timestamp, BTreeSet<i64>)>,
}

impl History {
    /// The days with traffic in a range.
    pub fn days(&self, range: RangeInclusive<i64>) -> impl Iterator<Item = (i64, UsageCounts)> {
        let days = self.days.iter().copied();
        days.filter(move |(day, _)| range.contains(day))
    }

    fn day_mut(&mut self, day: i64) -> &mut UsageCounts {
        let found = self.days.binary_search_by_key(&day, |(other, _)| *other);
        let at = found.unwrap_or_else(|at| {
            self.days.reserve_exact(1);
            self.days.insert(at, (day, UsageCounts::default()));
            at
        });
        &mut self.days[at].1
    }

    /// The sum of [`History::days`].
    pub fn sum(&self, range: RangeInclusive<i64>) -> UsageCounts {
        let mut sum = UsageCounts::default();
        self.days(range).for_each(|(_, counts)| sum += counts);
        sum
    }

    fn counted(&self, shard: ShardId, meter: u64) -> Option<UsageCounts> {
        let found = self
            .counted
            .iter()
            .find(|(other, reading)| (*other, reading.meter) == (shard, meter));
        found.map(|(_, reading)| reading.total)
    }

    fn set_counted(&mut self, shard: ShardId, reading: MeterReading) {
        self.counted
            .retain(|(other, old)| (*other, old.meter) != (shard, reading.meter));
        let of_shard =
            Vec::from_iter((0..self.counted.len()).filter(|at| self.counted[*at].0 == shard));
        if of_shard.len() >= METERS_MAX {
            self.counted.remove(of_shard[0]);
        }
        self.counted.reserve_exact(1);
        self.counted.push((shard, reading));
    }

    fn newest_period(&self) -> Option<i64> {
        self.days.last().map(|(day, _)| period_of(*day))
    }

    fn period(&self, first_day: i64) -> Option<UsagePeriod> {
        let days = Vec::from_iter(self.days(first_day..=first_day + PERIOD_DAYS - 1));
        let is_newest = self.newest_period() == Some(first_day);
        (!days.is_empty()).then(|| UsagePeriod {
            days,
            counted: if is_newest {
                self.counted.clone()
            } else {
                Vec::new()
            },
            history_since: self.since,
        })
    }

    /// Adds the history from before a loss of the state. This one has counted the meters of the running shards from zero again.
    fn prepend(&mut self, earlier: &Self) {
        let mut counted_twice = UsageCounts::default();
        for (shard, reading) in &earlier.counted {
            match self.counted(*shard, reading.meter) {
                Some(_) => counted_twice += reading.total,
                None => self.counted.insert(0, (*shard, *reading)),
            }
        }
        // The oldest days contain the totals from before the loss.
        for (_, counts) in &mut self.days {
            (*counts, counted_twice) = (counts.since(counted_twice), counted_twice.since(*counts));
        }
        for (day, counts) in &earlier.days {
            *self.day_mut(*day) += *counts;
        }
        self.since = earlier.since;
    }
}

impl UsageLedger {
    /// Continues from encoded facts. Ignores those of other kinds.
    pub fn restored<'f>(facts: impl Iterator<Item = (&'f [u8], &'f [u8])>) -> Self {
        let mut ledger = Self::default();
        for (key, value) in facts {
            if let Ok(FactKey::Usage(tenant, first_day)) = decode("fact key", key)
                && let Ok(Fact::Usage(period)) = decode("fact", value)
            {
                let history = Arc::make_mut(ledger.histories.entry(tenant).or_default());
                if history.newest_period() < Some(first_day) {
                    (history.counted, history.since) = (period.counted, period.history_since);
                }
                for (day, counts) in period.days {
                    *history.day_mut(day) = counts;
                }
            }
        }
        ledger
    }

    /// All tenants with traffic, including deleted ones.
    pub fn histories(&self) -> &Histories {
        &self.histories
    }

    /// Counts what a meter shows beyond its last reading.
    pub fn add(
        &mut self,
        now: Timestamp,
        shard: ShardId,
        tenant: &TenantId,
        reading: MeterReading,
    ) {
        let counted = self
            .histories
            .get(tenant)
            .and_then(|history| history.counted(shard, reading.meter));
        let new = reading.total.since(counted.unwrap_or_default());
        if new == UsageCounts::default() {
            return;
        }
        let today = now.0 / DAY_SECONDS;
        let (history, changed) = self.change(tenant, now);
        changed.extend(
            history
                .newest_period()
                .into_iter()
                .chain([period_of(today)]),
        );
        *history.day_mut(today) += new;
        history.set_counted(shard, reading);
    }

    /// Adds the histories of a backup that this ledger does not continue. A second call changes nothing.
    pub fn merge(&mut self, backup: &Self) {
        for (tenant, saved) in &backup.histories {
            if self
                .histories
                .get(tenant)
                .is_none_or(|own| own.since > saved.since)
            {
                let (history, changed) = self.change(tenant, saved.since);
                history.prepend(saved);
                changed.extend(history.days.iter().map(|(day, _)| period_of(*day)));
            }
        }
    }

    /// Removes the periods before the last [`KEPT_DAYS`]. Cost: O(tenants).
    pub fn expire(&mut self, now: Timestamp) {
        let first = period_of(now.0 / DAY_SECONDS - KEPT_DAYS);
        let expired = self
            .histories
            .iter()
            .filter(|(_, history)| history.days.first().is_none_or(|(day, _)| *day < first));
        for tenant in Vec::from_iter(expired.map(|(tenant, _)| tenant.clone())) {
            let (history, changed) = self.change(&tenant, now);
            changed.extend(
                history
                    .days
                    .extract_if(.., |(day, _)| *day < first)
                    .map(|(day, _)| period_of(day)),
            );
            if history.days.is_empty() {
                self.histories.remove(&tenant);
            }
        }
    }

    /// The facts of the tenants that have waited longest; `None` removes one.
    pub fn take_unsaved(&mut self) -> Vec<(FactKey, Option<Fact>)> {
        let mut oldest = Vec::from_iter(
            self.unsaved
                .iter()
                .map(|(tenant, (since, _))| (*since, tenant.clone())),
        );
        oldest.sort();
        let mut facts = Vec::new();
        for (_, tenant) in oldest.into_iter().take(SAVED_MAX) {
            for first_day in self.unsaved.remove(&tenant).unwrap_or_default().1 {
                let period = self
                    .histories
                    .get(&tenant)
                    .and_then(|history| history.period(first_day));
                facts.push((
                    FactKey::Usage(tenant.clone(), first_day),
                    period.map(Fact::Usage),
                ));
            }
        }
        facts
    }

    /// Whether [`UsageLedger::take_unsaved`] has more.
    pub fn has_unsaved(&self) -> bool {
        !self.unsaved.is_empty()
    }

    fn change(&mut self, tenant: &TenantId, now: Timestamp) -> (&mut History, &mut BTreeSet<i64>) {
        let history = self.histories.entry(tenant.clone()).or_insert_with(|| {
            Arc::new(History {
                since: now,
                ..History::default()
            })
        });
        let (_, periods) = self
            .unsaved
            .entry(tenant.clone())
            .or_insert((now, BTreeSet::new()));
        (Arc::make_mut(history), periods)
    }
}

fn period_of(day: i64) -> i64 {
    day - day.rem_euclid(PERIOD_DAYS)
}

#[cfg(test)]
mod tests {
    use api_snapshot::encode;

    use super::*;

    /// A leader with its committed facts.
    #[derive(Default)]
    struct Leader {
        ledger: UsageLedger,
        facts: BTreeMap<Vec<u8>, Vec<u8>>,
    }

    impl Leader {
        fn read(&mut self, day: i64, meter: u64, requests: u64) {
            let reading = MeterReading {
                meter,
                total: UsageCounts {
                    requests,
                    ..UsageCounts::default()
                },
            };
            self.ledger.add(
                Timestamp(day * DAY_SECONDS),
                ShardId(0),
                &TenantId::Tenant("a".into()),
                reading,
            );
        }

        fn save(&mut self) {
            for (key, fact) in self.ledger.take_unsaved() {
                self.facts.remove(&encode(&key));
                self.facts
                    .extend(fact.map(|fact| (encode(&key), encode(&fact))));
            }
        }

        fn restart(&mut self) {
            self.ledger =
                UsageLedger::restored(self.facts.iter().map(|(key, value)| (&key[..], &value[..])));
        }

        fn days(&self) -> Vec<(i64, u64)> {
            let days = self
                .ledger
                .histories
                .values()
                .flat_map(|history| history.days(0..=1000));
            days.map(|(day, counts)| (day, counts.requests)).collect()
        }
    }

    #[test]
    fn each_request_counts_once_whenever_the_leader_saves_or_changes() {
        // Day, meter and total: a repeated report, a new period, a clock that goes back, and two processes in turns.
        let reports = [
            (7, 1, 10),
            (7, 1, 10),
            (8, 1, 15),
            (7, 1, 16),
            (9, 2, 3),
            (9, 1, 20),
        ];
        for events in 0..1 << (2 * reports.len()) {
            let mut leader = Leader::default();
            for (at, (day, meter, total)) in reports.into_iter().enumerate() {
                leader.read(day, meter, total);
                if events >> (2 * at) & 1 == 1 {
                    leader.save();
                }
                if events >> (2 * at) & 2 == 2 {
                    leader.restart();
                }
            }
            leader.read(20, 1, 20);
            leader.read(20, 2, 4);
            assert_eq!(
                leader
                    .days()
                    .iter()
                    .map(|(_, requests)| requests)
                    .sum::<u64>(),
                24,
                "{events:b}"
            );
        }
    }

    #[test]
    fn a_backup_returns_the_requests_to_their_days_and_old_days_end() {
        let (mut lost, mut new) = (Leader::default(), Leader::default());
        lost.read(1, 1, 5);
        lost.read(2, 2, 10);
        new.read(30, 2, 14);
        for _ in 0..2 {
            new.ledger.merge(&lost.ledger);
            new.save();
            new.restart();
            assert_eq!(new.days(), [(1, 5), (2, 10), (30, 4)]);
        }
        for (today, facts) in [(100, 2), (110, 1), (140, 0)] {
            new.ledger.expire(Timestamp(today * DAY_SECONDS));
            new.save();
            assert_eq!(new.facts.len(), facts);
        }
        assert!(new.ledger.histories.is_empty());
    }
}
