//! Checks passwords on one thread of their own, because one check can take 200 ms.
//!
//! The thread uses at most a quarter of the shard's CPU, after a burst. The tenant that has had the least time comes next, so a flood of wrong
//! passwords delays another tenant by one check and its pause. Hashes that take up to four times as long have a second such thread, with half the share.

mod hash;

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::TenantId;
use api_progress::Kind;
use parking_lot::Mutex;
use tokio::sync::watch;

use crate::base::config::ForwardConfig;
use crate::base::policy_events::{Event, Events};
use crate::tenancy::shares::Tenant;

/// Checks that can wait for one tenant.
const TENANT_QUEUE_MAX: usize = 16;
/// Checks that can wait for all tenants. The first one of each tenant can always wait.
const QUEUE_MAX: usize = 256;
/// Time that the thread can work without a pause.
const BURST: Duration = Duration::from_secs(1);
/// Longer passwords are wrong. The time of SHA-crypt grows with the square of the length.
const PASSWORD_BYTES_MAX: usize = 256;

/// The queue of the thread. The thread runs only while checks wait.
pub(crate) struct Passwords {
    queue: Mutex<Queue>,
    /// The part of one core that the thread can use.
    share: f64,
    events: Arc<Events>,
}

#[derive(Default)]
struct Queue {
    tenants: HashMap<TenantId, TenantQueue>,
    /// The results of waiting and running checks. A browser sends its password with many requests at once.
    results: HashMap<blake3::Hash, watch::Receiver<bool>>,
    is_running: bool,
    /// When all checks so far would have ended at exactly `share`.
    paid_at: Option<Instant>,
}

#[derive(Default)]
struct TenantQueue {
    checks: VecDeque<Check>,
    /// Time of its checks since its queue was last empty.
    used: Duration,
}

struct Check {
    tenant: Arc<Tenant>,
    digest: blake3::Hash,
    password: Vec<u8>,
    hash: String,
    result: watch::Sender<bool>,
}

impl Passwords {
    /// `parts` divides the CPU of the shard.
    pub(super) fn new(config: &ForwardConfig, parts: f64, events: Arc<Events>) -> Arc<Self> {
        let cores = config
            .cpu_millis_max
            .map_or(f64::MAX, |millis| f64::from(millis) / 1000.0);
        Arc::new(Self {
            queue: Mutex::default(),
            share: (cores.min(config.workers as f64) / parts).clamp(0.01, 1.0),
            events,
        })
    }

    /// Whether a password has a hash. `None` if too many checks wait. Cancel safe: a check for which no request waits is skipped.
    pub(crate) async fn check(
        self: &Arc<Self>,
        tenant: Arc<Tenant>,
        password: &[u8],
        hash: &str,
    ) -> Option<bool> {
        if password.len() > PASSWORD_BYTES_MAX {
            return Some(false);
        }
        let mut result = self.enqueue(tenant, password, hash)?;
        result.changed().await.ok()?;
        Some(*result.borrow())
    }

    fn enqueue(
        self: &Arc<Self>,
        tenant: Arc<Tenant>,
        password: &[u8],
        hash: &str,
    ) -> Option<watch::Receiver<bool>> {
        let digest = blake3::Hasher::new()
            .update(hash.as_bytes())
            .update(b"\n")
            .update(password)
            .finalize();
        let mut queue = self.queue.lock();
        if let Some(result) = queue.results.get(&digest) {
            return Some(result.clone());
        }
        let waiting = queue
            .tenants
            .get(&tenant.id)
            .map_or(0, |own| own.checks.len());
        if waiting >= TENANT_QUEUE_MAX || waiting > 0 && queue.results.len() >= QUEUE_MAX {
            return None;
        }
        if !queue.is_running {
            let passwords = Arc::clone(self);
            api_progress::spawn("passwords", Kind::Helper, move || passwords.run()).ok()?;
            queue.is_running = true;
        }
        let (sender, result) = watch::channel(false);
        queue.results.insert(digest, result.clone());
        let least_used = queue.tenants.values().map(|other| other.used).min();
        let own = queue
            .tenants
            .entry(tenant.id.clone())
            .or_insert_with(|| TenantQueue {
                checks: VecDeque::new(),
                used: least_used
                    .unwrap_or_default()
                    .saturating_sub(Duration::from_nanos(1)),
            });
        own.checks.push_back(Check {
            tenant,
            digest,
            password: password.to_vec(),
            hash: hash.to_owned(),
            result: sender,
        });
        Some(result)
    }

    fn run(&self) {
        loop {
            let paid_at = self.queue.lock().paid_at;
            let debt = paid_at.map_or(Duration::ZERO, |at| {
                at.saturating_duration_since(Instant::now())
            });
            api_progress::sleep(debt.saturating_sub(BURST.div_f64(self.share)));
            let Some(check) = self.next() else { return };
            let begun = Instant::now();
            // Tenants supply the hashes. A panic of a library must not end the checks of all others.
            let compare =
                || std::panic::catch_unwind(|| hash::matches(&check.password, &check.hash));
            // Otherwise, the watchdog would assume that a blocked worker waits for this thread.
            let is_right = api_progress::waiting(compare).unwrap_or(false);
            let took = begun.elapsed();
            self.events.count(Event::PasswordChecked);
            check
                .tenant
                .account
                .cpu_nanos
                .fetch_add(took.as_nanos() as u64, Relaxed);
            let mut queue = self.queue.lock();
            queue.paid_at = Some(paid_at.unwrap_or(begun).max(begun) + took.div_f64(self.share));
            if let Some(own) = queue.tenants.get_mut(&check.tenant.id) {
                own.used += took;
            }
            queue.results.remove(&check.digest);
            check.result.send_replace(is_right);
        }
    }

    /// `None` ends the thread.
    fn next(&self) -> Option<Check> {
        let mut queue = self.queue.lock();
        loop {
            queue.tenants.retain(|_, own| !own.checks.is_empty());
            let next = queue.tenants.values_mut().min_by_key(|own| own.used);
            match next.and_then(|own| own.checks.pop_front()) {
                // Only `results` has a receiver.
                Some(check) if check.result.receiver_count() == 1 => {
                    queue.results.remove(&check.digest);
                }
                next => {
                    queue.is_running = next.is_some();
                    return next;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    #[test]
    fn floods_of_other_tenants_neither_refuse_nor_precede_a_check() {
        let passwords = Passwords::new(
            &ForwardConfig::new([127, 0, 0, 1].into()),
            4.0,
            Arc::default(),
        );
        // The test takes the place of the thread.
        passwords.queue.lock().is_running = true;
        let id = |tenant: usize| TenantId::Namespace(tenant.to_string());
        let enqueue = |tenant, number: usize| {
            passwords.enqueue(Tenant::new(id(tenant)), &number.to_le_bytes(), "hash")
        };
        let mut waiting = Vec::from_iter((0..100).filter_map(|number| enqueue(0, number)));
        assert_eq!(waiting.len(), TENANT_QUEUE_MAX);
        waiting.extend((100..1000).filter_map(|number| enqueue(number % 20, number)));
        assert_eq!(waiting.len(), QUEUE_MAX);
        for flood in passwords.queue.lock().tenants.values_mut() {
            flood.used += Duration::from_millis(200);
        }
        waiting.push(enqueue(20, 1000).unwrap());
        assert_eq!(passwords.next().unwrap().tenant.id, id(20));
        // The clients have left.
        drop(waiting);
        assert!(passwords.next().is_none());
    }
}
