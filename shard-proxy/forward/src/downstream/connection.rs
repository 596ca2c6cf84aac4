//! One client connection: the socket's protocol and, for TLS, the server name select an HTTP session or a tunnel.
//!
//! ```text
//!   Http ----------------------------------------------------------> HTTP session
//!   Tcp  ----------------------------------------------------------> tunnel
//!   Tls  -- ClientHello --> HTTPS listener:            handshake --> HTTP session
//!                           TLS listener, Terminate:   handshake --> tunnel
//!                           TLS listener, Passthrough: ------------> tunnel
//!                           member on other shards: ---------------> hop
//!   QUIC -- ClientHello --> HTTPS listener:            handshake --> HTTP/3 session
//! ```

mod hello;
mod http1;
mod http2;
mod http3;
mod port_policy;
mod proxy_header;

use std::io;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use api_snapshot::policy_facts::GatewaySecret;
use bytes::BytesMut;
use rustls::server::Accepted;
use rustls::{CommonState, ServerConfig};
use rustls_pki_types::CertificateDer;
use tokio::io::AsyncRead;
use tokio::time::Instant;
use tokio_rustls::server::{StartHandshake, TlsStream};

pub(crate) use self::hello::compare_server_names;
use self::hello::{Hello, Refusal, read_hello, refuse_server_name};
pub(crate) use self::http3::serve as serve_quic;
use crate::base::cause::{ConnectionCause, ConnectionFailure};
use crate::base::hop_events::HopEvent;
use crate::base::timer::Timer;
use crate::downstream::hop::{self, NoHop, Opened};
use crate::downstream::tunnel::{self, ReadAhead};
use crate::protocol::client_certificates::ForwardedChain;
use crate::protocol::http1_connection::Http1Connection;
use crate::protocol::negotiated_tls::NegotiatedTls;
use crate::protocol::stream::{ClientStream, first_bytes};
use crate::protocol::streams::Streams;
use crate::protocol::tcp_socket::TcpSocket;
use crate::protocol::transport::{HttpVersion, Transport};
use crate::request::log;
use crate::state::context::{
    Client, Connection, Hop, NoSeat, OpenConnection, Owner, Phase, Protocol, Socket, SocketProtocol,
};
use crate::state::tls::TlsAction;

/// Minimum time for the first byte of a connection, also while idle connections are being closed: the client knows that
/// it is connected, so its request may already be on its way.
const FIRST_BYTE_MIN: Duration = Duration::from_secs(1);

/// Serves a connection until it ends.
#[allow(clippy::manual_async_fn)] // the future of an `async fn` has room for each argument twice
pub(crate) fn serve(
    open: OpenConnection,
    mut client: Client,
    mut stream: TcpSocket,
) -> impl Future<Output = ()> {
    async move {
        let policy = client
            .socket
            .gateway
            .table
            .load()
            .port_policy(client.socket.listener_port)
            .cloned();
        let _counted = match policy {
            None => None,
            Some(policy) => {
                match Box::pin(port_policy::admit(&mut client, &mut stream, &policy)).await {
                    // Boxed, because each connection would have room for it.
                    Ok(counted) => counted.map(Box::new),
                    Err(cause) if cause.is_logged() => {
                        return client.worker.limit_reached(client.arrival(), cause);
                    }
                    Err(cause) => return report_failure(&client, "", &cause.into()),
                }
            }
        };
        // The future of each connection is as large as its largest branch. Clear-text HTTP is the only one that is not boxed.
        let served = match &client.socket.protocol {
            SocketProtocol::Http => serve_http(&client, Transport::Tcp(stream), None).await,
            SocketProtocol::Tls(_) => {
                let served = Box::pin(serve_tls(&client, stream, None)).await;
                match served {
                    // Only now, so that an idle hop does not keep the memory of a TLS handshake.
                    Ok(Some(passed)) => {
                        passed.relay(&client).await;
                        Ok(())
                    }
                    Ok(None) => Ok(()),
                    Err(failure) => Err(failure),
                }
            }
            SocketProtocol::Tcp => {
                let socket = &client.socket;
                match socket.gateway.tcp_listener(socket.listener_port) {
                    Some(listener) => {
                        let first = ReadAhead::empty();
                        let tunnel = tunnel::serve(&client, &listener, None, stream, first);
                        Box::pin(tunnel).await;
                        Ok(())
                    }
                    None => Err(ConnectionCause::NoListener.into()),
                }
            }
            SocketProtocol::Udp => Ok(()), // it has no connections
        };
        report(&client, served);
        drop(open);
    }
}

