//! Finds a shard that serves a name, before the first byte of the client is sent.

use std::collections::VecDeque;
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use api::{GatewayKey, ShardId, TenantId};
use futures::StreamExt;
use futures::stream::FuturesUnordered;

use super::encryption;
use super::handshake::{Answer, EntryPort, PassedClient};
use crate::base::hop_events::HopEvent;
use crate::protocol::transport::Transport;
use crate::state::context::{
    Client, Hop, HopTarget, Member, Owner, PortPolicy, RemoteMember, Socket,
};

/// Time after which the next shard is tried beside one that has not answered yet.
pub(crate) const NEXT_AFTER: Duration = Duration::from_millis(100);
/// Shards in one round. Those that drain are then asked again, as a last resort.
pub(crate) const ATTEMPTS_MAX: usize = 6;
/// Time in which rounds are repeated while tables and directories may still be catching up.
pub(crate) const CATCH_UP_MAX: Duration = Duration::from_secs(1);
/// The pause after the first round. Each further one is twice as long.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
/// Minimum time between two log messages of a worker about members without a shard.
const LOG_PAUSE: Duration = Duration::from_secs(10);

/// Who serves a name.
pub(crate) enum Opened {
    /// Another shard, for this member.
    Hop(Hop, GatewayKey),
    /// The name now belongs to a member of this shard, or to no member.
    Here(Option<Member>),
}

/// Why a client cannot be passed on.
pub(crate) enum NoHop<E> {
    /// The tenant cannot have the connection.
    Refused(E),
    /// No shard of this member has accepted it, in this time.
    NoShard(RemoteMember, Duration),
}

/// Why a round has found no shard.
struct Missed {
    last: HopEvent,
    /// Whether a table or a directory that is on its way could change the result.
    may_catch_up: bool,
}

/// Opens a hop for a client of a front. `own_ip` returns the address to which it has connected.
/// `admit` gives the connection to a tenant, before it waits for that tenant's shards.
///
/// Cancel safe.
pub(crate) async fn open<E>(
    client: &Client,
    host: &str,
    own_ip: impl FnOnce() -> Option<IpAddr>,
    admit: impl Fn(&TenantId) -> Result<(), E>,
) -> Result<Opened, NoHop<E>> {
    let Client { worker, socket, .. } = client;
    let port = entry_port(socket, own_ip);
    let (started, mut pause) = (Instant::now(), FIRST_PAUSE);
    loop {
        let remote = match worker.members.find(socket, host) {
            Some(Owner::Remote(remote)) => remote,
            Some(Owner::Local(member)) => return Ok(Opened::Here(Some(member))),
            None => return Ok(Opened::Here(None)),
        };
        if let Some(tenant) = remote.tenant() {
            admit(&tenant).map_err(NoHop::Refused)?;
        }
        let passed = PassedClient {
            port: port.clone(),
            member: remote.member.key.clone(),
            host: host.to_owned(),
            peer: client.state.peer(),
            proxied: client.state.proxied_port.get().map(|to| (client.peer, to)),
            is_last_resort: false,
            decrypted: client.state.shareable_handshake.get(),
        };
        let missed = match try_shards(client, &remote, &passed).await {
            Ok(hop) => return Ok(Opened::Hop(hop, passed.member)),
            Err(missed) => missed,
        };
        let left = CATCH_UP_MAX.saturating_sub(started.elapsed());
        if !missed.may_catch_up || left.is_zero() {
            if worker.hop_logged.permits(LOG_PAUSE) {
                let (gateway, error) = (&remote.member.key, missed.last.label());
                tracing::warn!(%gateway, host, error, "no shard of a member of the shared address answers");
            }
            return Err(NoHop::NoShard(remote, started.elapsed()));
        }
        tokio::time::sleep(pause.min(left)).await;
        pause *= 2;
    }
}

/// Describes a socket of a front for the serving shard.
pub(crate) fn entry_port(socket: &Socket, own_ip: impl FnOnce() -> Option<IpAddr>) -> EntryPort {
    let (front, bound) = (&socket.gateway, socket.address);
    let ip = bound.ip().is_unspecified().then(own_ip).flatten();
    let table = front.table.load();
    let policy = table
        .port_policy(socket.listener_port)
        .map(|policy| PortPolicy {
            timeouts: policy.timeouts,
            limits: policy.limits,
            early_hints: policy.early_hints,
            header_case: policy.header_case,
        });
    EntryPort {
        front: front.key.clone(),
        address: SocketAddr::new(ip.unwrap_or(bound.ip()), bound.port()),
        listener_port: socket.listener_port,
        public_port: socket.public_port,
        is_tls: socket.is_tls(),
        http3_port: front.alt_svc.port(socket.listener_port, Instant::now()),
        policy: policy.or(socket.entry_policy.as_deref().copied()),
    }
}

