//! Why the proxy itself ended a request or a connection.

use std::io;

pub(crate) use shard_proxy_table::message::{Cause, ConnectionCause};

/// A connection that was not served, with the error behind it.
#[derive(Debug)]
pub(crate) struct ConnectionFailure {
    pub(crate) cause: ConnectionCause,
    pub(crate) error: Option<io::Error>,
}

impl From<ConnectionCause> for ConnectionFailure {
    fn from(cause: ConnectionCause) -> Self {
        Self { cause, error: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admin_endpoints_know_the_header_that_shards_add() {
        assert_eq!(crate::headers::CDN_LOOP, api_telemetry::admin::CDN_LOOP);
    }

    #[test]
    fn flags_are_unique() {
        let flags: std::collections::BTreeSet<_> =
            Cause::ALL.iter().map(|cause| cause.flag()).collect();
        assert_eq!(flags.len(), Cause::ALL.len());
        let flags: std::collections::BTreeSet<_> = ConnectionCause::ALL
            .iter()
            .map(|cause| cause.flag())
            .collect();
        assert_eq!(flags.len(), ConnectionCause::ALL.len());
    }
}
