//! `retry` of a rule.

use api_snapshot::config::Retry;
use operator_objects::spec::{HttpRetry, Route, RouteRules};

use crate::problem::Problem;

/// Translates `retry`. `at` is the rule that contains it.
///
/// Source: gateway-api v1 `HTTPRouteRetry`. `attempts` is 1 by default since v1.7; before, the default was left to the
/// implementation.
///
/// # Errors
/// If `backoff` is too long. The API does not permit a shorter wait than the user asks for.
pub(super) fn translate(retry: Option<&HttpRetry>, at: &str) -> Result<Option<Retry>, Problem> {
    let Some(retry) = retry else { return Ok(None) };
    if retry.backoff_ms > Some(Retry::BACKOFF_MS_MAX) {
        return Err(Problem::unsupported(format!(
            "must be at most {}s",
            Retry::BACKOFF_MS_MAX / 1000
        ))
        .at(format_args!("{at}.retry.backoff")));
    }
    let attempts = retry.attempts.unwrap_or(1);
    let mut codes = retry.codes.clone();
    codes.sort_unstable();
    codes.dedup();
    Ok(Some(Retry {
        attempts: u8::try_from(attempts)
            .map_or(Retry::ATTEMPTS_MAX, |n| n.min(Retry::ATTEMPTS_MAX)),
        codes,
        backoff_ms: retry.backoff_ms,
    }))
}

/// One message for each rule whose `attempts` exceeds the limit.
pub(crate) fn reduced_attempts(route: &Route) -> impl Iterator<Item = String> {
    let rules = match &route.rules {
        RouteRules::Http(rules) => rules.as_slice(),
        _ => &[],
    };
    let max = Retry::ATTEMPTS_MAX;
    let exceeds = move |retry: &HttpRetry| retry.attempts > Some(max.into());
    let exceeding = rules
        .iter()
        .enumerate()
        .filter(move |(_, rule)| rule.retry.as_ref().is_some_and(exceeds));
    exceeding.map(move |(index, _)| {
        format!("spec.rules[{index}].retry.attempts is reduced to {max}, the maximum")
    })
}
