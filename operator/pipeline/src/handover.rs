//! A leader that cannot read objects hands the leadership over: another replica may be able to.

use std::sync::Arc;
use std::time::Duration;

use api::Backoff;
use operator_consensus::Log;
use operator_kubernetes::ApiServerHealth;
use parking_lot::RwLock;
use tokio::time::Instant;

use crate::overview::Overview;
use crate::state::Output;

/// Time for which a leader has a problem before it transfers the leadership. It doubles with each transfer, because all replicas can have the
/// same problem, for example when the API server is down.
const TRANSFER_DELAY: Backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(1280));
/// Time without a problem after which a follower has the shortest delay again.
const FORGET_AFTER: Duration = Duration::from_secs(600);
/// Longest time for which the arrival of objects postpones the transfer delay. Another replica would start again.
const CATCH_UP_TIME_MAX: Duration = Duration::from_secs(120);
/// Interval of the check.
const INTERVAL: Duration = Duration::from_secs(1);

/// Why this replica cannot lead, if so.
pub fn problem(overview: &Overview, health: Option<&ApiServerHealth>) -> Option<String> {
    if let Some((time, error)) = health.and_then(ApiServerHealth::failing) {
        let seconds = time.as_secs();
        return Some(format!(
            "the API server has not answered for {seconds} s: {error}"
        ));
    }
    if !overview.has_read_objects {
        let failing = health.and_then(|health| health.server.failing_watch());
        let cause = failing.map_or_else(String::new, |(watch, error)| {
            format!("; the watch of {watch} fails: {error}")
        });
        return Some(format!("the objects have not been read yet{cause}"));
    }
    let behind = health
        .filter(|_| overview.term.is_none())?
        .server
        .watches_behind();
    Some(format!(
        "{} watches have not caught up, for example that of {}",
        behind.len(),
        behind.first()?
    ))
}

/// Hands the leadership over when this replica cannot use it. Returns only with a reason to restart the process.
pub async fn run(
    node: Arc<dyn Log<Output>>,
    overview: Arc<RwLock<Overview>>,
    health: Option<Arc<ApiServerHealth>>,
) -> String {
    let start = Instant::now();
    let mut timer = TransferTimer::default();
    loop {
        api_progress::next_period(INTERVAL).await;
        let problem = problem(&overview.read(), health.as_deref());
        // A replica without others keeps the leadership.
        let leads = node.leadership().borrow().leads
            && node
                .status()
                .members
                .iter()
                .filter(|member| member.voter)
                .count()
                > 1;
        let progress = health
            .as_ref()
            .map_or(0, |health| health.server.catch_up_progress());
        timer.note_progress(progress, start.elapsed());
        timer.extra_time = health.as_ref().map_or(Duration::ZERO, |health| {
            health.server.allowance(Duration::ZERO)
        });
        if timer.is_due(leads, problem.is_some(), start.elapsed()) {
            // All followers may have missed the same changes. A new process treats these objects as unread, and can lead.
            if let Some(watch) = health
                .as_ref()
                .and_then(|health| health.server.blocked_watch())
            {
                return format!(
                    "the watch of {watch} has missed changes and is now refused; restart to continue without it"
                );
            }
            let reason = problem.unwrap_or_default();
            tracing::warn!(reason, "transferring the leadership to another replica");
            node.transfer_leadership();
        }
    }
}

/// Decides when to hand over. Times are relative to any fixed point. [pure]
#[derive(Debug, Default)]
struct TransferTimer {
    since: Option<Duration>,
    handovers: u32,
    last_problem: Duration,
    /// The last value of the progress, and when it changed.
    progress: (u64, Duration),
    /// Time that a slow API server adds to a catch-up. Another replica would send all requests again.
    extra_time: Duration,
}

impl TransferTimer {
    fn note_progress(&mut self, progress: u64, now: Duration) {
        if progress != self.progress.0 {
            self.progress = (progress, now);
        }
    }

    fn is_due(&mut self, leads: bool, has_problem: bool, now: Duration) -> bool {
        if has_problem {
            self.last_problem = now;
        } else if leads || now > self.last_problem + FORGET_AFTER {
            // Not at once on a follower: if each catch-up takes longer than the delay, the next term must get more time.
            self.handovers = 0;
        }
        if !leads || !has_problem {
            self.since = None;
            return false;
        }
        let since = *self.since.get_or_insert(now);
        let stalled_since = self.progress.1.clamp(since, since + CATCH_UP_TIME_MAX);
        let is_due = now >= stalled_since + TRANSFER_DELAY.delay(self.handovers) + self.extra_time;
        if is_due {
            self.handovers += 1;
            self.since = None;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_leader_with_a_problem_hands_over_less_and_less_often() {
        let mut timer = TransferTimer::default();
        let mut handovers = |leads: bool, has_problem: bool, seconds: std::ops::Range<u64>| {
            let over =
                seconds.filter(|at| timer.is_due(leads, has_problem, Duration::from_secs(*at)));
            over.collect::<Vec<u64>>()
        };
        assert_eq!(handovers(true, false, 0..100), [0; 0]);
        assert_eq!(handovers(false, true, 100..200), [0; 0]);
        assert_eq!(handovers(true, true, 200..300), [205, 216, 237, 278]);
        assert_eq!(handovers(true, false, 300..301), [0; 0]);
        assert_eq!(handovers(true, true, 301..312), [306]);
        // A catch-up that ends after the term does not shorten the next term.
        assert_eq!(handovers(false, false, 312..320), [0; 0]);
        assert_eq!(handovers(true, true, 320..331), [330]);
    }

    #[test]
    fn a_leader_with_a_slow_api_server_gets_more_time() {
        let mut timer = TransferTimer {
            extra_time: Duration::from_secs(28),
            ..TransferTimer::default()
        };
        let due = (0..100).find(|second| timer.is_due(true, true, Duration::from_secs(*second)));
        assert_eq!(due, Some(33));
    }

    #[test]
    fn a_leader_that_receives_objects_gets_more_time() {
        for (progress_seconds, due_after) in [(0, 5), (30, 35), (1000, 125)] {
            let mut timer = TransferTimer::default();
            let due = (0..1000).find(|second: &u64| {
                let now = Duration::from_secs(*second);
                timer.note_progress((*second).min(progress_seconds), now);
                timer.is_due(true, true, now)
            });
            assert_eq!(due, Some(due_after));
        }
    }
}
