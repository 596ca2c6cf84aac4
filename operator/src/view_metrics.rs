//! The metrics of the limits of the views.

use std::sync::Arc;

use api_telemetry::metrics::{Sink, Source};
use api_telemetry::names;
use operator_pipeline::Overview;
use operator_views::Inspector;
use parking_lot::RwLock;

use crate::admin_api::IncidentLog;

pub(crate) struct ViewMetrics {
    pub(crate) incidents: Arc<IncidentLog>,
    pub(crate) inspector: Inspector,
    pub(crate) overview: Arc<RwLock<Overview>>,
}

impl Source for ViewMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let omitted = self.incidents.incidents.lock().omitted();
        sink.counter(names::INCIDENT_PROBLEMS_OMITTED, &[], omitted);
        sink.counter(names::VIEWS_REFUSED, &[], self.inspector.refused());
        sink.counter(
            names::ROUTES_WITHOUT_RATES,
            &[],
            self.overview.read().omitted_rates,
        );
    }
}
