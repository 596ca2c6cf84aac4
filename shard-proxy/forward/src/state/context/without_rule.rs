//! Counts a request that has ended before a rule was chosen, for the listener of its host.

use std::time::Duration;

use api_snapshot::responses::{Sample, UnknownHost};
use http::StatusCode;

use super::Connection;
use super::endings::{Arrival, is_unnamed};
use crate::base::cause::Cause;
use crate::base::listener_counts::Ending;

/// How a request has ended before a rule was chosen.
pub(crate) struct WithoutRule<'a> {
    /// Empty if it is not known.
    pub(crate) host: &'a str,
    pub(crate) status: StatusCode,
    pub(crate) cause: Option<Cause>,
    pub(crate) is_failure: bool,
    pub(crate) latency: Duration,
}

impl Connection {
    pub(crate) fn arrival(&self) -> Arrival<'_> {
        Arrival::new(&self.socket, self.peer)
            .with_name(self.server_name.as_deref().unwrap_or_default())
    }

    /// Counts a request for the listener of its host.
    pub(crate) fn count_without_rule(
        &self,
        request: &WithoutRule<'_>,
        sample: impl FnOnce() -> Sample,
    ) {
        let (table, host) = (self.gateway.table.load(), request.host);
        let listener = table.listener_for(self.listener_port, host);
        let listener = listener.map(|listener| &listener.key);
        let unknown_host = if is_unnamed(host) {
            Some(UnknownHost::Unnamed)
        } else {
            let is_unrouted = request.cause == Some(Cause::NoRoute)
                && listener.is_some_and(|listener| !table.has_rule_for(listener, host));
            is_unrouted.then_some(UnknownHost::Unrouted)
        };
        let ending = Ending {
            gateway: &self.gateway.key,
            listener,
            route: None,
            backend: None,
            unknown_host,
            status: request.status.as_u16(),
            flag: request.cause.map(Cause::flag),
            is_failure: request.is_failure,
        };
        let mut counters = self.worker.stats.listeners.lock();
        counters.count(ending, request.latency, sample);
    }
}
