//! The annotation of a Service whose servers close idle connections without announcing it.

use std::collections::BTreeMap;
use std::time::Duration;

use api::KEEP_ALIVE_ANNOTATION;

use super::duration::milliseconds;

/// `None` without the annotation.
pub(super) fn keep_alive(
    annotations: &BTreeMap<String, String>,
) -> Option<Result<Duration, String>> {
    let time = milliseconds(annotations.get(KEEP_ALIVE_ANNOTATION)?);
    Some(match time {
        Some(ms @ 1..=3_600_000) => Ok(Duration::from_millis(ms)),
        _ => Err(format!(
            "annotation {KEEP_ALIVE_ANNOTATION} must be a duration such as 5s, from 1ms to 1h"
        )),
    })
}
