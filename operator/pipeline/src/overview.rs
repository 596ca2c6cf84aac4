//! What the pipeline reports about itself, for metrics, the CLI and the admin endpoint.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use api::{Kind, RouteKind};
use api_telemetry::metrics::{DurationHistogram, Sink, Source};
use api_telemetry::names;
use operator_objects::Problem;
use parking_lot::{Mutex, RwLock};

use crate::health::Health;

/// Problems and counts. The pipeline writes them.
#[derive(Debug, Default)]
pub struct Overview {
    /// Whether this replica has read all objects once. Before that, it cannot lead.
    pub has_read_objects: bool,
    /// Whether this replica has led, and has compared all objects with the committed state. Before that, statuses may be outdated.
    pub has_reconciled: bool,
    /// The term in which the pipeline works as the leader.
    pub term: Option<u64>,
    /// Objects and files that cannot be read.
    pub problems: Vec<Problem>,
    /// Why a revision cannot be committed now.
    pub commit_wait_reason: Option<String>,
    /// Number of Gateways.
    pub gateways: usize,
    /// Number of routes of each kind.
    pub routes: BTreeMap<RouteKind, usize>,
    /// Number of objects that validation rejected.
    pub rejected: usize,
    /// Number of routes of namespaces that exceed their limit, which are not served.
    pub refused_routes: usize,
    /// Number of Gateways that wait for a move to other shards, and that are moving.
    pub moving: (usize, usize),
    /// Number of Gateways that refer to as many Secrets as they can.
    pub gateways_at_secrets_limit: usize,
    /// Namespaces with more endpoints than they can use.
    pub namespaces_at_endpoints_limit: Vec<String>,
    /// Changes of objects that wait for the turn of their tenant.
    pub waiting_changes: usize,
    /// Set on the leader.
    pub health: Option<Health>,
    /// The size of the pool, on the leader.
    pub pool: Option<api_pool::PoolSize>,
    /// The shards of all tenants, at most a second old on the leader.
    pub assignments: Arc<operator_placement::Assignments>,
}

/// Metrics of the pipeline.
#[derive(Debug, Default)]
pub(crate) struct Metrics {
    pub(crate) overview: Arc<RwLock<Overview>>,
    /// Time from an event to its plan.
    pub(crate) plan_duration: DurationHistogram,
    /// Set while a proposal waits for Raft.
    pub(crate) committing_since: Mutex<Option<Instant>>,
}

impl Source for Metrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let overview = self.overview.read();
        let read = Kind::ALL.iter().filter(|kind| kind.is_read());
        let routes = read.filter_map(|kind| {
            let count = overview.routes.get(&kind.route()?).copied();
            Some((*kind, count.unwrap_or_default()))
        });
        for (kind, count) in routes.chain([(Kind::Gateway, overview.gateways)]) {
            sink.gauge(names::OBJECTS, &[("kind", kind.name())], count as f64);
        }
        sink.gauge(names::OBJECTS_REJECTED, &[], overview.rejected as f64);
        sink.gauge(names::ROUTES_REFUSED, &[], overview.refused_routes as f64);
        sink.gauge(names::CHANGES_WAITING, &[], overview.waiting_changes as f64);
        let waiting = self
            .committing_since
            .lock()
            .map(|since| since.elapsed())
            .unwrap_or_default();
        sink.gauge(
            names::PROPAGATION_OLDEST,
            &[("stage", "commit")],
            waiting.as_secs_f64(),
        );
        if let Some(health) = &overview.health {
            health.collect(sink);
        }
        if let Some(pool) = &overview.pool {
            sink.gauge(names::POOL_TARGET, &[], pool.shards.into());
            let shards = overview.assignments.common().count() as f64;
            sink.gauge(
                names::POOL_LOAD,
                &[],
                f64::from(pool.load_percent) / 100.0 * shards,
            );
        }
        let at_limit = overview.gateways_at_secrets_limit as f64;
        sink.gauge(names::GATEWAYS_AT_LIMIT, &[("limit", "secrets")], at_limit);
        let at_limit = overview.namespaces_at_endpoints_limit.len() as f64;
        sink.gauge(
            names::NAMESPACES_AT_LIMIT,
            &[("limit", "endpoints")],
            at_limit,
        );
        let (queued, under_way) = overview.moving;
        for (step, count) in [("queued", queued), ("under_way", under_way)] {
            sink.gauge(names::GATEWAYS_MOVING, &[("step", step)], count as f64);
        }
        sink.histogram(names::TRANSLATE_DURATION, &[], &self.plan_duration.value());
    }
}
