//! The admin endpoint of the operator: probes, metrics, live state, and the API of the CLI.

mod paths;
mod placement;
mod probes;
mod problems;
mod slo;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::{BackendKey, GatewayKey, ObjectKey, Transport};
use api_snapshot::view::{self, ActiveGateway, SnapshotView};
use api_snapshot::{Fact, FactKey};
use api_telemetry::admin::Reply;
use api_telemetry::metrics::Source;
use api_telemetry::prometheus;
use http::StatusCode;
use operator_consensus::Node;
use operator_distribute::Distributor;
use operator_kubernetes::ApiServerHealth;
use operator_source::ObjectRecords;
use operator_status::Statuses;
use parking_lot::RwLock;
use serde_json::{Value, json};

use operator_pipeline::{Output, Overview, ReplicatedState};

/// The admin endpoint and the state that it reads.
pub(crate) struct AdminApi {
    /// In a cluster.
    pub(crate) health: Option<Arc<ApiServerHealth>>,
    pub(crate) info: Value,
    pub(crate) state: ReplicatedState,
    pub(crate) node: Arc<Node<Output>>,
    pub(crate) distributor: Distributor,
    pub(crate) statuses: Arc<RwLock<Statuses>>,
    pub(crate) overview: Arc<RwLock<Overview>>,
    pub(crate) records: ObjectRecords,
    pub(crate) metrics: Vec<Arc<dyn Source>>,
}

impl AdminApi {
    /// Answers a request for a path.
    pub(crate) fn answer(&self, path: &str) -> Reply {
        match path {
            "/healthz" => self.alive(),
            "/readyz" => self.ready(),
            "/metrics" => Reply {
                status: StatusCode::OK,
                content_type: prometheus::CONTENT_TYPE,
                body: prometheus::encode(&self.metrics).into_bytes(),
            },
            "/dump" => match SnapshotView::of(&self.state.snapshot.read()) {
                Ok(view) => json(&view),
                Err(error) => Reply::text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
            },
            "/api/v1" | "/api/v1/" => json(&paths::index()),
            "/api/v1/info" => json(&self.info()),
            "/api/v1/objects" => json(&self.objects()),
            "/api/v1/statuses" => json(&self.statuses()),
            "/api/v1/revisions" => json(&self.state.history.read().0),
            "/api/v1/shards" => json(&self.shards()),
            "/api/v1/placement" => json(&self.placement()),
            "/api/v1/rebalance" => json(&self.rebalance()),
            "/api/v1/slo" => json(&self.error_budgets()),
            "/api/v1/bindings" => json(&self.bindings()),
            "/api/v1/problems" => json(&self.problems()),
            _ => {
                if let Some(object) = path.strip_prefix("/api/v1/objects/") {
                    return self.object(object);
                }
                if let Some(backend) = path.strip_prefix("/api/v1/backends/") {
                    return self.backend(backend);
                }
                match path
                    .strip_prefix("/api/v1/entries/")
                    .and_then(|rest| rest.split_once('/'))
                {
                    Some((namespace, name)) => self.entries(&GatewayKey::new(namespace, name)),
                    None => paths::not_found(),
                }
            }
        }
    }

    fn info(&self) -> Value {
        let status = self.node.status();
        let snapshot = self.state.snapshot.read();
        let overview = self.overview.read();
        let members = status.members.iter().map(|member| {
            json!({"id": member.id, "voter": member.voter, "matched": member.matched, "active": member.active})
        });
        let members: Vec<Value> = members.collect();
        let mut info = self.info.clone();
        if let Some(fields) = info.as_object_mut() {
            fields.insert("revision".into(), json!(snapshot.revision()));
            fields.insert("rootHash".into(), json!(snapshot.root_hash()));
            fields.insert("gateways".into(), json!(overview.gateways));
            let routes: usize = overview.routes.values().sum();
            fields.insert("routes".into(), json!(routes));
            fields.insert("reconciled".into(), json!(overview.has_reconciled));
            fields.insert("rejected".into(), json!(overview.rejected));
            fields.insert(
                "problems".into(),
                json!(overview.problems.iter().filter(|p| p.is_error).count()),
            );
            fields.insert(
                "raft".into(),
                json!({"role": self.role(), "term": status.term, "commit": status.commit, "applied": status.applied, "logBytes": status.log_bytes, "members": members}),
            );
        }
        info
    }

    /// Metadata of all objects in the folder.
    fn objects(&self) -> Vec<Value> {
        let objects = self.records.all().into_iter();
        objects
            .map(|(key, seen)| json!({"object": key, "seen": seen}))
            .collect()
    }