/// One round: the shards in this shard's directory, those that they refer to, and last those that
/// drain.
async fn try_shards(
    client: &Client,
    remote: &RemoteMember,
    passed: &PassedClient,
) -> Result<Hop, Missed> {
    let worker = &*client.worker;
    let (health, own) = (&worker.shard_health, worker.config.shard);
    let location = remote.member.location.load_full();
    let mut known = location.map_or(Vec::new(), |location| location.shards.clone());
    let mut missed = Missed {
        last: HopEvent::NotHere,
        may_catch_up: known.is_empty() || known.contains(&own),
    };
    known.retain(|shard| *shard != own);
    health.sort(&mut known, Instant::now(), || worker.random());
    let mut untried: VecDeque<ShardId> = known.iter().copied().collect();
    let (mut draining, mut running) = (Vec::new(), FuturesUnordered::new());
    let mut attempts = 0;
    loop {
        untried.truncate(ATTEMPTS_MAX.saturating_sub(attempts));
        let next = untried.pop_front().map(|shard| (shard, false));
        let started = next.or_else(|| draining.pop().map(|shard| (shard, true)));
        if let Some((shard, is_last_resort)) = started {
            attempts += usize::from(!is_last_resort);
            let passed = PassedClient {
                is_last_resort,
                ..passed.clone()
            };
            let asking = attempt(client, remote, shard, passed);
            running.push(async move { (shard, is_last_resort, asking.await) });
        }
        let has_more = !untried.is_empty() || !draining.is_empty();
        let ended = match started.filter(|_| has_more) {
            None => running.next().await,
            Some((shard, _)) => match tokio::time::timeout(NEXT_AFTER, running.next()).await {
                Ok(ended) => ended,
                Err(_) => {
                    worker.stats.hop_event(HopEvent::Slow);
                    health.avoid(shard, Instant::now());
                    continue;
                }
            },
        };
        let Some((shard, is_last_resort, result)) = ended else {
            return Err(missed);
        };
        missed.last = match result {
            Ok((target, stream, Answer::Accepted { zone, is_tunnel })) => {
                if !is_last_resort {
                    let zones = zone.zip(worker.policies.backends.zone());
                    health.accepted(shard, zones.is_some_and(|(its, own)| its != own));
                }
                return Ok(Hop {
                    stream,
                    is_tunnel,
                    target,
                });
            }
            Ok((.., Answer::NotHere(referred))) => {
                missed.may_catch_up = true;
                for other in referred {
                    if other != own && !known.contains(&other) {
                        known.push(other);
                        untried.push_back(other);
                    }
                }
                HopEvent::NotHere
            }
            Ok((.., Answer::Draining)) => {
                draining.extend((!is_last_resort).then_some(shard));
                HopEvent::Draining
            }
            Ok((.., Answer::Full)) => HopEvent::Full,
            Ok((.., Answer::Noted)) => HopEvent::Unauthentic,
            Err(failure) => failure,
        };
        worker.stats.hop_event(missed.last);
        // A shard that has just got its first member may not have the secret, or not listen yet.
        missed.may_catch_up |= matches!(missed.last, HopEvent::Unauthentic | HopEvent::Unreachable);
        // The other two answers can be true for only this member or this client.
        if !matches!(missed.last, HopEvent::NotHere | HopEvent::Full) {
            health.avoid(shard, Instant::now());
        }
        if missed.last == HopEvent::TimedOut {
            health.timed_out(shard);
        }
    }
}

async fn attempt(
    client: &Client,
    remote: &RemoteMember,
    shard: ShardId,
    passed: PassedClient,
) -> Result<(HopTarget, Transport, Answer), HopEvent> {
    let Client { worker, socket, .. } = client;
    let directory = &remote.directory;
    let target = HopTarget {
        shard,
        address: directory.address(shard).ok_or(HopEvent::Unreachable)?,
        secret: directory.secret.ok_or(HopEvent::Unauthentic)?,
    };
    let _waiting = worker.shard_health.begin(shard).ok_or(HopEvent::Skipped)?;
    let is_decrypted = passed.decrypted.is_some();
    let (stream, answer) = target.ask(worker, socket, Some(passed)).await?;
    if !is_decrypted || !matches!(answer, Answer::Accepted { .. }) {
        return Ok((target, Transport::Tcp(stream), answer));
    }
    let securing = Box::pin(encryption::connect(stream, &target.secret));
    match tokio::time::timeout(worker.config.connect_timeout, securing).await {
        Ok(Ok(stream)) => Ok((target, stream, answer)),
        Ok(Err(_)) => Err(HopEvent::Unauthentic),
        Err(_) => Err(HopEvent::TimedOut),
    }
}
