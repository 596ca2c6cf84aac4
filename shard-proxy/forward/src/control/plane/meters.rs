//! The meters of the tenants' usage. A meter outlives its tenant on this shard, so that a later leader can still read it. [pure]

use std::collections::btree_set::Range;
use std::collections::{BTreeSet, HashMap};
use std::ops::Bound::{Excluded, Unbounded};
use std::time::{Duration, Instant};

use api::TenantId;
use api_snapshot::metering::{MeterReading, UsageCounts};
use api_snapshot::{decode, encode};
use foldhash::fast::FixedState;

/// Each report has the meters that have advanced within this time. It covers a save and a change of the leader.
const RECENT: Duration = Duration::from_secs(20);
/// Such meters in a report. If there are more, they take turns.
const RECENT_MAX: usize = 4096;
/// Other meters in a report, in turns, for a leader that was absent for longer.
const OLDER_MAX: usize = 256;
/// Time without traffic after which a meter ends.
const KEPT: Duration = Duration::from_secs(24 * 3600);

/// Bound: the tenants with traffic within [`KEPT`].
#[derive(Default)]
pub(super) struct Meters {
    /// With the time at which each has last advanced.
    recent: HashMap<TenantId, (MeterReading, Instant), FixedState>,
    older: OlderMeters,
    reports: usize,
}

impl Meters {
    /// `new_id` names the meter if the tenant has none.
    pub(super) fn add(
        &mut self,
        tenant: &TenantId,
        counts: UsageCounts,
        now: Instant,
        new_id: u64,
    ) {
        // CPU alone can be that of a timer. It would make the leader write while no client is there.
        let has_traffic = counts.requests + counts.received_bytes + counts.sent_bytes > 0;
        if !has_traffic && counts.cpu_micros < 1000 {
            return;
        }
        if let Some((reading, advanced_at)) = self.recent.get_mut(tenant) {
            reading.total += counts;
            *advanced_at = now;
            return;
        }
        let mut reading = self.older.take(tenant).unwrap_or(MeterReading {
            meter: new_id,
            total: UsageCounts::default(),
        });
        reading.total += counts;
        self.recent.insert(tenant.clone(), (reading, now));
    }

    /// The number of reports that contain all recent meters once.
    pub(super) fn reports_for_recent(&self, now: Instant) -> usize {
        self.recent
            .values()
            .filter(|(_, at)| now - *at < RECENT)
            .count()
            .div_ceil(RECENT_MAX)
    }

    /// The readings for the next report. Cost: O(recent meters).
    pub(super) fn report(&mut self, now: Instant) -> Vec<(TenantId, MeterReading)> {
        for (tenant, (reading, at)) in self.recent.extract_if(|_, (_, at)| now - *at >= RECENT) {
            self.older.insert(&tenant, reading, at);
        }
        self.reports += 1;
        let turns = self.recent.len().div_ceil(RECENT_MAX).max(1);
        let recent = self.recent.iter().skip(self.reports % turns * RECENT_MAX);
        recent
            .take(RECENT_MAX)
            .map(|(tenant, (reading, _))| (tenant.clone(), *reading))
            .chain(self.older.next_turn(now))
            .collect()
    }
}

/// The meters without recent traffic. Each tenant that has left the shard leaves one for a day, so they are stored encoded.
#[derive(Default)]
struct OlderMeters {
    /// Each is an [`OlderMeter`]. The encoding begins with the tenant, so the order finds a tenant's meter.
    encoded: BTreeSet<Box<[u8]>>,
    /// The start of the clock. A number of seconds is shorter than an `Instant`.
    origin: Option<Instant>,
    /// The last meter of the previous turn; empty at the start of a round.
    cursor: Box<[u8]>,
}

/// The tenant, the seconds from [`OlderMeters::origin`] to the end of the meter, and the reading.
type OlderMeter = (TenantId, u64, MeterReading);

impl OlderMeters {
    fn insert(&mut self, tenant: &TenantId, reading: MeterReading, advanced_at: Instant) {
        let origin = *self.origin.get_or_insert(advanced_at);
        let end = (advanced_at + KEPT - origin).as_secs();
        self.encoded.insert(encode(&(tenant, end, reading)).into());
    }

    fn take(&mut self, tenant: &TenantId) -> Option<MeterReading> {
        let lowest = encode(&(tenant, 0_u64, 0_u64));
        let bytes = self.after(&lowest).next()?.clone();
        let (found, _, reading) = decode_meter(&bytes);
        (found == *tenant && self.encoded.remove(&bytes)).then_some(reading)
    }

    /// The next [`OLDER_MAX`] meters. Those that have ended are removed instead.
    fn next_turn(&mut self, now: Instant) -> Vec<(TenantId, MeterReading)> {
        let now = self.origin.map_or(0, |origin| (now - origin).as_secs());
        let (mut readings, mut ended) = (Vec::new(), Vec::new());
        let mut cursor = Box::default();
        for (index, bytes) in self.after(&self.cursor).take(OLDER_MAX).enumerate() {
            match decode_meter(bytes) {
                (tenant, end, reading) if now < end => readings.push((tenant, reading)),
                _ => ended.push(bytes.clone()),
            }
            if index + 1 == OLDER_MAX {
                cursor = bytes.clone();
            }
        }
        self.cursor = cursor;
        for bytes in ended {
            self.encoded.remove(&bytes);
        }
        readings
    }

    fn after(&self, bytes: &[u8]) -> Range<'_, Box<[u8]>> {
        self.encoded.range::<[u8], _>((Excluded(bytes), Unbounded))
    }
}

fn decode_meter(bytes: &[u8]) -> OlderMeter {
    decode("meter", bytes).expect("`insert` has encoded it")
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn all_meters_get_their_turn_until_they_end() {
        let (mut meters, start) = (Meters::default(), Instant::now());
        let one = UsageCounts {
            requests: 1,
            ..UsageCounts::default()
        };
        for number in 0..5000 {
            meters.add(&TenantId::Namespace(number.to_string()), one, start, 1);
        }
        assert_eq!(meters.reports_for_recent(start), 2);
        for (after, reports, expected) in
            [(Duration::ZERO, 2, 5000), (RECENT, 20, 5000), (KEPT, 1, 0)]
        {
            let seen = BTreeMap::from_iter((0..reports).flat_map(|_| meters.report(start + after)));
            assert_eq!(seen.len(), expected);
        }
    }

    #[test]
    fn a_meter_continues_after_a_pause() {
        let (mut meters, start) = (Meters::default(), Instant::now());
        let requests = |requests| UsageCounts {
            requests,
            ..UsageCounts::default()
        };
        let [short, long, other] = [
            TenantId::Namespace("a".into()),
            TenantId::Namespace("ab".into()),
            TenantId::Tenant("a".into()),
        ];
        meters.add(&long, requests(1), start, 1);
        meters.add(&other, requests(10), start, 2);
        let later = start + RECENT;
        assert_eq!(meters.report(later).len(), 2);
        for tenant in [&short, &long, &other] {
            meters.add(tenant, requests(100), later, 3);
        }
        let report = meters.report(later).into_iter();
        let mut found = Vec::from_iter(report.map(|(id, of)| (id, of.meter, of.total.requests)));
        found.sort();
        assert_eq!(found, [(short, 3, 100), (long, 1, 101), (other, 2, 110)]);

        assert_eq!(meters.report(start + KEPT).len(), 3);
        assert_eq!(meters.report(later + KEPT), []);
        assert!(meters.older.encoded.is_empty());
    }
}
