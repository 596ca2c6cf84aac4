//! Drops repeated Events and limits the rate of the others. [pure]

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use api::{TenantDirectory, TenantId, TokenBucket};

use crate::events::{EventType, Regarding};

/// Warnings per second, and the burst after a pause. Each Event is a write to the API server, so a thousand routes that are created
/// together do not get one each.
const ALL_TENANTS: (f64, f64) = (10.0, 100.0);
/// Normal Events per second. Their burst is the same.
const NORMAL_PER_SEC: f64 = 2.0;
/// While only this part of the burst is left, each tenant is limited to [`ONE_TENANT`], so that it cannot displace the Events of others.
const RESERVE: f64 = 0.5;
/// The share of a tenant: Events per second, and the burst.
const ONE_TENANT: (f64, f64) = (1.0, 10.0);
/// How long an Event is not repeated.
const REPEAT_INTERVAL: Duration = Duration::from_secs(600);
/// Events remembered to detect repetitions. When all are recent, the filter forgets them.
const REMEMBERED_MAX: usize = 8192;

/// What to do with an Event.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Send,
    /// The same Event was sent recently.
    Repeated,
    /// The rate limit is reached.
    RateLimited,
}

/// The Events that were sent recently, and the rate limits. Times are relative to any fixed point.
#[derive(Debug)]
pub(crate) struct EventFilter {
    sent: HashMap<u64, Duration>,
    warnings: RateLimit,
    normal: RateLimit,
    tenants: TenantDirectory,
}

/// The limit for one type of Events.
#[derive(Debug)]
struct RateLimit {
    all: TokenBucket,
    /// The tenants that have used the reserve. Each use needs a token of `all`, and full buckets are removed: at most 200 entries.
    shares: HashMap<TenantId, TokenBucket>,
}

impl RateLimit {
    fn new(per_sec: f64, now: Duration) -> Self {
        Self {
            all: TokenBucket::new(per_sec, ALL_TENANTS.1, now),
            shares: HashMap::new(),
        }
    }

    fn try_take(&mut self, tenant: TenantId, now: Duration) -> bool {
        if self.all.fraction_available(now) > RESERVE {
            return self.all.try_take(now);
        }
        self.shares
            .retain(|_, share| share.fraction_available(now) < 1.0);
        let share = self.shares.entry(tenant);
        let share = share.or_insert_with(|| TokenBucket::new(ONE_TENANT.0, ONE_TENANT.1, now));
        share.has_token(now) && self.all.try_take(now) && share.try_take(now)
    }
}

impl EventFilter {
    pub(crate) fn new(tenants: TenantDirectory, now: Duration) -> Self {
        Self {
            tenants,
            sent: HashMap::new(),
            warnings: RateLimit::new(ALL_TENANTS.0, now),
            normal: RateLimit::new(NORMAL_PER_SEC, now),
        }
    }

    /// Decides about an Event on an object.
    pub(crate) fn check(
        &mut self,
        regarding: &Regarding,
        type_: EventType,
        reason: &str,
        note: &str,
        now: Duration,
    ) -> Verdict {
        let key = key(regarding, type_, reason, note);
        let is_recent = |at: &Duration| now < *at + REPEAT_INTERVAL;
        if self.sent.get(&key).is_some_and(is_recent) {
            return Verdict::Repeated;
        }
        let limit = match type_ {
            EventType::Warning => &mut self.warnings,
            EventType::Normal => &mut self.normal,
        };
        if !limit.try_take(self.tenants.tenant_of(&regarding.object.namespace), now) {
            return Verdict::RateLimited;
        }
        if self.sent.len() >= REMEMBERED_MAX {
            self.sent.retain(|_, at| is_recent(at));
            if self.sent.len() >= REMEMBERED_MAX {
                self.sent.clear();
            }
        }
        self.sent.insert(key, now);
        Verdict::Send
    }

    /// For an Event that was not written.
    pub(crate) fn forget(
        &mut self,
        regarding: &Regarding,
        type_: EventType,
        reason: &str,
        note: &str,
    ) {
        self.sent.remove(&key(regarding, type_, reason, note));
    }
}

fn key(regarding: &Regarding, type_: EventType, reason: &str, note: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&regarding.uid, type_, reason, note).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use api::Kind;

    use super::*;

    fn route(namespace: &str, name: &str) -> Regarding {
        Regarding {
            object: Kind::HttpRoute.object(namespace, name),
            version: "v1".into(),
            uid: name.into(),
        }
    }

    #[test]
    fn a_tenant_with_many_namespaces_and_warnings_leaves_room_for_others() {
        let noisy = Vec::from_iter((0..50).map(|number| format!("noisy-{number}")));
        let tenants = TenantDirectory::default();
        let owned = noisy
            .iter()
            .map(|namespace| (namespace.clone(), TenantId::Tenant("noisy".into())));
        tenants.replace(owned.collect());
        let mut filter = EventFilter::new(tenants, Duration::ZERO);
        let mut sent = 0;
        for tick in 0..6000 {
            let now = Duration::from_millis(tick * 10);
            let mut check = |namespace: &str| {
                let route = route(namespace, &format!("{namespace}{tick}"));
                filter.check(&route, EventType::Warning, "", "", now)
            };
            sent += u32::from(check(&noisy[tick as usize % noisy.len()]) == Verdict::Send);
            if tick % 100 == 99 {
                assert_eq!(check("quiet"), Verdict::Send, "at {now:?}");
                sent += 1;
            }
        }
        // The rate of all tenants for a minute, and a part of the burst.
        assert!((600..=700).contains(&sent), "{sent}");
    }

    #[test]
    fn repetitions_are_dropped_and_warnings_have_their_own_rate_limit() {
        let mut filter = EventFilter::new(TenantDirectory::default(), Duration::ZERO);
        let mut check = |uid: &str, type_, secs| {
            filter.check(
                &route(uid, uid),
                type_,
                "Accepted",
                "yes",
                Duration::from_secs(secs),
            )
        };
        assert_eq!(check("a", EventType::Normal, 0), Verdict::Send);
        assert_eq!(check("a", EventType::Normal, 0), Verdict::Repeated);
        assert_eq!(check("a", EventType::Warning, 0), Verdict::Send);
        for uid in 0..99 {
            let uid = uid.to_string();
            assert_eq!(check(&uid, EventType::Normal, 0), Verdict::Send);
        }
        assert_eq!(check("x", EventType::Normal, 0), Verdict::RateLimited);
        assert_eq!(check("x", EventType::Warning, 0), Verdict::Send);
        assert_eq!(check("x", EventType::Normal, 1), Verdict::Send);
        assert_eq!(check("a", EventType::Normal, 601), Verdict::Send);
    }

    #[test]
    fn the_number_of_shares_is_bounded() {
        let mut limit = RateLimit::new(ALL_TENANTS.0, Duration::ZERO);
        for number in 0..20_000 {
            limit.try_take(
                TenantId::Tenant(number.to_string()),
                Duration::from_millis(number),
            );
            assert!(limit.shares.len() <= 200);
        }
    }

    #[test]
    fn the_number_of_remembered_events_is_bounded() {
        let mut filter = EventFilter::new(TenantDirectory::default(), Duration::ZERO);
        for uid in 0..20_000_u64 {
            let now = Duration::from_millis(uid * 100);
            let name = uid.to_string();
            filter.check(&route(&name, &name), EventType::Normal, "", "", now);
            assert!(filter.sent.len() <= REMEMBERED_MAX);
        }
    }
}
