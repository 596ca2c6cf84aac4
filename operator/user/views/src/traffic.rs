//! Rates and budgets in the form of the API.

use api::Timestamp;
use api_admin::{Budget, Rates, Sample};
use api_snapshot::slo::Sli;
use operator_slo::{ErrorBudget, PerSecond};

pub(crate) fn rates(of: PerSecond) -> Rates {
    let round = |rate: f64| (rate * 1000.0).round() / 1000.0;
    Rates {
        requests: round(of.total),
        failed: round(of.failed),
        slow: round(of.slow),
    }
}

pub(crate) fn samples(history: Vec<(Timestamp, PerSecond)>) -> Vec<Sample> {
    let samples = history.into_iter().map(|(at, of)| Sample {
        at: at.0,
        rates: rates(of),
    });
    samples.collect()
}

pub(crate) fn budget(of: &ErrorBudget) -> Budget {
    Budget {
        requests: of.requests.total,
        availability_remaining: of.remaining(Sli::Availability),
        latency_remaining: of.remaining(Sli::Latency),
        availability_percent: of.objectives.availability_percent,
        latency_percent: of.objectives.latency_percent,
        latency_ms: of.objectives.latency_ms,
    }
}
