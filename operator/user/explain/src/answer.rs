//! What one Gateway does with a request. `shardway explain -o json` prints it, and the text and the console's picture are rendered from it.

use api::{ObjectKey, Revision, RouteKey};
use api_admin::ObjectRef;
use api_admin::version::VersionRecord;
use api_snapshot::units::Units;
use serde::Serialize;
use shard_proxy_table::message::Cause;
use ts_rs::TS;

use crate::fields::Field;
use crate::gateways::Port;

/// The answers of all Gateways that a request can reach.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Explanation {
    /// At least one.
    pub gateways: Vec<Answer>,
    /// The number of further Gateways that take the request equally.
    pub omitted_gateways: usize,
}

/// The way of a request through one Gateway.
#[derive(Debug, Default, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Answer {
    /// `NAMESPACE/NAME`.
    pub gateway: String,
    /// The revision that its shards serve.
    #[ts(as = "u64")]
    pub revision: Revision,
    /// Port of the listener.
    pub port: u16,
    /// Port to which clients connect.
    pub public_port: u16,
    /// Whether the port refuses connections without a header of the PROXY protocol.
    pub requires_proxy_protocol: bool,
    /// `None` if no listener takes the request.
    pub listener: Option<String>,
    /// Of ClientPolicies.
    pub policies: Vec<Field>,
    /// The filters that run before a rule is matched.
    pub listener_filters: Vec<String>,
    /// The path that is matched, if it differs from the path in the URL.
    pub matched_path: Option<String>,
    /// `None` if no rule matches.
    pub rule: Option<Rule>,
    /// Of SecurityPolicies and TrafficPolicies: for the rule, or for the listener if no rule matches.
    pub request_policies: Vec<Field>,
    /// What must be true for the outcomes, but depends on more than the request.
    pub assumptions: Vec<String>,
    /// One, or one for each backend with a weight.
    pub outcomes: Vec<Share>,
    /// From the statuses of the route, the listener and the policies, and of routes that the Gateway does not serve.
    pub problems: Vec<String>,
    /// The records of the Gateway, the route and the policies, if an earlier version is served.
    pub versions: Vec<VersionRecord>,
    /// Why other rules are not selected, the closest first.
    pub similar_rules: Vec<SimilarRule>,
    /// Number of matches for other hosts or listeners that `similar_rules` omits.
    pub matches_for_other_hosts: usize,
}

/// The rule that gets the request.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Rule {
    /// Its route.
    #[ts(as = "ObjectRef")]
    pub route: ObjectKey,
    /// Its position in `spec.rules`.
    pub index: u16,
    /// Its name; for an Ingress, the field with its path.
    pub name: Option<String>,
    /// `None` for the rules of connections.
    pub match_index: Option<u16>,
    /// Its filters and other settings.
    pub steps: Vec<Step>,
    /// Its backends.
    pub backends: Vec<Backend>,
}

/// A match that is not selected.
#[derive(Debug, Serialize, TS)]
pub struct SimilarRule {
    /// `HTTPRoute NAMESPACE/NAME rules[0].matches[1]`.
    pub candidate: String,
    /// The first reason.
    pub reason: String,
}

/// A filter or another setting of a rule or a backend.
#[derive(Debug, Serialize, TS)]
pub struct Step {
    /// `filter`, `action`, `cors`, `timeout`, `retry`, `mirror`, `session`, `tls`, `wake` or `mode`.
    #[serde(rename = "type")]
    pub type_: &'static str,
    /// What it does.
    pub description: String,
    /// The description with the units that users write, if it differs.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub text: Option<String>,
}

/// A backend of a rule.
#[derive(Debug, Serialize, TS)]
pub struct Backend {
    /// `NAMESPACE/NAME:PORT`; `None` if the reference does not resolve.
    pub name: Option<String>,
    /// Its weight.
    pub weight: u64,
    /// Empty also if the reader may not see its namespace.
    pub endpoints: Vec<Endpoint>,
    /// Of its BackendPolicy.
    pub policies: Vec<Field>,
    /// Its filters and other settings.
    pub steps: Vec<Step>,
}

/// An endpoint of a backend.
#[derive(Debug, Serialize, TS)]
pub struct Endpoint {
    /// `HOST:PORT`.
    pub address: String,
    /// Whether it gets new requests.
    pub ready: bool,
}