/// The member for which this shard has accepted a hop with TLS.
pub(crate) struct ChosenMember {
    pub(crate) socket: Rc<Socket>,
    pub(crate) server_name: String,
}

/// What a hop carries.
pub(crate) enum Carried {
    /// Requests in clear text, each with its member.
    Requests,
    /// Requests that a shard has decrypted, and the secret that protects them on the hop.
    DecryptedRequests(Box<GatewaySecret>),
    /// The TLS connection of a client.
    Tls(Box<ChosenMember>),
}

/// Serves a connection that another shard has passed on, until it ends.
#[allow(clippy::manual_async_fn)] // as for `serve`
pub(crate) fn serve_passed(
    open: OpenConnection,
    client: Client,
    stream: TcpSocket,
    carried: Carried,
) -> impl Future<Output = ()> {
    async move {
        let served = match carried {
            Carried::Requests => serve_http(&client, Transport::Tcp(stream), None).await,
            Carried::DecryptedRequests(secret) => {
                Box::pin(serve_decrypted(&client, stream, secret)).await
            }
            Carried::Tls(member) => Box::pin(serve_tls(&client, stream, Some(member)))
                .await
                .map(drop),
        };
        report(&client, served);
        drop(open);
    }
}

async fn serve_decrypted(
    client: &Client,
    stream: TcpSocket,
    secret: Box<GatewaySecret>,
) -> Result<(), ConnectionFailure> {
    let securing = Box::pin(hop::encryption::accept(stream, &secret));
    let secured = tokio::time::timeout(client.worker.config.connect_timeout, securing).await;
    let stream = secured.map_err(|_| ConnectionCause::TlsTimeout)?;
    serve_http(client, stream.map_err(hello::failure)?, Some(None)).await
}

/// A TLS connection for a member on other shards.
struct Passed {
    stream: TcpSocket,
    hop: Hop,
    hello: BytesMut,
}

impl Passed {
    #[allow(clippy::boxed_local)] // the future of each connection would have room for it
    fn relay(self: Box<Self>, client: &Client) -> Pin<Box<impl Future<Output = ()>>> {
        client.worker.stats.hop_event(HopEvent::ConnectionPassed);
        Box::pin(hop::relay(client, self.stream, self.hop, self.hello))
    }
}

#[inline]
fn report(client: &Client, served: Result<(), ConnectionFailure>) {
    if let Err(failure) = served {
        report_failure(client, "", &failure);
    }
}

/// With a server name, `client` must be the client as the member of that name sees it.
#[cold]
fn report_failure(client: &Client, server_name: &str, failure: &ConnectionFailure) {
    let arrival = client.arrival().with_name(server_name);
    let error = failure.error.as_ref().map(|error| error as _);
    log::connection_failed(&client.worker, arrival, failure.cause, error);
}

/// Who serves a server name.
struct Selected {
    /// The client as a member of the shared address sees it.
    member: Option<Client>,
    /// `None` if no listener takes the name.
    action: Option<TlsAction>,
}

/// Passes a connection to the tenant of its server name, with the socket of its member if it has
/// one. `None`, with a log message, if that tenant cannot have it.
fn select_listener(client: &Client, member: Option<Rc<Socket>>, name: &str) -> Option<Selected> {
    let refuse = |client: &Client, refused: NoSeat| {
        // A TLSRoute can belong to another tenant than its listener.
        let table = client.socket.gateway.table.load();
        let listener = table.listener_for(client.socket.listener_port, name);
        let rule = listener.and_then(|listener| table.stream_rule(&listener.key, name));
        let mut arrival = client.arrival().with_name(name);
        arrival.route = rule.map(|rule| &rule.route);
        client.worker.limit_reached(arrival, refused.cause);
    };
    let member = match member.or_else(|| client.socket.for_own_listeners(&client.worker)) {
        Some(member) => {
            let (member, admitted) = client.transfer_to_member(member);
            admitted.map_err(|refused| refuse(&member, refused)).ok()?;
            Some(member)
        }
        None => None,
    };
    let client = member.as_ref().unwrap_or(client);
    let action = match &client.socket.protocol {
        SocketProtocol::Tls(port) => port.select(name),
        _ => None,
    };
    if let Some(action) = &action {
        let admitted = client.transfer_to_guest(name, action);
        admitted.map_err(|refused| refuse(client, refused)).ok()?;
    }
    Some(Selected { member, action })
}

