//! What HTTP/1.1 and HTTP/2 do alike to pass a request on.
//!
//! A hop can carry requests for several members, long after its handshake. So each request names
//! the member that the entry shard has found, and the serving shard reads no request for which it
//! would choose another one.

use std::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use api::GatewayKey;
use http::{HeaderName, HeaderValue};
use shard_proxy_table::head::AsValue;
use shard_proxy_table::head::request::Parts;

use super::open::{NoHop, Opened, open};
use crate::base::config::ForwardConfig;
use crate::host;
use crate::protocol::tcp_state::keep_alive;
use crate::state::context::{Connection, Hop, Kept, KeptHops, Member, Owner, Search};
use crate::tenancy::shares::Share;

/// The only change to a request. The serving shard removes it before anything else.
const MEMBER: HeaderName = HeaderName::from_static("shardway-member");
/// Follows the member if the body comes only after the serving shard has accepted the request.
const AWAITS: &str = ";awaits";

/// Hops over which a request is sent, as long as the serving shards do not read it.
pub(crate) const SENDS_MAX: usize = 3;

/// Finds a kept hop for a request, or opens one and passes it to `start`. Returns it with the
/// member. The error is the view of the connection that must answer the request here. The
/// request has begun at `started`.
pub(crate) async fn find_hop<T>(
    connection: &Rc<Connection>,
    parts: &Parts,
    started: Instant,
    kept: &KeptHops<T>,
    own_ip: impl FnOnce() -> Option<IpAddr>,
    start: impl FnOnce(Hop) -> T,
) -> Result<(Kept<T>, GatewayKey), Rc<Connection>> {
    let worker = &connection.worker;
    let here = |member: Option<Member>| match member {
        Some(member) => connection.for_member(member),
        None => Rc::clone(connection),
    };
    let authority = host::authority(parts).ok_or_else(|| here(None))?;
    let host = host::matched(authority.as_value()).ok_or_else(|| here(None))?;
    match worker.members.find(&connection.socket, &host) {
        Some(Owner::Remote(remote)) => {
            connection.follow_member(&remote.member.key);
            if let Some(location) = &*remote.member.location.load() {
                let admitted = connection.admit_remote(&location.tenant);
                admitted.map_err(|refusal| connection.refusing(refusal))?;
                if let Some(hop) = kept.take(&location.shards) {
                    return Ok((hop, remote.member.key.clone()));
                }
            }
        }
        Some(Owner::Local(member)) => return Err(here(Some(member))),
        None => return Err(here(None)),
    }
    let client = connection.client();
    let opening = open(&client, &host, own_ip, |id| connection.admit_remote(id));
    match Box::pin(opening).await {
        Ok(Opened::Hop(hop, member)) => {
            let silence_max = worker.config.tunnel_peer_timeout;
            keep_alive(hop.stream.socket(), silence_max * 3 / 4, silence_max);
            let share = Share::of(&worker.shares, &connection.state.tenant());
            Ok((kept.admit(hop.target.shard, start(hop), &share), member))
        }
        Ok(Opened::Here(member)) => Err(here(member)),
        Err(NoHop::Refused(refusal)) => Err(connection.refusing(refusal)),
        Err(NoHop::NoShard(remote, _)) => Err(connection.without_shard(&remote, started)),
    }
}

/// The view that answers a request which [`SENDS_MAX`] hops have not read.
pub(crate) fn give_up(
    connection: &Rc<Connection>,
    parts: &Parts,
    started: Instant,
) -> Rc<Connection> {
    let owner = host::authority(parts).and_then(|authority| {
        let host = host::matched(authority.as_value())?;
        connection.worker.members.find(&connection.socket, &host)
    });
    match owner {
        Some(Owner::Remote(remote)) => connection.without_shard(&remote, started),
        Some(Owner::Local(member)) => connection.for_member(member),
        None => Rc::clone(connection),
    }
}

/// Names the member in a request. `awaits`: its body is held back.
pub(crate) fn mark(parts: &mut Parts, member: &GatewayKey, awaits: bool) {
    let suffix = if awaits { AWAITS } else { "" };
    let text = [&*member.namespace, "/", &member.name, suffix].concat();
    // The serving shard refuses a request without a member.
    let value = HeaderValue::try_from(text).unwrap_or(HeaderValue::from_static(""));
    parts.headers.insert(MEMBER, value);
}

pub(crate) fn unmark(parts: &mut Parts) {
    parts.headers.remove(MEMBER);
}

/// On a serving shard: the view of the member that a request names, and whether the entry shard
/// holds its body back. `None` if this shard does not serve the host for that member.
pub(crate) fn accept(
    connection: &Rc<Connection>,
    parts: &mut Parts,
) -> Option<(Rc<Connection>, bool)> {
    let text = str::from_utf8(parts.headers.get(MEMBER)?.as_bytes()).ok()?;
    let without_suffix = text.strip_suffix(AWAITS);
    let awaits = without_suffix.is_some();
    let (namespace, name) = without_suffix.unwrap_or(text).split_once('/')?;
    let chosen = GatewayKey::new(namespace, name);
    unmark(parts);
    let authority = host::authority(parts)?;
    let host = host::matched(authority.as_value())?;
    let found = connection.worker.members.search(Search {
        chosen: Some(&chosen),
        ..Search::at(&connection.socket, &host)
    });
    match found.ok()?? {
        Owner::Local(member) if member.gateway.key == chosen => {
            Some((connection.for_member(member), awaits))
        }
        Owner::Local(_) | Owner::Remote(_) => None,
    }
}

/// Makes room for a head that another shard has checked and written again. That can triple the
/// size of its target, and adds lines.
pub(crate) fn widen_head_limits(config: Arc<ForwardConfig>) -> Arc<ForwardConfig> {
    let mut config = Arc::unwrap_or_clone(config);
    config.head_bytes_max = config.head_bytes_max.saturating_mul(3).saturating_add(1024);
    config.headers_max += 1;
    Arc::new(config)
}
