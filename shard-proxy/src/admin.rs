//! The admin endpoint of the shard.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use api_telemetry::admin::Reply;
use api_telemetry::metrics::{Sink, Source};
use api_telemetry::{names, prometheus};
use serde_json::json;
use shard_proxy_subscribe::{ServedGateways, ShardStatus};
use tokio::sync::watch;

use crate::files::ConnectionLimit;
use crate::plane::ShardPlane;

/// The admin HTTP API.
pub(crate) struct AdminApi {
    pub(crate) shard: u32,
    pub(crate) plane: Arc<ShardPlane>,
    pub(crate) status: watch::Receiver<ShardStatus>,
    pub(crate) served: ServedGateways,
    pub(crate) connected: watch::Receiver<bool>,
    pub(crate) connection_limit: ConnectionLimit,
    pub(crate) table_metrics: Arc<dyn Source>,
    pub(crate) sources: Vec<Arc<dyn Source>>,
}

impl AdminApi {
    /// Answers a request for a path.
    pub(crate) fn answer(&self, path: &str) -> Reply {
        match path {
            "/healthz" | "/readyz" if let Some(stuck) = api_progress::verdict() => {
                Reply::text(http::StatusCode::SERVICE_UNAVAILABLE, format!("{stuck}\n"))
            }
            "/healthz" => Reply::text(http::StatusCode::OK, "ok\n"),
            "/readyz" => self.ready(),
            "/metrics" => metrics(&self.sources),
            // For frequent polls. A full scrape reads all rules.
            "/metrics/tables" => metrics(std::slice::from_ref(&self.table_metrics)),
            "/dump" => Reply::json(self.dump().to_string().into_bytes()),
            _ => Reply::not_found(&[
                "/healthz",
                "/readyz",
                "/metrics",
                "/metrics/tables",
                "/dump",
            ]),
        }
    }

    fn ready(&self) -> Reply {
        if self.plane.is_stopping.load(Ordering::Relaxed) {
            Reply::text(http::StatusCode::SERVICE_UNAVAILABLE, "draining\n")
        } else if self.status.borrow().ready {
            Reply::text(http::StatusCode::OK, "ready\n")
        } else {
            Reply::text(
                http::StatusCode::SERVICE_UNAVAILABLE,
                "no table loaded yet\n",
            )
        }
    }

    /// Live state without secrets. `tls` of a listener is deprecated: `protocol` says more.
    fn dump(&self) -> serde_json::Value {
        let status = *self.status.borrow();
        let gateways: Vec<_> = self
            .served
            .list()
            .iter()
            .map(|(key, (revision, rules))| {
                let table = self.plane.data.table(key);
                let mut listeners: Vec<_> = table
                    .iter()
                    .flat_map(|table| table.listeners())
                    .map(|listener| json!({"name": listener.key.to_string(), "port": listener.spec.port, "hostname": listener.spec.hostname, "protocol": listener.spec.protocol, "closed": listener.spec.is_closed, "tls": listener.spec.protocol.terminates_tls()}))
                    .collect();
                listeners.sort_by_key(|listener| listener["name"].to_string());
                let hash = table.as_ref().map(|table| table.hash());
                json!({"gateway": key, "revision": revision, "rules": rules, "hash": hash, "listeners": listeners})
            })
            .collect();
        let sockets: Vec<_> = self
            .plane
            .data
            .sockets()
            .into_iter()
            .map(|(gateway, address, port)| json!({"gateway": gateway, "address": address.to_string(), "listenerPort": port.port, "transport": port.transport}))
            .collect();
        let load = self.plane.data.load();
        json!({
            "shard": self.shard,
            "version": env!("CARGO_PKG_VERSION"),
            "ready": status.ready,
            "connected": *self.connected.borrow(),
            "draining": self.plane.is_stopping.load(Ordering::Relaxed),
            "facts": status.facts,
            "resyncs": status.resyncs,
            "connections": load.connections,
            "connectionLimit": {
                "configured": self.connection_limit.configured,
                "byOpenFiles": self.connection_limit.by_open_files,
            },
            "requestsInFlight": load.requests_in_flight,
            "gateways": gateways,
            "sockets": sockets,
        })
    }
}

fn metrics(sources: &[Arc<dyn Source>]) -> Reply {
    Reply {
        status: http::StatusCode::OK,
        content_type: prometheus::CONTENT_TYPE,
        body: prometheus::encode(sources).into_bytes(),
    }
}

/// Metrics of the tables and of the delta stream.
pub(crate) struct TableMetrics {
    pub(crate) started: std::time::Instant,
    pub(crate) plane: Arc<ShardPlane>,
    pub(crate) status: watch::Receiver<ShardStatus>,
    pub(crate) served: ServedGateways,
    pub(crate) connected: watch::Receiver<bool>,
}

impl Source for TableMetrics {
    fn collect(&self, sink: &mut dyn Sink) {
        let status = *self.status.borrow();
        let (gateways, newest) = self.served.count();
        sink.gauge(names::TABLE_REVISION, &[], newest.0 as f64);
        sink.gauge(names::TABLE_GATEWAYS, &[], gateways as f64);
        sink.gauge(names::TABLE_RETAINED, &[], status.retained_facts as f64);
        sink.gauge(names::TABLE_UNBOUND, &[], status.unbound_gateways as f64);
        sink.gauge(
            names::TABLE_ACTIVATED,
            &[],
            self.plane.activated_at.seconds(),
        );
        sink.gauge(
            names::PROXY_STATE_AGE,
            &[],
            status
                .current_at
                .unwrap_or(self.started)
                .elapsed()
                .as_secs_f64(),
        );
        sink.histogram(
            names::TABLE_APPLY_DURATION,
            &[],
            &self.plane.table_builds.value(),
        );
        sink.counter(names::STREAM_RESYNCS, &[], status.resyncs);
        sink.gauge(
            names::STREAM_CONNECTED,
            &[],
            if *self.connected.borrow() { 1.0 } else { 0.0 },
        );
    }
}
