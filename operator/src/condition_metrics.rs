//! Counts the objects whose status reports a mistake.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use operator_pipeline::Overview;
use operator_status::Statuses;
use parking_lot::RwLock;

/// The series are bounded by the kinds, conditions and reasons in `api`. They have no names of objects.
pub(crate) struct ConditionMetrics {
    pub(crate) statuses: Arc<RwLock<Statuses>>,
    pub(crate) overview: Arc<RwLock<Overview>>,
}

impl Source for ConditionMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        if self.overview.read().term.is_none() {
            return;
        }
        let statuses = self.statuses.read();
        let mut counts: BTreeMap<_, u32> = BTreeMap::new();
        for (object, defects) in statuses.failing() {
            // Several listeners or parents can have the same reason.
            for (condition, reason) in
                BTreeSet::from_iter(defects.iter().map(|of| (&of.condition, of.reason.as_str())))
            {
                *counts.entry((&object.kind, condition, reason)).or_default() += 1;
            }
        }
        for ((kind, condition, reason), count) in &counts {
            let labels = [
                ("kind", kind.as_str()),
                ("condition", condition),
                ("reason", reason),
            ];
            sink.gauge(names::OBJECTS_FAILING, &labels, (*count).into());
        }
    }
}
