//! The settings of a Gateway's Service, and how a Gateway overrides them.

mod networks;

use std::collections::BTreeMap;

use kube::KubeSchema;
use serde::{Deserialize, Serialize};

/// The only key of a ConfigMap with parameters. Its value is YAML with the fields of a ShardPool's `spec.service`.
pub const PARAMETERS_KEY: &str = "service";

/// Settings of a Gateway's Service. The API server sets the defaults of omitted fields.
#[derive(
    Debug, Clone, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, KubeSchema,
)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[x_kube(
    validation = ("!has(self.loadBalancerClass) || !has(self.type) || self.type == 'LoadBalancer'", "loadBalancerClass needs type LoadBalancer"),
    validation = ("!has(self.ipFamilies) || self.ipFamilies.size() < 2 || self.ipFamilies[0] != self.ipFamilies[1]", "ipFamilies must not contain a family twice"),
    validation = ("!has(self.ipFamilies) || self.ipFamilies.size() < 2 || (has(self.ipFamilyPolicy) && self.ipFamilyPolicy != 'SingleStack')", "two ipFamilies need ipFamilyPolicy PreferDualStack or RequireDualStack"),
)]
pub struct ServiceSettings {
    /// Type of the Service: LoadBalancer (default), ClusterIP or NodePort.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub type_: Option<ServiceType>,
    /// Class of the load balancer; default: that of the cluster. Only with type LoadBalancer. A change replaces the Service, and so its address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 316))]
    pub load_balancer_class: Option<String>,
    /// The networks from which the load balancer accepts clients, such as `10.0.0.0/8`; default: all. A Gateway can only narrow the
    /// ranges of its pool, and cannot get the type NodePort in a pool that has some.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256), inner(length(min = 4, max = 49)))]
    pub load_balancer_source_ranges: Vec<String>,
    /// Fixed node ports. Only one Service in a cluster can have a node port, so set them in a pool only if it has one Service, such as
    /// that of a shared address. Otherwise, set them for one Gateway.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub node_ports: Vec<NodePort>,
    /// Whether a load balancer gets node ports; default: true, because those of most clouds need them. A cluster has 2,768 by default. Above
    /// 1,000 Gateways, set false and use a load balancer that sends packets to pods or to cluster IPs. Existing Services keep their node
    /// ports, and `externalTrafficPolicy: Local` always takes one for each Gateway.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub allocate_node_ports: Option<bool>,
    /// `Local` preserves client addresses, and uses only nodes with a shard of the Gateway. No effect with type ClusterIP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_traffic_policy: Option<TrafficPolicy>,
    /// `Local` connects clients in the cluster only to shards on their own node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub internal_traffic_policy: Option<TrafficPolicy>,
    /// One or two IP families, the primary one first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 2))]
    pub ip_families: Vec<Family>,
    /// SingleStack (default), PreferDualStack (two IP families if the cluster supports them) or RequireDualStack.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip_family_policy: Option<FamilyPolicy>,
    /// Shards that clients in the cluster prefer: PreferSameZone or PreferSameNode; default: no preference.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traffic_distribution: Option<TrafficDistribution>,
    /// Labels of the Service and its EndpointSlices. Those in a Gateway's `spec.infrastructure` take precedence.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
    /// Annotations, for example for the load balancer. Those in a Gateway's `spec.infrastructure` take precedence.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub annotations: BTreeMap<String, String>,
}

/// A fixed node port.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, KubeSchema,
)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct NodePort {
    /// The port of a listener.
    #[schemars(range(min = 1, max = 65535))]
    pub port: i32,
    /// Its port on each node, for TCP and UDP. By default, a cluster permits 30000 to 32767.
    #[schemars(range(min = 1, max = 65535))]
    pub node_port: i32,
}

macro_rules! text_enum {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $text:literal),* $(,)? }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema)]
        // Otherwise, the CRD contains this description in place of the description of the field.
        #[schemars(description = "")]
        pub enum $name {
            $($(#[$variant_doc])* #[serde(rename = $text)] $variant),*
        }

        impl $name {
            /// The value in the Kubernetes API.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $text),*
                }
            }
        }
    };
}

