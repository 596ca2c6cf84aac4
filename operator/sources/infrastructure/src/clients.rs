//! The clients that can connect to the Gateways of a pool: `spec.allowedClients`. [pure]

use k8s_openapi::api::networking::v1::{
    NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort,
};
use serde::Deserialize;
use serde_json::{Value, json};

/// The sources of a NetworkPolicy rule for target ports.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Clients {
    All,
    /// At least one peer.
    Only(Vec<NetworkPolicyPeer>),
    /// No client, because the entry at this index is not a peer.
    Invalid(usize),
}

/// Returns the index of the first entry of `spec.allowedClients` that is not a peer of a NetworkPolicy.
pub fn invalid_client(entries: &[Value]) -> Option<usize> {
    match Clients::of(entries) {
        Clients::Invalid(index) => Some(index),
        Clients::All | Clients::Only(_) => None,
    }
}

impl Clients {
    /// Reads `spec.allowedClients`.
    pub(crate) fn of(entries: &[Value]) -> Self {
        let peers = entries.iter().enumerate().map(|(index, entry)| {
            let peer = NetworkPolicyPeer::deserialize(entry).ok();
            // Parsing drops unknown fields, and a selector without fields selects everything.
            peer.filter(|peer| json!(peer) == *entry).ok_or(index)
        });
        match peers.collect::<Result<Vec<_>, _>>() {
            Ok(peers) if peers.is_empty() => Self::All,
            Ok(peers) => Self::Only(peers),
            Err(index) => Self::Invalid(index),
        }
    }

    /// Returns the rules that open exactly these ports to these clients.
    pub(crate) fn rules(
        &self,
        ports: Vec<NetworkPolicyPort>,
    ) -> Option<Vec<NetworkPolicyIngressRule>> {
        let from = match self {
            Self::All => None,
            Self::Only(peers) => Some(peers.clone()),
            Self::Invalid(_) => return None,
        };
        // A rule without ports would open all of them.
        let ports = Some(ports).filter(|ports| !ports.is_empty())?;
        Some(vec![NetworkPolicyIngressRule {
            from,
            ports: Some(ports),
        }])
    }

    /// Whether existing rules can stay if the API server refuses new ones. Otherwise, the policy must
    /// have no rules, so that a restriction fails closed.
    pub(crate) fn can_keep(&self, rules: &[NetworkPolicyIngressRule]) -> bool {
        match self {
            Self::All => true,
            Self::Only(peers) => {
                !rules.is_empty() && rules.iter().all(|rule| rule.from.as_ref() == Some(peers))
            }
            Self::Invalid(_) => rules.is_empty(),
        }
    }
}