/// Reads the ClientHello, selects the listener by its server name, and serves the connection accordingly.
/// Returns it if another shard has accepted it.
async fn serve_tls(
    client: &Client,
    mut stream: TcpSocket,
    chosen: Option<Box<ChosenMember>>,
) -> Result<Option<Box<Passed>>, ConnectionFailure> {
    let deadline = Instant::now() + client.port_config().tls_handshake_timeout;
    let reading = tokio::time::timeout_at(deadline, read_hello(&mut stream));
    let Hello {
        accepted,
        server_name,
        bytes,
    } = reading.await.map_err(|_| ConnectionCause::TlsTimeout)??;
    let name = server_name.as_deref().unwrap_or_default();
    let member = match chosen {
        Some(chosen) if chosen.server_name == name => Some(chosen.socket),
        Some(_) => return Err(ConnectionCause::NoListener.into()),
        None => match client.worker.members.find(&client.socket, name) {
            Some(Owner::Local(member)) => Some(client.socket.for_member(&client.worker, member)),
            None => None,
            Some(Owner::Remote(remote)) => {
                drop(remote);
                let own_ip = || Some(stream.local_addr().ok()?.ip());
                let admit =
                    |id: &_| client.transfer_to_remote(&client.worker.shares.remote_tenant(id));
                match Box::pin(hop::open(client, name, own_ip, admit)).await {
                    Ok(Opened::Hop(hop, _)) => {
                        let hello = bytes;
                        return Ok(Some(Box::new(Passed { stream, hop, hello })));
                    }
                    Ok(Opened::Here(member)) => {
                        member.map(|member| client.socket.for_member(&client.worker, member))
                    }
                    Err(NoHop::Refused(NoSeat { cause, .. })) => {
                        refuse_for_remote_member(client, name, cause);
                        return Ok(None);
                    }
                    Err(NoHop::NoShard(remote, waited)) => {
                        let front = &client.socket.gateway;
                        log::count_without_shard(&client.worker, front, &remote, waited);
                        log::connection_without_shard(client, &remote, name, Some(waited));
                        return Ok(None);
                    }
                }
            }
        },
    };
    let Some(Selected { member, action }) = select_listener(client, member, name) else {
        return Ok(None);
    };
    let client = member.as_ref().unwrap_or(client);
    let socket = &client.socket;
    match action {
        Some(TlsAction::Http(config, client_auth)) => {
            let _ = client.terminated_tls.set(client_auth);
            let port = client.state.socket();
            let has_http3 = port.gateway.alt_svc.has_port(port.listener_port)
                && client.listener_permits_http3(name);
            client.state.advertises_http3.set(has_http3);
            drop(bytes); // up to 64 KiB, and the connection can last for hours
            let secured = handshake(client, deadline, accepted, config, stream).await;
            let Some(stream) = count_handshake(client, name, secured) else {
                return Ok(None);
            };
            keep_certificates(client, name, stream.get_ref().1.peer_certificates());
            client.state.shareable_handshake.set(shareable_handshake(
                socket,
                name,
                stream.get_ref().1,
            ));
            let stream = Transport::Tls(Box::new(stream.into()));
            serve_http(client, stream, Some(server_name)).await?;
            Ok(None)
        }
        Some(TlsAction::Tunnel(config, client_auth, listener)) => {
            let _ = client.terminated_tls.set(client_auth);
            drop(bytes);
            // A client must not see a successful handshake if nothing can take its connection.
            if !tunnel::check(client, &listener, name) {
                return Ok(None);
            }
            let secured = handshake(client, deadline, accepted, config, stream).await;
            if let Some(stream) = count_handshake(client, name, secured) {
                tunnel::serve(client, &listener, server_name, stream, ReadAhead::empty()).await;
            }
            Ok(None)
        }
        Some(TlsAction::Passthrough(listener)) => {
            drop(accepted); // it contains the ClientHello too
            let first = ReadAhead::client_hello(bytes);
            tunnel::serve(client, &listener, server_name, stream, first).await;
            Ok(None)
        }
        None => {
            // A TLSRoute must refuse connections by closing them (gateway-api v1 `TLSRouteRule.backendRefs`). The alert is for browsers.
            let (has_tls_routes, note) = {
                let table = socket.gateway.table.load();
                let listener = table.listener_for(socket.listener_port, name);
                let is_closed = listener.is_some_and(|listener| listener.spec.is_closed);
                let note = if is_closed {
                    "; its listener is closed"
                } else {
                    ""
                };
                (table.has_tls_listener(socket.listener_port), note)
            };
            if !has_tls_routes {
                let refusing = tokio::time::timeout_at(deadline, refuse_server_name(&mut stream));
                let _ = refusing.await;
            }
            let shown = server_name.as_deref().unwrap_or("none");
            let failure = ConnectionFailure {
                cause: ConnectionCause::NoListener,
                error: Some(io::Error::other(format!("server name: {shown}{note}"))),
            };
            report_failure(client, name, &failure);
            Ok(None)
        }
    }
}

