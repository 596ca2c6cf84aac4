//! Reads what the operator has written to the API server.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Instant;

use perf_e2e::store::{Event, Store, meta};
use perf_load::marked;
use serde_json::Value;

use super::network::process_at;
use crate::edit::{Route, Tenant};
use crate::history::Status;
use crate::process::Process;

/// The EndpointSlice of each tenant's Gateway.
const SLICE: &str = "shardway-web-v4";

/// A reader of the store's log, which has each write with its time.
#[derive(Default)]
pub(super) struct Observer {
    position: usize,
    /// By resource, tenant and name.
    last: BTreeMap<(String, Tenant, String), Status>,
}

impl Observer {
    /// The changes of statuses since the last call.
    pub(super) fn read(&mut self, store: &Store) -> Vec<(Instant, Tenant, Status)> {
        let events = &store.log[std::mem::replace(&mut self.position, store.log.len())..];
        let changes = events.iter().filter_map(|event| {
            let tenant = Tenant::parse(meta(&event.object, "namespace"))?;
            let status = status(event)?;
            let key = (
                event.plural.clone(),
                tenant,
                meta(&event.object, "name").to_owned(),
            );
            let is_changed = self.last.insert(key, status.clone()).as_ref() != Some(&status);
            is_changed.then_some((event.at, tenant, status))
        });
        changes.collect()
    }
}

/// Where kube-proxy sends new connections for the Gateway of a tenant.
pub(super) fn endpoints(store: &Store, tenant: Tenant) -> Vec<(Process, SocketAddr)> {
    usable(&store.get("endpointslices", &tenant.to_string(), SLICE))
}

fn usable(slice: &Value) -> Vec<(Process, SocketAddr)> {
    let mut ports = slice["ports"].as_array().into_iter().flatten();
    let Some(http) = ports.find(|port| port["name"] == "tcp-80") else {
        return Vec::new();
    };
    let mut endpoints = marked::endpoints(slice, "ready");
    if endpoints.is_empty() {
        endpoints = marked::endpoints(slice, "serving");
    }
    endpoints.retain(|endpoint| http["port"] == endpoint.port());
    let with_shard = |endpoint: SocketAddr| match endpoint.ip() {
        IpAddr::V4(ip) => Some((process_at(ip)?, endpoint)),
        IpAddr::V6(_) => None,
    };
    endpoints.into_iter().filter_map(with_shard).collect()
}

fn status(event: &Event) -> Option<Status> {
    let name = meta(&event.object, "name");
    let object = if event.type_ == "DELETED" {
        &Value::Null
    } else {
        &event.object
    };
    let status = &object["status"];
    match event.plural.as_str() {
        "gateways" => {
            let programmed = condition(status, "Programmed");
            let mut listeners = status["listeners"].as_array().into_iter().flatten();
            let is_green = is_programmed(status)
                && listeners.all(|listener| {
                    is_programmed(listener)
                        && condition(listener, "shardway.dev/Degraded").is_null()
                });
            // The message of a green Gateway changes with each revision.
            let text = if is_green {
                "Programmed".to_owned()
            } else {
                describe(programmed)
            };
            Some(Status::Gateway { is_green, text })
        }
        "httproutes" => {
            let route = Route::ALL.into_iter().find(|route| route.name() == name)?;
            let found = condition(&status["parents"][0], "shardway.dev/Propagated");
            let generation = found["observedGeneration"].as_u64();
            let propagated = generation.filter(|_| found["status"] == "True");
            Some(Status::Route {
                route,
                propagated,
                text: describe(found),
            })
        }
        "securitypolicies" => Some(Status::Restriction {
            is_programmed: is_programmed(&status["ancestors"][0]),
        }),
        "endpointslices" if name == SLICE => Some(Status::Endpoints(
            usable(object).into_iter().map(|(shard, _)| shard).collect(),
        )),
        _ => None,
    }
}

/// With the reason `Partial`, the condition is True too.
fn is_programmed(status: &Value) -> bool {
    let found = condition(status, "Programmed");
    found["status"] == "True" && found["reason"] == "Programmed"
}

/// Null if the status lacks it.
fn condition<'s>(status: &'s Value, type_: &str) -> &'s Value {
    let mut conditions = status["conditions"].as_array().into_iter().flatten();
    conditions
        .find(|condition| condition["type"] == type_)
        .unwrap_or(&Value::Null)
}

fn describe(condition: &Value) -> String {
    let text = |field: &str| condition[field].as_str().unwrap_or_default();
    match condition["observedGeneration"].as_u64() {
        Some(generation) => format!(
            "generation {generation} {}: {}",
            text("reason"),
            text("message")
        ),
        None => "no status".to_owned(),
    }
}