    /// One object, `GROUP/KIND/NAMESPACE/NAME`: `core` for the core group, `-` without a namespace.
    fn object(&self, path: &str) -> Reply {
        let parts: Vec<&str> = path.split('/').collect();
        let [group, kind, namespace, name] = parts[..] else {
            return paths::not_found();
        };
        let group = if group == "core" { "" } else { group };
        let namespace = if namespace == "-" { "" } else { namespace };
        let key = ObjectKey::new(group, kind, namespace, name);
        match self.records.get(&key) {
            Some(seen) => json(
                &json!({"object": key, "seen": seen, "status": self.statuses.read().get(&key)}),
            ),
            None => Reply::text(
                StatusCode::NOT_FOUND,
                format!("{key} is not in the folder\n"),
            ),
        }
    }

    /// The fact of one backend, `NAMESPACE/NAME/PORT[/UDP|/XBackend]`, as CBOR.
    fn backend(&self, path: &str) -> Reply {
        let (path, transport) = match path.strip_suffix("/UDP") {
            Some(path) => (path, Transport::Udp),
            None => (path, Transport::Tcp),
        };
        let parts: Vec<&str> = path.split('/').collect();
        let key = match parts[..] {
            [namespace, name, port, "XBackend"] => port
                .parse()
                .ok()
                .map(|port| BackendKey::new(namespace, name, port).of_xbackend()),
            [namespace, name, port] => port
                .parse()
                .ok()
                .map(|port| BackendKey::new(namespace, name, port).with(transport)),
            _ => None,
        };
        let Some(key) = key else {
            return paths::not_found();
        };
        let snapshot = self.state.snapshot.read();
        let fact = api_snapshot::encode(&FactKey::Backend(key));
        match snapshot.facts().value(&fact) {
            Some(value) => Reply::bytes(value.to_vec()),
            None => Reply::text(StatusCode::NOT_FOUND, "no route refers to this backend\n"),
        }
    }

    fn statuses(&self) -> Vec<Value> {
        self.statuses
            .read()
            .iter()
            .map(|(key, status)| {
                json!({"group": key.group, "kind": key.kind, "namespace": key.namespace, "name": key.name, "status": status})
            })
            .collect()
    }

    /// Where each port of each Gateway is bound, and on which shards.
    fn bindings(&self) -> Vec<Value> {
        let snapshot = self.state.snapshot.read();
        let facts = view::facts(snapshot.facts()).unwrap_or_default();
        let mut shards: BTreeMap<GatewayKey, Vec<api::ShardId>> = BTreeMap::new();
        let mut bindings = Vec::new();
        for (key, fact) in facts {
            match (key, fact) {
                (FactKey::Placement(gateway), Fact::Placement(placement)) => {
                    shards.insert(gateway, placement.shards);
                }
                (FactKey::Binding(gateway, port), Fact::Binding(binding)) => {
                    bindings.push((gateway, port, binding));
                }
                _ => {}
            }
        }
        bindings
            .into_iter()
            .map(|(gateway, port, binding)| {
                json!({
                    "namespace": gateway.namespace,
                    "name": gateway.name,
                    "port": port.port,
                    "transport": port.transport.as_str(),
                    "publicPort": binding.public_port,
                    "targetPort": binding.target_port,
                    "addresses": binding.addresses,
                    "shards": shards.get(&gateway),
                })
            })
            .collect()
    }

    /// The active entries of a Gateway, as CBOR of [`ActiveGateway`].
    fn entries(&self, gateway: &GatewayKey) -> Reply {
        let snapshot = self.state.snapshot.read();
        let Some(chain) = snapshot.gateway(gateway) else {
            return Reply::text(
                StatusCode::NOT_FOUND,
                format!("gateway {gateway} is not served\n"),
            );
        };
        let facts = view::facts(snapshot.facts()).unwrap_or_default();
        let public_ports = facts.into_iter().filter_map(|fact| match fact {
            (FactKey::Binding(of, port), Fact::Binding(binding)) if of == *gateway => {
                Some((port, binding.public_port))
            }
            _ => None,
        });
        Reply::bytes(api_snapshot::encode(&ActiveGateway {
            revision: chain.active(),
            entries: chain.entries().to_ops(),
            hash: chain.entries().hash(),
            public_ports: public_ports.collect(),
        }))
    }
}

fn json<T: serde::Serialize>(value: &T) -> Reply {
    match serde_json::to_vec(value) {
        Ok(body) => Reply::json(body),
        Err(error) => Reply::text(StatusCode::INTERNAL_SERVER_ERROR, format!("{error}\n")),
    }
}
