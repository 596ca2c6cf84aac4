//! The committed entries of a Gateway, for explanations.

use std::collections::BTreeSet;

use api::{GatewayKey, PortKey, Revision};
use api_admin::Scope;
use api_snapshot::config::ListenerSpec;
use api_snapshot::policy_facts::{PolicyData, PolicyDataKey};
use api_snapshot::reach::{self, PublicPorts};
use api_snapshot::view::{ActiveGateway, policy_data};
use api_snapshot::{EntrySet, Fact, FactKey, RoutingSnapshot};
use operator_planner::committed_fact;

/// The entries as a client gets them. With `hosts`, most rules for other hosts are omitted. `data` returns the fact of a policy's Secret or
/// ConfigMap. Cost: O(entries), so do not hold the snapshot's lock.
pub fn active_gateway(
    (revision, all): (Revision, &EntrySet),
    public_ports: PublicPorts,
    (hosts, scope): (&[String], &Scope),
    data: impl Fn(&PolicyDataKey) -> Option<PolicyData>,
) -> ActiveGateway {
    let (entries, omitted_matches) = match hosts {
        [] => (all.to_ops(), 0),
        hosts => reach::for_hosts(all, hosts, |namespace| scope.contains(namespace)),
    };
    let used = policy_data(&entries).into_iter();
    ActiveGateway {
        unusable_data: Vec::from_iter(
            used.filter(|key| matches!(data(key), None | Some(PolicyData::Unusable))),
        ),
        revision,
        hash: match entries.len() == all.len() {
            true => all.hash(),
            false => EntrySet::from_iter(&entries).hash(),
        },
        entries,
        public_ports,
        omitted_matches,
    }
}

/// Each listener port at the address of a Gateway, with the port to which clients connect. A member of a shared address has those of its front.
pub fn public_ports(snapshot: &RoutingSnapshot, gateway: &GatewayKey) -> PublicPorts {
    bound_ports(snapshot, gateway, |listener| Some(listener.port_key()))
}

/// As [`public_ports`], for the UDP ports of HTTP/3.
pub(crate) fn http3_ports(snapshot: &RoutingSnapshot, gateway: &GatewayKey) -> PublicPorts {
    bound_ports(snapshot, gateway, ListenerSpec::http3_port)
}

fn bound_ports(
    snapshot: &RoutingSnapshot,
    gateway: &GatewayKey,
    port_of: fn(&ListenerSpec) -> Option<PortKey>,
) -> PublicPorts {
    let front = snapshot
        .gateway(gateway)
        .and_then(|chain| reach::front(chain.entries()));
    let gateway = front.as_ref().unwrap_or(gateway);
    let chain = snapshot.gateway(gateway).into_iter();
    let listeners = chain.flat_map(|chain| reach::listeners(chain.entries()));
    let ports = BTreeSet::from_iter(listeners.filter_map(|(_, listener)| port_of(&listener)));
    let public = |port| match committed_fact(snapshot, &FactKey::Binding(gateway.clone(), port))? {
        Fact::Binding(binding) => Some((port, binding.public_port)),
        _ => None,
    };
    ports.into_iter().filter_map(public).collect()
}
