//! For how long an idle connection to an endpoint can be used. A request that crosses the endpoint's close is lost. [pure]

use std::time::Duration;

use shard_proxy_table::head::Headers;

use crate::headers::KEEP_ALIVE;
use crate::list_header::elements;

/// The shard stops using a connection this long before the endpoint closes it. For a keep-alive below 2 s, it stops after half of the time.
const MARGIN: Duration = Duration::from_secs(1);

/// The time in `Keep-Alive: timeout=N`.
pub(super) fn announced(response: &Headers) -> Option<Duration> {
    elements(response, &KEEP_ALIVE).find_map(|element| {
        let (name, seconds) = str::from_utf8(element).ok()?.split_once('=')?;
        let seconds = seconds.trim().trim_matches('"').parse().ok()?;
        let is_timeout = name.trim().eq_ignore_ascii_case("timeout");
        is_timeout.then_some(Duration::from_secs(seconds))
    })
}

/// The idle time up to which a connection is used, if the endpoint closes it after `keep_alive`.
pub(super) fn usable_time(keep_alive: Duration) -> Duration {
    keep_alive - MARGIN.min(keep_alive / 2)
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    #[test]
    fn a_connection_is_left_before_the_announced_time() {
        for (value, expected_ms) in [
            ("timeout=5", Some(4000)),
            ("max=100, Timeout = \"75\"", Some(74_000)),
            ("timeout=1, max=2", Some(500)),
            ("timeout=0", Some(0)),
            ("max=5", None),
            ("timeout=-1", None),
        ] {
            let header = (KEEP_ALIVE.clone(), HeaderValue::from_static(value));
            let time = announced(&Headers::from_iter([header])).map(usable_time);
            assert_eq!(time, expected_ms.map(Duration::from_millis), "{value}");
        }
    }
}