text_enum!(
    /// Type of a Service.
    ServiceType {
        /// The address belongs to a load balancer.
        LoadBalancer = "LoadBalancer",
        /// The address is reachable only within the cluster.
        ClusterIp = "ClusterIP",
        /// A port of every node, in addition to an address within the cluster.
        NodePort = "NodePort",
    }
);
text_enum!(
    /// Endpoints that get traffic.
    TrafficPolicy {
        /// On any node.
        Cluster = "Cluster",
        /// Only on the node that received the traffic.
        Local = "Local",
    }
);
text_enum!(
    /// An IP family.
    Family {
        /// IPv4.
        V4 = "IPv4",
        /// IPv6.
        V6 = "IPv6",
    }
);
text_enum!(
    /// Number of IP families.
    FamilyPolicy {
        /// One.
        SingleStack = "SingleStack",
        /// Two if the cluster supports two.
        PreferDualStack = "PreferDualStack",
        /// Two.
        RequireDualStack = "RequireDualStack",
    }
);
text_enum!(
    /// Endpoints that clients prefer.
    TrafficDistribution {
        /// Old name of `PreferSameZone`.
        PreferClose = "PreferClose",
        /// In the client's zone.
        PreferSameZone = "PreferSameZone",
        /// On the client's node.
        PreferSameNode = "PreferSameNode",
    }
);

/// The ConfigMap in a Gateway's `parametersRef` is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ParametersError {
    /// The key with the settings is missing.
    #[error(
        "key {PARAMETERS_KEY:?} is missing; it must contain the settings of the Gateway's Service"
    )]
    Missing,
    /// An unknown key.
    #[error("unknown key {0:?}; only {PARAMETERS_KEY:?} is supported")]
    UnknownKey(String),
    /// The value is not YAML, or contains an unknown field or an invalid value.
    #[error("key {PARAMETERS_KEY:?}: {0}")]
    Unreadable(String),
    /// Two settings contradict each other.
    #[error("key {PARAMETERS_KEY:?}: {0}")]
    Contradiction(&'static str),
    /// A source range admits clients that the pool excludes.
    #[error(
        "key {PARAMETERS_KEY:?}: loadBalancerSourceRanges has {range}, but the pool admits only {allowed}; use a range within these"
    )]
    WiderThanPool {
        /// The range of the Gateway.
        range: String,
        /// The ranges of the pool.
        allowed: String,
    },
}

fn own_or<T: Clone>(own: Vec<T>, inherited: &[T]) -> Vec<T> {
    if own.is_empty() {
        inherited.to_vec()
    } else {
        own
    }
}

impl ServiceSettings {
    /// Returns the type or its default.
    pub fn service_type(&self) -> ServiceType {
        self.type_.unwrap_or(ServiceType::LoadBalancer)
    }

    /// Returns these settings, with each field that the `data` of a ConfigMap contains replaced. Merges the labels and annotations.
    ///
    /// # Errors
    /// [`ParametersError`] if the ConfigMap is invalid. Its text is for the user.
    pub fn overridden(&self, data: &BTreeMap<String, String>) -> Result<Self, ParametersError> {
        if let Some(unknown) = data.keys().find(|key| *key != PARAMETERS_KEY) {
            return Err(ParametersError::UnknownKey(unknown.clone()));
        }
        let text = data.get(PARAMETERS_KEY).ok_or(ParametersError::Missing)?;
        let overrides = if text.trim().is_empty() {
            Self::default()
        } else {
            serde_saphyr::from_str(text).map_err(|error| unreadable(&error))?
        };
        overrides.check().map_err(ParametersError::Contradiction)?;
        let merged = self.merged(overrides);
        merged.check().map_err(ParametersError::Contradiction)?;
        merged.check_within(self)?;
        Ok(merged)
    }

