//! The annotations of a Service whose pods scale to zero.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use api::wake::{IDLE_ANNOTATION, TIMEOUT_ANNOTATION, WORKLOAD_ANNOTATION, Wake, Workload};

use super::duration::milliseconds;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(30);

/// `None` if the Service does not name a workload.
pub(super) fn wake(
    namespace: &str,
    annotations: &BTreeMap<String, String>,
) -> Option<Result<Wake, String>> {
    let text = annotations.get(WORKLOAD_ANNOTATION)?;
    let workload = workload(namespace, text).ok_or_else(|| {
        format!("annotation {WORKLOAD_ANNOTATION} must be deployment/NAME or statefulset/NAME")
    });
    Some(workload.and_then(|workload| {
        Ok(Wake {
            workload,
            timeout: duration(annotations, TIMEOUT_ANNOTATION, 1..=600)?.unwrap_or(DEFAULT_TIMEOUT),
            idle: duration(annotations, IDLE_ANNOTATION, 10..=30 * 86_400)?,
        })
    }))
}

fn workload(namespace: &str, text: &str) -> Option<Workload> {
    let (kind, name) = text.split_once('/')?;
    let kind = ["Deployment", "StatefulSet"]
        .into_iter()
        .find(|known| known.eq_ignore_ascii_case(kind))?;
    // The name becomes a part of a URL.
    let is_label = |label: &str| {
        !label.is_empty()
            && label
                .bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
    };
    (name.len() <= 253 && name.split('.').all(is_label)).then(|| Workload {
        namespace: namespace.to_owned(),
        kind,
        name: name.to_owned(),
    })
}

fn duration(
    annotations: &BTreeMap<String, String>,
    name: &str,
    seconds: RangeInclusive<u64>,
) -> Result<Option<Duration>, String> {
    let Some(text) = annotations.get(name) else {
        return Ok(None);
    };
    match milliseconds(text).map(Duration::from_millis) {
        Some(duration) if seconds.contains(&duration.as_secs()) => Ok(Some(duration)),
        _ => Err(format!(
            "annotation {name} must be a duration such as 30s or 10m, from {} to {} seconds",
            seconds.start(),
            seconds.end()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_workloads_of_the_own_namespace_can_be_named() {
        assert!(workload("a", "deployment/shop.v1").is_some());
        for text in [
            "shop",
            "pod/shop",
            "deployment/",
            "deployment/..",
            "deployment/../../b/x",
            "deployment/a?b",
        ] {
            assert_eq!(workload("a", text), None, "{text}");
        }
    }
}
