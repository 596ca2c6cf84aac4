//! The members of shared addresses, by hostname. The operator has decided which Gateway can use which name.

use std::collections::HashMap;
use std::mem::discriminant;
use std::rc::Rc;
use std::sync::Arc;

use api::GatewayKey;
use arc_swap::ArcSwap;

use super::seat::NoSeat;
use super::{Client, Socket, SocketProtocol, SocketSpec};
use crate::state::gateway::Gateway;

/// Length of a DNS name. It limits the cost of a search.
const NAME_BYTES_MAX: usize = 253;

/// A port of a member.
#[derive(Clone)]
pub(crate) struct Member {
    pub(crate) gateway: Arc<Gateway>,
    pub(crate) port: u16,
    pub(crate) protocol: SocketProtocol,
}

/// The member with the most specific hostname has no listener on a TLS port. A wildcard would serve the host without that member's restrictions.
pub(crate) struct OwnerLacksTls;

/// Members by hostname; a wildcard has no `*`, and the empty name takes all others. While a name passes to another Gateway, it has two members, and the later one gets it.
type Names = imbl::HashMap<Box<str>, Vec<Member>>;

/// The members of each front. Only the control side writes them.
#[derive(Default)]
pub(crate) struct Members(ArcSwap<HashMap<GatewayKey, Names>>);

impl Members {
    /// The member with the most specific hostname for a lower-case host, at a socket of a front. Cost: one look-up for each label.
    pub(crate) fn find(&self, socket: &Socket, host: &str) -> Option<Member> {
        self.find_at(&socket.gateway.key, socket, host).ok()?
    }

    /// As [`Members::find`], also for a socket that a member has got from this front.
    pub(crate) fn find_at(
        &self,
        front: &GatewayKey,
        socket: &Socket,
        host: &str,
    ) -> Result<Option<Member>, OwnerLacksTls> {
        let fronts = self.0.load();
        let Some(names) = fronts.get(front).filter(|_| host.len() <= NAME_BYTES_MAX) else {
            return Ok(None);
        };
        let wildcards = host.match_indices('.').map(|(at, _)| &host[at..]);
        let mut matching = std::iter::once(host)
            .chain(wildcards)
            .chain([""])
            .filter_map(|name| names.get(name))
            .peekable();
        let owners = matching
            .peek()
            .map_or(&[][..], |members| members.as_slice());
        let found = matching
            .flat_map(|members| members.iter().rev())
            .find(|member| {
                member.port == socket.listener_port
                    && discriminant(&member.protocol) == discriminant(&socket.protocol)
            });
        // In clear text, a wildcard of the platform or of the same tenant may redirect the hosts of other members to HTTPS.
        let may_redirect = |found: &Member| {
            let (gateway, tenant) = (&found.gateway, found.gateway.tenant.load());
            gateway.key.namespace == front.namespace
                || owners
                    .iter()
                    .any(|owner| Arc::ptr_eq(&owner.gateway.tenant.load(), &tenant))
        };
        let is_owner = |found: &Member| {
            owners
                .iter()
                .any(|owner| owner.gateway.key == found.gateway.key)
        };
        match (found, &socket.protocol) {
            (Some(found), _) if is_owner(found) => Ok(Some(found.clone())),
            (Some(_), SocketProtocol::Tls(_)) => Err(OwnerLacksTls),
            _ => Ok(found.filter(|found| may_redirect(found)).cloned()),
        }
    }

    /// Replaces some hostnames of one member in one step. Cost: O(these hostnames × log all).
    pub(crate) fn replace(
        &self,
        front: &GatewayKey,
        old: &[(&str, &Member)],
        new: &[(&str, &Member)],
    ) {
        let mut fronts = HashMap::clone(&self.0.load());
        let names = fronts.entry(front.clone()).or_default();
        for (hostname, old) in old {
            if let Some((name, mut members)) =
                names.remove_with_key(hostname.trim_start_matches('*'))
            {
                let is_old = |member: &Member| {
                    member.gateway.key == old.gateway.key && member.port == old.port
                };
                if let Some(position) = members.iter().position(is_old) {
                    members.remove(position);
                }
                if !members.is_empty() {
                    names.insert(name, members);
                }
            }
        }
        for (hostname, member) in new {
            let members = names
                .entry(hostname.trim_start_matches('*').into())
                .or_default();
            members.reserve_exact(1);
            members.push(Member::clone(member));
        }
        fronts.retain(|_, names| !names.is_empty());
        self.0.store(Arc::new(fronts));
    }
}

impl Client {
    /// Passes a connection of a front to a member: it gets the member's table, and counts for the member's tenant. It still drains with the
    /// socket of the front. The result says whether the tenant can have the connection.
    pub(crate) fn transfer_to_member(&self, member: Member) -> (Self, Result<(), NoSeat>) {
        let tenant = member.gateway.tenant.load_full();
        self.worker.scheduler.queue(&tenant).adopt_current();
        let spec = SocketSpec {
            gateway: member.gateway,
            protocol: member.protocol,
            ..self.socket.spec
        };
        let client = Self {
            worker: Rc::clone(&self.worker),
            socket: Rc::new(Socket {
                spec,
                phase: Rc::clone(&self.socket.phase),
                is_member: true,
            }),
            peer: self.peer,
            state: Rc::clone(&self.state),
            terminated_tls: self.terminated_tls.clone(),
        };
        // A load balancer can send requests for many members on one connection. It is new only for the first one.
        let is_new = self.state.tenant().is_placeholder();
        (client, self.state.transfer(&self.worker, &tenant, is_new))
    }
}
