//! Selects the counts of listeners for a report.

use api_snapshot::responses::ListenerCount;
use foldhash::{HashMap, HashSet};

/// Counts in one batch, of about 100 bytes each without their samples.
const COUNTS_MAX: usize = 2048;
/// Counts that keep their samples.
const SAMPLED_MAX: usize = 256;

/// Gateways take turns, so that one does not displace the others. Those with errors come first, each
/// with its successes: without them, a few errors would look like an outage.
pub(super) fn select(all: impl Iterator<Item = ListenerCount>) -> Vec<ListenerCount> {
    let mut all: Vec<_> = all.collect();
    all.sort_by_cached_key(|count| std::cmp::Reverse(count.count.latencies.count()));
    let errors = all.iter().filter(|count| count.count.outcome.is_error());
    let failing: HashSet<_> = errors.map(|count| count.gateway.clone()).collect();
    let mut turns = HashMap::<_, usize>::default();
    let ranked = all.into_iter().map(|count| {
        let turn = turns.entry(count.gateway.clone()).or_default();
        *turn += 1;
        ((!failing.contains(&count.gateway), *turn), count)
    });
    let mut ranked: Vec<_> = ranked.collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    let kept = ranked.into_iter().take(COUNTS_MAX);
    let mut kept: Vec<_> = kept.map(|(_, count)| count).collect();
    let samples = kept.iter_mut().map(|count| &mut count.count.samples);
    let samples = samples.filter(|samples| !samples.is_empty());
    samples.skip(SAMPLED_MAX).for_each(Vec::clear);
    kept
}

#[cfg(test)]
mod tests {
    use api::GatewayKey;
    use api_snapshot::responses::{Latencies, Outcome, ResponseCount};

    use super::*;

    fn count(gateway: &str, flag: Option<&str>) -> ListenerCount {
        ListenerCount {
            gateway: GatewayKey::new("a", gateway),
            listener: None,
            route: None,
            count: ResponseCount {
                outcome: Outcome {
                    status: Outcome::CONNECTION,
                    grpc_status: None,
                    flag: flag.map(str::to_owned),
                    is_failure: false,
                    backend: None,
                    unknown_host: None,
                },
                latencies: Latencies::default(),
                samples: Vec::new(),
            },
        }
    }

    #[test]
    fn a_full_batch_keeps_the_errors_of_a_quiet_gateway_with_its_successes() {
        let noisy = (0..COUNTS_MAX).map(|_| count("noisy", Some("tls")));
        let healthy = (0..COUNTS_MAX).map(|number| count(&number.to_string(), None));
        let quiet = [count("quiet", Some("tls")), count("quiet", None)];
        let kept = select(noisy.chain(healthy).chain(quiet.clone()));
        assert_eq!(kept.len(), COUNTS_MAX);
        assert!(quiet.iter().all(|count| kept.contains(count)));
    }
}
