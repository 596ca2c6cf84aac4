//! Gateways: a row of the list, and the picture of one.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Budget, Health, ListenerResponses, ObjectRef, Page, Rates, RouteRow, Sample};

/// A Gateway in a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct GatewayRow {
    /// The Gateway.
    pub object: ObjectRef,
    /// Whether it is outside the reader's namespaces, and is listed because it serves their routes. Then it has only its addresses and the
    /// listeners of these routes.
    pub foreign: bool,
    /// Whether it stands for a host of Ingresses, and so has no manifest.
    #[serde(default)]
    pub derived: bool,
    /// `tenant/NAME` or `namespace/NAME`.
    pub tenant: Option<String>,
    /// From its status.
    pub addresses: Vec<String>,
    /// Its own listeners, then those of the reader's ListenerSets; at most 64.
    pub listeners: Vec<Listener>,
    /// The reader's routes that name it as a parent.
    pub routes: usize,
    /// Those of them that have a problem.
    pub failing_routes: usize,
    /// Its state.
    pub health: Option<Health>,
    /// Its error budgets.
    pub budget: Option<Budget>,
    /// The last minute.
    pub rates: Option<Rates>,
}

/// A listener of a Gateway or a ListenerSet.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Listener {
    /// Its name; for a listener of a ListenerSet, with the namespace and the name of that.
    pub name: String,
    /// `HTTP`, `HTTPS`, `TLS`, `TCP` or `UDP`.
    pub protocol: String,
    /// The port in the manifest.
    pub port: u16,
    /// The port to which clients connect. It differs if `shardway up` cannot bind a port below 1024.
    pub public_port: u16,
    /// The UDP port on which it serves HTTP/3, if any.
    pub http3_port: Option<u16>,
    /// `None` for all hosts.
    pub hostname: Option<String>,
    /// Whether shards serve it.
    pub served: bool,
    /// The certificates that it serves.
    pub certificates: Vec<Certificate>,
}

/// A certificate of a listener.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Certificate {
    /// The Secret.
    pub secret: ObjectRef,
    /// The end of its validity, in seconds since the Unix epoch.
    pub not_after: i64,
}

/// One Gateway, from its listeners to its endpoints.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct GatewayDetail {
    /// As in the list.
    pub gateway: GatewayRow,
    /// The name of its GatewayClass.
    pub class: Option<String>,
    /// The shards that serve it.
    pub shards: Vec<u32>,
    /// The reader's policies on it.
    pub policies: Vec<ObjectRef>,
    /// The routes that the query selects: first those with a problem, then the busiest.
    pub routes: Page<RouteNode>,
    /// The backends of the routes on this page.
    pub backends: Vec<BackendNode>,
    /// The last 5 minutes, oldest first. A new leader begins with none.
    pub history: Vec<Sample>,
    /// For each listener of the reader with recent clients or samples: what no route has counted.
    #[serde(default)]
    pub responses: Vec<ListenerResponses>,
}

/// A route in the picture of a Gateway.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RouteNode {
    /// The route, with its rates on this Gateway.
    pub route: RouteRow,
    /// The names of the listeners that serve it.
    pub listeners: Vec<String>,
}

/// A port of a backend.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct BackendNode {
    /// A Service or an XBackend.
    pub object: ObjectRef,
    /// Its port.
    pub port: Option<u16>,
    /// Whether a served rule refers to it. Always true outside the reader's namespaces.
    pub resolved: bool,
    /// Endpoints that get requests; `None` outside the reader's namespaces.
    pub ready_endpoints: Option<usize>,
    /// All endpoints; `None` outside the reader's namespaces.
    pub endpoints: Option<usize>,
    /// Whether many requests of one of the reader's routes fail for it.
    #[serde(default)]
    pub is_failing: bool,
}
