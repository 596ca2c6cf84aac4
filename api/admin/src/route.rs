//! Routes of all kinds.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{Health, ObjectRef, Rates, Sample};

/// A route in a list.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RouteRow {
    /// The route.
    pub object: ObjectRef,
    /// `spec.hostnames`.
    pub hostnames: Vec<String>,
    /// The Gateways and ListenerSets in `spec.parentRefs`.
    pub parents: Vec<ObjectRef>,
    /// Each backend once, at most 16.
    pub backends: Vec<RouteBackend>,
    /// The reader's policies that target it.
    pub policies: Vec<ObjectRef>,
    /// Its state.
    pub health: Health,
    /// The last minute.
    pub rates: Rates,
}

/// A backend of a route.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RouteBackend {
    /// A Service or an XBackend.
    pub object: ObjectRef,
    /// Its port.
    pub port: Option<u16>,
    /// Its share by weight, in the last rule in which it has other backends beside it; `None` without such a rule.
    pub percent: Option<f64>,
}

/// One route.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RouteDetail {
    /// As in the list.
    pub route: RouteRow,
    /// The Gateways that serve it, directly or through a ListenerSet.
    pub gateways: Vec<crate::ObjectRef>,
    /// The last 5 minutes, oldest first. A new leader begins with none.
    pub history: Vec<Sample>,
}