    fn merged(&self, overrides: Self) -> Self {
        let mut labels = self.labels.clone();
        labels.extend(overrides.labels);
        let mut annotations = self.annotations.clone();
        annotations.extend(overrides.annotations);
        let type_ = overrides.type_.or(self.type_);
        // The class of the pool does not apply if the Gateway selects a type without a load balancer.
        let inherited = self
            .load_balancer_class
            .clone()
            .filter(|_| type_.is_none_or(|of| of == ServiceType::LoadBalancer));
        // The families and the policy are only valid together.
        let (ip_families, ip_family_policy) =
            if overrides.ip_families.is_empty() && overrides.ip_family_policy.is_none() {
                (self.ip_families.clone(), self.ip_family_policy)
            } else {
                (overrides.ip_families, overrides.ip_family_policy)
            };
        Self {
            type_,
            load_balancer_class: overrides.load_balancer_class.or(inherited),
            load_balancer_source_ranges: own_or(
                overrides.load_balancer_source_ranges,
                &self.load_balancer_source_ranges,
            ),
            node_ports: own_or(overrides.node_ports, &self.node_ports),
            allocate_node_ports: overrides.allocate_node_ports.or(self.allocate_node_ports),
            external_traffic_policy: overrides
                .external_traffic_policy
                .or(self.external_traffic_policy),
            internal_traffic_policy: overrides
                .internal_traffic_policy
                .or(self.internal_traffic_policy),
            ip_families,
            ip_family_policy,
            traffic_distribution: overrides.traffic_distribution.or(self.traffic_distribution),
            labels,
            annotations,
        }
    }

    /// Narrows settings that were valid earlier to the present source ranges of their pool.
    pub fn confine_to(&mut self, pool: &Self) {
        let allowed = &pool.load_balancer_source_ranges;
        if allowed.is_empty() {
            return;
        }
        if self.service_type() == ServiceType::NodePort {
            self.type_ = Some(pool.service_type());
        }
        let own = &mut self.load_balancer_source_ranges;
        *own = if own.is_empty() {
            allowed.clone()
        } else {
            networks::intersection(own, allowed)
        };
    }

    /// Checks that these settings admit no client that the source ranges of the pool exclude.
    fn check_within(&self, pool: &Self) -> Result<(), ParametersError> {
        let allowed = &pool.load_balancer_source_ranges;
        if allowed.is_empty() {
            return Ok(());
        }
        if self.service_type() == ServiceType::NodePort && self.type_ != pool.type_ {
            return Err(ParametersError::Contradiction(
                "type NodePort ignores the loadBalancerSourceRanges of the pool; remove the type",
            ));
        }
        let is_allowed = |range: &&String| {
            allowed
                .iter()
                .any(|outer| outer == *range || networks::contains(outer, range))
        };
        match self
            .load_balancer_source_ranges
            .iter()
            .find(|range| !is_allowed(range))
        {
            Some(range) => Err(ParametersError::WiderThanPool {
                range: range.clone(),
                allowed: allowed.join(", "),
            }),
            None => Ok(()),
        }
    }

    /// Checks the source ranges, and the rules of the CRD, which do not apply to a ConfigMap.
    ///
    /// # Errors
    /// The first broken rule, as text for the user.
    pub fn check(&self) -> Result<(), &'static str> {
        if !self
            .load_balancer_source_ranges
            .iter()
            .all(|range| networks::is_valid(range))
        {
            return Err("each of loadBalancerSourceRanges must be a network, such as 10.0.0.0/8");
        }
        let mut ports = self
            .node_ports
            .iter()
            .flat_map(|fixed| [fixed.port, fixed.node_port]);
        if !ports.all(|port| (1..=65535).contains(&port)) {
            return Err("each port and nodePort in nodePorts must be from 1 to 65535");
        }
        if self.load_balancer_class.is_some() && self.service_type() != ServiceType::LoadBalancer {
            return Err("loadBalancerClass needs type LoadBalancer");
        }
        match self.ip_families.as_slice() {
            [] | [_] => Ok(()),
            [first, second] if first == second => Err("ipFamilies must not contain a family twice"),
            [_, _]
                if matches!(
                    self.ip_family_policy,
                    None | Some(FamilyPolicy::SingleStack)
                ) =>
            {
                Err("two ipFamilies need ipFamilyPolicy PreferDualStack or RequireDualStack")
            }
            [_, _] => Ok(()),
            _ => Err("ipFamilies must contain at most two families"),
        }
    }
}

/// Keeps only the first line of the error. The others show the document.
fn unreadable(error: &serde_saphyr::Error) -> ParametersError {
    let text = error.to_string();
    ParametersError::Unreadable(text.lines().next().unwrap_or_default().to_owned())
}

#[cfg(test)]
mod tests;