/// Counts the refusal for the member of the server name, whose tenant has reached the limit.
#[cold]
fn refuse_for_remote_member(client: &Client, server_name: &str, cause: ConnectionCause) {
    let stand_in = match client.worker.members.find(&client.socket, server_name) {
        Some(Owner::Remote(remote)) => remote.stand_in(&client.worker),
        Some(Owner::Local(_)) | None => None,
    };
    let mut arrival = client.arrival().with_name(server_name);
    arrival.gateway = stand_in.as_deref().unwrap_or(arrival.gateway);
    client.worker.limit_reached(arrival, cause);
}

/// Counts the result of a handshake for the listener of its server name, and logs a failure.
fn count_handshake<T>(
    client: &Client,
    server_name: &str,
    secured: Result<T, ConnectionFailure>,
) -> Option<T> {
    let arrival = client.arrival().with_name(server_name);
    match &secured {
        Ok(_) => client.worker.count_served_connection(arrival),
        Err(failure) => report_failure(client, server_name, failure),
    }
    secured.ok()
}

/// The handshake of a connection, if it can carry the requests of other listeners.
fn shareable_handshake(
    socket: &Socket,
    server_name: &str,
    session: &CommonState,
) -> Option<NegotiatedTls> {
    let table = socket.gateway.table.load();
    table.policy_if_routed_by_host(socket.listener_port, server_name)?;
    // The listener can have lost its validation during the handshake.
    NegotiatedTls::of(session).filter(|_| session.peer_certificates().is_none())
}

