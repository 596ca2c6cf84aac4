//! Counts and logs what the response of a request does not show about its processors.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use api::RouteKey;
use api_snapshot::usage::IgnoredAnswer;
use http::StatusCode;
use shard_proxy_table::step::Processor;

use crate::base::policy_events::Event;
use crate::request::log::policy_name;
use crate::request::processor::{Failure, Ignored, IgnoredParts};
use crate::state::context::{Connection, Worker};
use crate::state::gateway::Gateway;
use crate::tenancy::guests::Guest;
use crate::upstream::BackendHandle;

/// Time between two log lines of a worker.
const LOG_PAUSE: Duration = Duration::from_secs(1);

/// One processor, and for whom it is called. It needs no connection, which an observer can outlast.
pub(in crate::request::phases) struct Reporter<'a> {
    pub(super) worker: &'a Worker,
    pub(super) gateway: &'a Gateway,
    pub(super) guest: Option<&'a Guest>,
    pub(super) processor: &'a Processor<BackendHandle>,
}

impl<'a> Reporter<'a> {
    pub(in crate::request::phases) fn of(
        connection: &'a Connection,
        processor: &'a Processor<BackendHandle>,
    ) -> Self {
        Self {
            worker: &connection.worker,
            gateway: &connection.gateway,
            guest: connection.guest.as_deref(),
            processor,
        }
    }

    pub(super) fn count_refusal(&self) {
        let mode = usize::from(!self.processor.spec.is_enforced());
        self.gateway.count(self.guest, |traffic| {
            traffic.processor_refusals[mode].fetch_add(1, Relaxed);
        });
    }

    pub(super) fn log_observed_refusal(&self, route: Option<&RouteKey>, status: StatusCode) {
        if self.worker.observed_logged.permits(LOG_PAUSE) {
            tracing::info!(
                gateway = self.gateway.label,
                route = route.map(ToString::to_string),
                policy = policy_name(&self.processor.policy),
                processor = self.processor.spec.name,
                status = status.as_u16(),
                "a processor that only observes would have answered a request"
            );
        }
    }

    pub(in crate::request::phases) fn report_failure(&self, failure: Failure, passes: bool) {
        let spec = &self.processor.spec;
        if passes {
            self.worker.policies.events.count(Event::ProcessorSkipped);
        }
        if self.worker.processor_logged.permits(LOG_PAUSE) {
            tracing::warn!(
                gateway = self.gateway.label,
                policy = policy_name(&self.processor.policy),
                processor = spec.name,
                backend = spec.target.key().map(ToString::to_string),
                error = %failure,
                passes,
                "a processor failed"
            );
        }
    }

    /// Counts the call, and renews the note for `shardway status` and the log line once a minute.
    /// `lacks_body`: the request has a body that the processor does not get.
    pub(in crate::request::phases) fn report_ignored(
        &self,
        ignored: &IgnoredParts,
        lacks_body: bool,
    ) {
        let (Processor { spec, policy, .. }, policies) = (self.processor, &self.worker.policies);
        let unmet = ignored.iter().filter_map(|part| match part {
            Ignored::RequestBody if !lacks_body => None,
            Ignored::RequestBody if spec.body.is_some() => Some(Ignored::GrpcMessages),
            Ignored::ResponseHeaders if spec.gets_response_headers => None,
            part => Some(part),
        });
        let mut unmet = unmet.peekable();
        if unmet.peek().is_none() {
            return;
        }
        policies.events.count(Event::ProcessorAnswerIgnored);
        let (notes, now) = (&policies.ignored_answers, Instant::now());
        for part in unmet {
            let hasher = BuildHasherDefault::<DefaultHasher>::default();
            let subject = hasher.hash_one((&policy.name, &spec.name, part));
            let key = (policy.namespace.clone(), subject);
            if notes.was_logged_recently(&key, now) {
                continue;
            }
            let answer = IgnoredAnswer {
                policy: policy.clone(),
                message: format!("the processor {} {part}", spec.name),
            };
            notes.record(key.clone(), answer, now);
            if self.worker.ignored_logged.permits(LOG_PAUSE) {
                notes.mark_logged(&key);
                tracing::warn!(
                    gateway = self.gateway.label,
                    policy = policy_name(policy),
                    processor = spec.name,
                    ignored = %part,
                    "a part of a processor's answer has no effect"
                );
            }
        }
    }
}
