//! Reads what the operator has written to the API server.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Instant;

use perf_e2e::store::{Event, Store, meta};
use perf_load::marked;
use serde_json::Value;

use super::network::process_at;
use super::objects::{FRONT, GATEWAY, SYSTEM, is_member};
use crate::edit::{Route, Tenant};
use crate::history::Status;
use crate::process::Process;

/// The EndpointSlice of each tenant's Gateway.
const SLICE: &str = "shardway-web-v4";
const FRONT_SLICE: &str = "shardway-shared-v4";

/// The resource, the tenant and the name of an object.
type Key = (String, Tenant, String);

/// A reader of the store's log, which has each write with its time.
#[derive(Default)]
pub(super) struct Observer {
    position: usize,
    last: BTreeMap<Key, Status>,
    /// What the Gateway of each member says by itself.
    members: BTreeMap<Tenant, Status>,
    /// The status of the front, unless it is green.
    front_problem: Option<String>,
    front_endpoints: Vec<Process>,
}

impl Observer {
    /// The changes of statuses since the last call.
    pub(super) fn read(&mut self, store: &Store) -> Vec<(Instant, Tenant, Status)> {
        let events = &store.log[std::mem::replace(&mut self.position, store.log.len())..];
        let mut changes = Vec::new();
        for event in events {
            for (key, status) in self.statuses(event) {
                let tenant = key.1;
                if self.last.insert(key, status.clone()).as_ref() != Some(&status) {
                    changes.push((event.at, tenant, status));
                }
            }
        }
        changes
    }

    fn statuses(&mut self, event: &Event) -> Vec<(Key, Status)> {
        let [namespace, name] = ["namespace", "name"].map(|field| meta(&event.object, field));
        let Some(status) = status(event) else {
            return Vec::new();
        };
        match (Tenant::parse(namespace), status) {
            (None, Status::Gateway { is_green, text }) => {
                self.front_problem = (!is_green).then_some(text);
            }
            (None, Status::Endpoints(shards)) => self.front_endpoints = shards,
            (None, Status::Route { .. } | Status::Restriction { .. }) => {}
            (Some(tenant), status) if is_member(&event.object) => {
                if event.type_ == "DELETED" {
                    self.members.remove(&tenant);
                    return of_member(tenant, status, Vec::new()).into();
                }
                self.members.insert(tenant, status);
            }
            (Some(tenant), status) => {
                return vec![((event.plural.clone(), tenant, name.to_owned()), status)];
            }
        }
        // A member has the endpoints of its front, and the front reports their problems.
        let members = self.members.iter().flat_map(|(tenant, own)| {
            let status = match (own, &self.front_problem) {
                (Status::Gateway { is_green: true, .. }, Some(problem)) => Status::Gateway {
                    is_green: false,
                    text: format!("the front {FRONT} has {problem}"),
                },
                _ => own.clone(),
            };
            of_member(*tenant, status, self.front_endpoints.clone())
        });
        members.collect()
    }
}

fn of_member(tenant: Tenant, gateway: Status, endpoints: Vec<Process>) -> [(Key, Status); 2] {
    let key = |plural: &str, name: &str| (plural.to_owned(), tenant, name.to_owned());
    [
        (key("gateways", GATEWAY), gateway),
        (key("endpointslices", SLICE), Status::Endpoints(endpoints)),
    ]
}

/// Where kube-proxy sends new connections for the Gateway of a tenant.
pub(super) fn endpoints(store: &Store, tenant: Tenant) -> Vec<(Process, SocketAddr)> {
    let namespace = tenant.to_string();
    if is_member(&store.get("gateways", &namespace, GATEWAY)) {
        usable(&store.get("endpointslices", SYSTEM, FRONT_SLICE))
    } else {
        usable(&store.get("endpointslices", &namespace, SLICE))
    }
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
        "endpointslices" if [SLICE, FRONT_SLICE].contains(&name) => Some(Status::Endpoints(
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