/// Stores the name of a validated client. If the listener forwards the chain, also stores that.
fn keep_certificates(client: &Client, server_name: &str, chain: Option<&[CertificateDer<'_>]>) {
    let (Some(chain), Some(Some(validation))) = (chain, client.terminated_tls.get()) else {
        return;
    };
    if !validation.is_valid(chain) {
        return;
    }
    if let Some(name) = chain
        .first()
        .and_then(|leaf| api_certificate::principal(leaf))
    {
        let _ = client.state.principal.set(name.into());
    }
    let table = client.socket.gateway.table.load();
    let listener = table.listener_extensions(client.socket.listener_port, server_name);
    let policy = listener.map(|listener| &listener.client_policy);
    if let Some(forwarded) = policy.and_then(|policy| ForwardedChain::new(policy, chain)) {
        let _ = client.state.certificates.set(forwarded);
    }
}

async fn handshake(
    client: &Client,
    deadline: Instant,
    accepted: Result<Accepted, Refusal>,
    config: Arc<ServerConfig>,
    mut stream: TcpSocket,
) -> Result<TlsStream<TcpSocket>, ConnectionFailure> {
    let accepted = match accepted {
        Ok(accepted) => accepted,
        Err(refusal) => return Err(refusal.send(&mut stream).await),
    };
    let handshake = async {
        // This step has the key exchange and the signature.
        let answer_hello = || StartHandshake::from_parts(accepted, stream).into_stream(config);
        let queue = client.worker.scheduler.queue(&client.state.tenant());
        let rest = queue.offload(answer_hello).await;
        if rest.is_offloaded {
            let offloaded = &client.worker.stats.handshakes_offloaded;
            offloaded.fetch_add(1, Relaxed);
        }
        rest.value.await
    };
    // Boxed, because the future of the connection would keep room for several TLS sessions.
    let handshake = Box::pin(handshake);
    match tokio::time::timeout_at(deadline, handshake).await {
        Ok(ended) => ended.map_err(hello::failure),
        Err(_) => Err(ConnectionCause::TlsTimeout.into()),
    }
}

/// Serves HTTP. `tls` is set for connections within TLS, with the server name if the client sent one.
#[allow(clippy::manual_async_fn)] // as for `serve`
fn serve_http(
    client: &Client,
    mut stream: Transport,
    tls: Option<Option<String>>,
) -> impl Future<Output = Result<(), ConnectionFailure>> {
    async move {
        // The first bytes select the HTTP version. They are received within TLS too: during a drain, a connection without any
        // byte would be closed, although a request may be on its way.
        let (bytes, detected) = match detect_protocol(client, &mut stream).await {
            Detected::Http(bytes, version) => (bytes, version),
            Detected::Ended => return Ok(()),
            Detected::TimedOut => return Err(ConnectionCause::NoRequest.into()),
        };
        let (version, config) = if client.socket.is_hop_with_requests() {
            (detected, hop::widen_head_limits(client.config()))
        } else {
            (stream.negotiated().unwrap_or(detected), client.config())
        };
        let stall = client.port_config().client_idle_timeout;
        match version {
            HttpVersion::Http1 => {
                let stream = ClientStream::new(stream, stall);
                let http1 = Http1Connection::new(stream, bytes);
                let connection =
                    Connection::new(client, config, tls, Protocol::Http1(Rc::clone(&http1)));
                http1::serve(connection, http1).await;
            }
            HttpVersion::Http2 => {
                let streams = Streams::new();
                let connection = Connection::new(
                    client,
                    config,
                    tls,
                    Protocol::Multiplexed(Rc::clone(&streams)),
                );
                let stream = ClientStream::new(stream, stall);
                // Boxed, because HTTP/1.1 connections would otherwise be as large.
                Box::pin(http2::serve(connection, streams, stream, bytes)).await;
            }
        }
        Ok(())
    }
}

/// How a connection begins.
enum Detected {
    Http(BytesMut, HttpVersion),
    /// It ended before its first byte, or the shutdown ended it.
    Ended,
    TimedOut,
}

/// Reads the client's first bytes. Gives up after the time for a head, or when idle connections are closed.
async fn detect_protocol<S: AsyncRead + Unpin>(client: &Client, stream: &mut S) -> Detected {
    let not_before = Instant::now() + FIRST_BYTE_MIN;
    let closing = async {
        client.socket.reaches(Phase::Closing).await;
        // Boxed, because each idle connection would have room for it.
        Box::pin(tokio::time::sleep_until(not_before)).await;
    };
    let limit = client.port_config().head_timeout;
    tokio::select! {
        biased;
        read = first_bytes(stream) => match read {
            Ok(Some((bytes, version))) => Detected::Http(bytes, version),
            _ => Detected::Ended,
        },
        () = Timer::after(limit) => Detected::TimedOut,
        () = closing => Detected::Ended,
    }
}

/// Waits until a socket has been in this phase, or in a later one, for `time`.
async fn phase_lasts(socket: &Socket, phase: Phase, time: Duration) {
    socket.reaches(phase).await;
    if !time.is_zero() {
        tokio::time::sleep(time).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn size_of_future<F: Future>(_: fn(OpenConnection, Client, TcpSocket) -> F) -> usize {
        size_of::<F>()
    }

    #[test]
    fn an_idle_connection_needs_little_memory() {
        let bytes = size_of_future(serve);
        assert!(bytes <= 640, "{bytes}");
        // With the counts of an `Rc`, each fits the allocator's blocks of 256 bytes.
        let sizes = [size_of::<Connection>(), size_of::<Http1Connection>()];
        assert!(sizes.iter().all(|bytes| *bytes <= 240), "{sizes:?}");
    }
}
