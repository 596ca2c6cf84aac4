//! What one Gateway does with a request. `-o json` prints it, and the text is rendered from it.

use api::{ObjectKey, Revision, RouteKey};
use serde::Serialize;
use shard_proxy_table::NearMiss;
use shard_proxy_table::message::Cause;

use super::gateways::Port;
use crate::fields::Field;

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Answer {
    pub(super) gateway: String,
    pub(super) revision: Revision,
    /// Port of the listener.
    pub(super) port: u16,
    /// Port to which clients connect.
    pub(super) public_port: u16,
    pub(super) requires_proxy_protocol: bool,
    pub(super) listener: Option<String>,
    /// Of ClientPolicies.
    pub(super) policies: Vec<Field>,
    pub(super) listener_filters: Vec<String>,
    /// The path that is matched, if it differs from the path in the URL.
    pub(super) matched_path: Option<String>,
    pub(super) rule: Option<Rule>,
    /// Of SecurityPolicies and TrafficPolicies: for the rule, or for the listener if no rule matches.
    pub(super) request_policies: Vec<Field>,
    /// What must be true for the outcomes, but depends on more than the request.
    pub(super) assumptions: Vec<String>,
    /// One, or one for each backend with a weight.
    pub(super) outcomes: Vec<Share>,
    /// From the statuses of the route, the listener and the policies, and of routes that the Gateway does not serve.
    pub(super) problems: Vec<String>,
    /// Why other rules are not selected, the closest first.
    pub(super) similar_rules: Vec<NearMiss>,
    /// Number of matches for other hosts or listeners that `similar_rules` omits.
    pub(super) matches_for_other_hosts: usize,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Rule {
    pub(super) route: ObjectKey,
    pub(super) index: u16,
    pub(super) name: Option<String>,
    /// `None` for the rules of connections.
    pub(super) match_index: Option<u16>,
    pub(super) steps: Vec<Step>,
    pub(super) backends: Vec<Backend>,
}

/// A filter or another setting of a rule or a backend.
#[derive(Debug, Serialize)]
pub(super) struct Step {
    #[serde(rename = "type")]
    pub(super) type_: &'static str,
    pub(super) description: String,
}

#[derive(Debug, Serialize)]
pub(super) struct Backend {
    /// `None` if the reference does not resolve.
    pub(super) name: Option<String>,
    pub(super) weight: u64,
    pub(super) endpoints: Vec<Endpoint>,
    /// Of its BackendPolicy.
    pub(super) policies: Vec<Field>,
    pub(super) steps: Vec<Step>,
}

#[derive(Debug, Serialize)]
pub(super) struct Endpoint {
    pub(super) address: String,
    pub(super) ready: bool,
}

/// An outcome with its probability.
#[derive(Debug, Serialize)]
pub(super) struct Share {
    pub(super) percent: f64,
    #[serde(flatten)]
    pub(super) outcome: Outcome,
}

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "action", rename_all = "camelCase")]
pub(super) enum Outcome {
    /// The backend gets it. A request has the Host header and the target, the path with the query, after all filters.
    Forward {
        backend: String,
        host: Option<String>,
        target: Option<String>,
    },
    /// The shard responds itself. Errors have a response flag.
    Respond {
        status: u16,
        flag: Option<&'static str>,
        reason: String,
        location: Option<String>,
    },
    /// The shard closes the connection, or drops the datagrams.
    Close { reason: String },
}

impl Answer {
    pub(super) fn new(port: &Port) -> Self {
        let policy = port.table.port_policy(port.own);
        let proxy_protocol = policy.and_then(|policy| policy.proxy_protocol.as_ref());
        Self {
            gateway: port.table.gateway().to_string(),
            revision: port.table.revision(),
            port: port.own,
            public_port: port.public,
            requires_proxy_protocol: proxy_protocol.is_some_and(|protocol| protocol.is_required),
            ..Self::default()
        }
    }

    /// Adds an assumption once. The steps of the listener and those of the rule can have the same one.
    pub(super) fn assume(&mut self, text: String) {
        if !self.assumptions.contains(&text) {
            self.assumptions.push(text);
        }
    }

    /// The fields of all kinds of policies.
    pub(super) fn fields(&self) -> impl Iterator<Item = &Field> {
        let backends = self.rule.iter().flat_map(|rule| &rule.backends);
        let own = self.policies.iter().chain(&self.request_policies);
        own.chain(backends.flat_map(|backend| &backend.policies))
    }

    /// Sets the outcomes from their weights. Those with the weight 0 never happen.
    pub(super) fn set_outcomes(&mut self, weighted: Vec<(u64, Outcome)>) {
        let total: u64 = weighted.iter().map(|(weight, _)| weight).sum();
        let possible = weighted.into_iter().filter(|(weight, _)| *weight > 0);
        let shares = possible.map(|(weight, outcome)| Share {
            percent: 100.0 * weight as f64 / total as f64,
            outcome,
        });
        self.outcomes = shares.collect();
    }
}

impl Rule {
    pub(super) fn new(route: &RouteKey, index: u16, name: Option<&str>) -> Self {
        Self {
            route: route.object(),
            index,
            name: name.map(str::to_owned),
            match_index: None,
            steps: Vec::new(),
            backends: Vec::new(),
        }
    }
}

impl Step {
    pub(super) fn new(type_: &'static str, description: String) -> Self {
        Self { type_, description }
    }
}

impl Outcome {
    /// A response that is not an error.
    pub(super) fn respond(status: u16, reason: &str, location: Option<String>) -> Self {
        Self::Respond {
            status,
            flag: None,
            reason: reason.into(),
            location,
        }
    }

    /// An error, with more details than the client gets.
    pub(super) fn refuse(cause: Cause, details: &str) -> Self {
        let text = cause.text().trim_end();
        Self::Respond {
            status: cause.status().as_u16(),
            flag: Some(cause.flag()),
            reason: if details.is_empty() {
                text.into()
            } else {
                format!("{text}: {details}")
            },
            location: None,
        }
    }
}

impl From<Cause> for Outcome {
    fn from(cause: Cause) -> Self {
        Self::refuse(cause, "")
    }
}
