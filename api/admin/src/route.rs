//! Routes of all kinds.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::migration::IngressSetting;
use crate::{Finding, Health, ObjectRef, Rates, Responses, Sample};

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
    /// The paths that its rules match, each once; at most 16. As in nginx, an exact path begins with `=`, and a regular expression with `~`.
    #[serde(default)]
    pub paths: Vec<String>,
    /// Why many of its requests had errors in the last minute. `health` is only about the configuration.
    #[serde(default)]
    pub traffic_problems: Vec<String>,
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
    /// The rules that shards serve; at most 64.
    #[serde(default)]
    pub rules: Vec<RouteRule>,
    /// The fields of policies that apply to them, also the inherited ones.
    #[serde(default)]
    pub effective_fields: Vec<EffectiveField>,
    /// What its clients have got.
    #[serde(default)]
    pub responses: Responses,
    /// Causes of errors that its status does not report.
    #[serde(default)]
    pub findings: Vec<Finding>,
    /// Only for an Ingress.
    #[serde(default)]
    pub settings: Vec<IngressSetting>,
}

/// A rule as shards serve it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct RouteRule {
    /// `rules[0]`; for an Ingress, the field with the path.
    pub field: String,
    /// Its position in `spec.rules`. For an Ingress, that in a derived route.
    pub position: u16,
    /// The name of the rule.
    pub name: Option<String>,
    /// Its first 16 hostnames; empty for all.
    pub hosts: Vec<String>,
    /// Each as `GET /api x-canary: true`. Empty for connections.
    pub matches: Vec<String>,
    /// Its own filters, timeouts and retries, and those of its backends.
    pub steps: Vec<String>,
    /// These steps with the units that users write, if they differ.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub step_texts: Option<Vec<String>>,
    /// Its backendRefs in their order, also those that do not resolve.
    pub backends: Vec<RouteBackend>,
    /// Whether its backends differ in their own filters.
    pub has_different_filters: bool,
    /// A request that it matches, if one is known.
    pub example: Option<ExampleRequest>,
}

/// A request without its host.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
pub struct ExampleRequest {
    /// Its method.
    pub method: String,
    /// Its path with the query.
    pub target: String,
    /// Each as `name: value`.
    pub headers: Vec<String>,
}

/// A field of a policy that is in effect.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveField {
    /// Its name in the spec.
    pub field: String,
    /// A summary; empty if the policy is outside the reader's namespaces.
    pub value: String,
    /// The summary with the units that users write, if it differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub text: Option<String>,
    /// The policy or the Ingress. Outside the reader's namespaces, its namespace and name are empty.
    pub source: ObjectRef,
    /// For an Ingress: the annotations that set it.
    pub annotations: Option<String>,
    /// Whether a policy of the route cannot replace it.
    pub is_enforced: bool,
    /// `all rules`, some rules or listeners, or a backend.
    pub applies_to: String,
}
