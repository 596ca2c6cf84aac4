//! What a serving shard does with a passed client, whether it comes by TCP or by QUIC.

use std::sync::Arc;
use std::time::Instant;

use api::TenantId;
use api_snapshot::config::Http3;
use shard_proxy_table::ClientPolicy;

use super::handshake::{Answer, EntryPort, PassedClient, REFERRED_MAX};
use crate::state::context::{Member, Owner, Phase, PortPolicy, Search, Worker};
use crate::state::gateway::Gateway;
use crate::tenancy::shares::FRONT_TENANT;

/// The member that serves a client here.
///
/// # Errors
/// The answer for the entry shard, which must then try another shard.
pub(crate) fn passed_member(worker: &Worker, passed: &PassedClient) -> Result<Member, Answer> {
    let port = &passed.port;
    let found = worker.members.search(Search {
        front: &port.front,
        port: port.listener_port,
        is_tls: port.is_tls,
        host: &passed.host,
        chosen: Some(&passed.member),
        is_passed: true,
    });
    // If the two shards disagree about the member, neither knows which of them is right.
    let owner = found.ok().flatten();
    let member = match owner.filter(|owner| *owner.key() == passed.member) {
        Some(Owner::Local(member)) => member,
        Some(Owner::Remote(remote)) => {
            let location = remote.member.location.load();
            let shards = location.iter().flat_map(|location| &location.shards);
            let referred = shards.copied().take(REFERRED_MAX).collect();
            return Err(Answer::NotHere(referred));
        }
        None => return Err(Answer::NotHere(Vec::new())),
    };
    if worker.phase.get() != Phase::Serving && !passed.is_last_resort {
        return Err(Answer::Draining);
    }
    Ok(member)
}

/// The real front is not used even if this shard has it, because it can leave while hops stay.
pub(crate) fn front_without_table(worker: &Worker, port: &EntryPort) -> Arc<Gateway> {
    let front = Gateway::new(port.front.clone(), worker.config.workers);
    front.set_front(true);
    let tenant = worker.shares.tenant(&TenantId::Tenant(FRONT_TENANT.into()));
    front.tenant.store(tenant);
    if let Some(http3_port) = port.http3_port {
        let settings = Http3 {
            advertised_port: None,
            delay_secs: 0,
        };
        let ports = [(port.listener_port, http3_port, settings)];
        front.alt_svc.set(&ports, Instant::now());
    }
    front
}

impl From<PortPolicy> for ClientPolicy {
    fn from(policy: PortPolicy) -> Self {
        Self {
            timeouts: policy.timeouts,
            limits: policy.limits,
            early_hints: policy.early_hints,
            header_case: policy.header_case,
            ..Self::default()
        }
    }
}
