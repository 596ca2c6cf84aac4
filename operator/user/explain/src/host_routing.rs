//! HTTPS requests whose Host header differs from the server name of their handshake.

use crate::gateways::{self, Port};
use crate::lookup::Lookup;
use crate::question::Question;

/// The request with its host in place of its server name, if shards route it by host. The listener
/// of the handshake and that of the host must both do so, at one address.
pub(crate) async fn selected_by_host(
    lookup: Lookup<'_>,
    question: &Question,
    gateway: Option<&str>,
) -> Option<Question> {
    let by_host = question.routed_by_host()?;
    let handshake = question.only_handshake();
    let (of_handshake, _) = gateways::ports(lookup, &handshake, gateway).await.ok()?;
    let (of_host, _) = gateways::ports(lookup, &by_host, gateway).await.ok()?;
    let routes_by_host = |port: &Port, question: &Question| {
        let policy = port
            .table
            .policy_if_routed_by_host(port.own, question.server_name());
        policy.is_some()
    };
    let address = |port: &Port| port.front().unwrap_or(port.table.gateway()).clone();
    let is_reached = |port: &Port| {
        let mut firsts = of_handshake.iter();
        routes_by_host(port, &by_host)
            && firsts
                .any(|first| routes_by_host(first, &handshake) && address(first) == address(port))
    };
    of_host.iter().all(is_reached).then_some(by_host)
}
