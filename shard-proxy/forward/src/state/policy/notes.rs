//! The last failure of an issuer in each namespace, for `shardway status`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use api_snapshot::usage::{ISSUER_FAILURE_SECS, IssuerFailure};
use parking_lot::Mutex;

/// Further namespaces displace the oldest failure. The log and the event `issuer_failed` still have it.
const NAMESPACES_MAX: usize = 64;
const TEXT_CHARS_MAX: usize = 400;

#[derive(Default)]
pub(crate) struct IssuerFailures(Mutex<BTreeMap<String, (Instant, IssuerFailure)>>);

impl IssuerFailures {
    pub(crate) fn record(&self, mut failure: IssuerFailure, now: Instant) {
        for text in [&mut failure.url, &mut failure.reason] {
            *text = text.chars().take(TEXT_CHARS_MAX).collect();
        }
        let mut all = self.0.lock();
        all.insert(failure.namespace.clone(), (now, failure));
        if all.len() > NAMESPACES_MAX
            && let Some((oldest, _)) = all.iter().min_by_key(|(_, (at, _))| *at)
        {
            let oldest = oldest.clone();
            all.remove(&oldest);
        }
    }

    pub(crate) fn recent(&self, now: Instant) -> Vec<IssuerFailure> {
        let mut all = self.0.lock();
        all.retain(|_, (at, _)| now < *at + Duration::from_secs(ISSUER_FAILURE_SECS));
        all.values().map(|(_, failure)| failure.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_namespace_has_its_last_failure_for_a_while() {
        let (failures, start) = (IssuerFailures::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        for number in 0..100 {
            for reason in ["first", "second"] {
                let failure = IssuerFailure {
                    namespace: format!("n{number:02}"),
                    url: "https://id.test".into(),
                    reason: reason.into(),
                    is_client_refused: false,
                };
                failures.record(failure, after(number));
            }
        }
        let recent = failures.recent(after(100));
        assert_eq!(recent.len(), NAMESPACES_MAX);
        assert_eq!(
            (&*recent[0].namespace, &*recent[0].reason),
            ("n36", "second")
        );
        assert_eq!(failures.recent(after(98 + ISSUER_FAILURE_SECS)).len(), 1);
    }
}