/// An outcome with its probability.
#[derive(Debug, Serialize, TS)]
pub struct Share {
    /// Up to 100.
    pub percent: f64,
    /// What happens.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// The end of a request's way.
#[derive(Debug, Clone, Serialize, TS)]
#[serde(tag = "action", rename_all = "camelCase")]
pub enum Outcome {
    /// The backend gets it.
    Forward {
        /// `NAMESPACE/NAME:PORT`.
        backend: String,
        /// The Host header of a request, after all filters.
        host: Option<String>,
        /// Its path with the query, after all filters.
        target: Option<String>,
    },
    /// The shard responds itself.
    Respond {
        /// The status.
        status: u16,
        /// The response flag of an error.
        flag: Option<&'static str>,
        /// Why.
        reason: String,
        /// The reason for a reader who may not see the policies.
        #[serde(skip)]
        summary: &'static str,
        /// The target of a redirect.
        location: Option<String>,
    },
    /// The shard closes the connection, or drops the datagrams.
    Close {
        /// Why.
        reason: String,
        /// As in `Respond`.
        #[serde(skip)]
        summary: &'static str,
    },
    /// The result depends on objects outside the reader's namespaces.
    Hidden {
        /// What the reader may know.
        reason: String,
    },
}

impl Answer {
    pub(crate) fn new(port: &Port) -> Self {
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
    pub(crate) fn assume(&mut self, text: String) {
        if !self.assumptions.contains(&text) {
            self.assumptions.push(text);
        }
    }

    /// The fields of all kinds of policies.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &Field> {
        let backends = self.rule.iter().flat_map(|rule| &rule.backends);
        let own = self.policies.iter().chain(&self.request_policies);
        own.chain(backends.flat_map(|backend| &backend.policies))
    }

    /// Sets the outcomes from their weights. Those with the weight 0 never happen.
    pub(crate) fn set_outcomes(&mut self, weighted: Vec<(u64, Outcome)>) {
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
    pub(crate) fn new(route: &RouteKey, index: u16, name: Option<&str>) -> Self {
        let ingress = route.object().source_ingress();
        Self {
            name: name.map(|name| {
                ingress
                    .as_ref()
                    .map_or_else(|| name.to_owned(), |_| api::ingress::rule_field(name))
            }),
            route: ingress.unwrap_or_else(|| route.object()),
            index,
            match_index: None,
            steps: Vec::new(),
            backends: Vec::new(),
        }
    }
}

impl Step {
    pub(crate) fn new(type_: &'static str, description: String) -> Self {
        Self {
            type_,
            description,
            text: None,
        }
    }

    /// A step whose description has a duration or a size.
    pub(crate) fn with_units(type_: &'static str, describe: impl Fn(Units) -> String) -> Self {
        let (description, text) = Units::both(describe);
        Self {
            type_,
            description,
            text,
        }
    }

    /// The description in these units.
    pub fn described(&self, units: Units) -> &str {
        match (units, &self.text) {
            (Units::Written, Some(text)) => text,
            (Units::Written, None) | (Units::Base, _) => &self.description,
        }
    }
}

const REDIRECT: &str = "redirect";

impl Outcome {
    /// A response that is not an error.
    pub(crate) fn respond(status: u16, reason: &str, location: Option<String>) -> Self {
        Self::Respond {
            status,
            flag: None,
            reason: reason.into(),
            summary: "a filter or a policy answers",
            location,
        }
    }

    /// The answer of `whileAsleep`.
    pub(crate) fn asleep(status: u16) -> Self {
        let summary = "the backend is scaled to zero, so whileAsleep answers";
        Self::Respond {
            status,
            flag: Some(Cause::Asleep.flag()),
            reason: summary.into(),
            summary,
            location: None,
        }
    }

    /// The answer of a filter RequestRedirect.
    pub(crate) fn redirect(status: u16, location: String) -> Self {
        Self::Respond {
            status,
            flag: None,
            reason: REDIRECT.into(),
            summary: REDIRECT,
            location: Some(location),
        }
    }

    /// An error, with more details than the client gets.
    pub(crate) fn refuse(cause: Cause, details: &str) -> Self {
        let text = cause.text().trim_end();
        Self::Respond {
            status: cause.status().as_u16(),
            flag: Some(cause.flag()),
            reason: if details.is_empty() {
                text.into()
            } else {
                format!("{text}: {details}")
            },
            summary: text,
            location: None,
        }
    }
}

impl From<Cause> for Outcome {
    fn from(cause: Cause) -> Self {
        Self::refuse(cause, "")
    }
}
