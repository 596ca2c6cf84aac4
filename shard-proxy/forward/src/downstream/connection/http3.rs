//! HTTP/3 on a client's connection: the handshake, the requests, and the end.

use std::cell::{OnceCell, RefCell};
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::time::Instant;

use quinn_proto::ConnectionError;

use super::http2::{Requests, stream};
use super::{
    Selected, keep_certificates, phase_lasts, port_policy, report, report_failure, select_listener,
};
use crate::base::cause::{ConnectionCause, ConnectionFailure};
use crate::downstream::quic::{self, Admitted, Chooser, Driver, Refusal};
use crate::protocol::http3::{Code, Ended, Limits, SharedSession};
use crate::protocol::request_body::StreamBody;
use crate::protocol::streams::{Streams, Verdict};
use crate::request::log;
use crate::state::context::{Client, Connection, OpenConnection, Owner, Phase, Protocol, Search};
use crate::state::tls::TlsAction;
use crate::tenancy::scheduler::MixedTask;
use crate::tenancy::sli::Fault;

/// The result of a ClientHello.
enum Choice {
    /// The client as its tenant sees it, and the server name.
    Served(Client, Option<String>),
    /// Without a failure if a limit has refused it, which is logged already.
    Refused(Option<ConnectionFailure>),
}

/// Serves a connection until it ends.
pub(crate) async fn serve(open: OpenConnection, client: Client, mut admitted: Admitted) {
    let policy = admitted.port().policy(&client.socket);
    let counted = policy.map(|policy| {
        // The port is draining then, and the peer would be the load balancer.
        if policy.proxy_protocol.is_some() {
            return Err(ConnectionCause::ProxyProtocol);
        }
        port_policy::apply(&client, &policy);
        port_policy::count(&client, &policy)
    });
    let served = match &counted {
        Some(Err(cause)) => {
            client.worker.limit_reached(client.arrival(), *cause);
            Ok(())
        }
        _ => match Box::pin(handshake(&client, &mut admitted)).await {
            Ok((driver, client, server_name)) => serve_requests(driver, &client, server_name).await,
            Err(failure) => failure.map_or(Ok(()), Err),
        },
    };
    report(&client, served);
    drop(open);
}

async fn handshake(
    client: &Client,
    admitted: &mut Admitted,
) -> Result<(Driver, Client, Option<String>), Option<ConnectionFailure>> {
    let config = client.port_config();
    // quinn calls `chooser` when the ClientHello is complete, and takes only the TLS settings. `choice` carries the rest of the result.
    let choice = Rc::new(RefCell::new(None));
    let chooser: Chooser = {
        let (client, choice) = (client.clone(), Rc::clone(&choice));
        Rc::new(move |name| {
            let (result, chosen) = choose(&client, name);
            choice.replace(Some(chosen));
            result
        })
    };
    let failed = |error| match choice.take() {
        Some(Choice::Refused(failure)) => failure,
        Some(Choice::Served(client, server_name)) => {
            let name = server_name.as_deref().unwrap_or_default();
            report_failure(&client, name, &handshake_failure(error, true));
            None
        }
        None => Some(handshake_failure(error, false)),
    };
    let accepted = quic::with_chooser(&chooser, || admitted.accept(config));
    let accepted = accepted.map_err(|error| failed(Ended::Quic(error)))?;
    let limits = Limits {
        streams_max: config.h2_streams_max,
        // As for HTTP/2: QPACK adds 32 bytes to each field.
        section_bytes_max: config.head_bytes_max.saturating_mul(2),
        head_timeout: config.head_timeout,
    };
    let mut driver = Driver::new(admitted, accepted, limits, Rc::clone(&client.state));
    let connecting = poll_fn(|cx| {
        quic::with_chooser(&chooser, || driver.receive())?;
        if driver.is_connected() {
            return Poll::Ready(Ok(()));
        }
        driver.send(cx, None);
        Poll::Pending
    });
    match tokio::time::timeout(config.tls_handshake_timeout, connecting).await {
        Ok(connected) => connected.map_err(failed)?,
        // The source can be forged, so the access log must not get a line for each.
        Err(_) => return Err(Some(ConnectionCause::TlsLeft.into())),
    }
    admitted.connected();
    let Some(Choice::Served(client, server_name)) = choice.take() else {
        return Err(Some(ConnectionCause::Tls.into()));
    };
    let chain = driver.shared().peer_certificates();
    let name = server_name.as_deref().unwrap_or_default();
    keep_certificates(&client, name, chain.as_deref());
    let arrival = client.arrival().with_name(name);
    client.worker.count_served_connection(arrival);
    Ok((driver, client, server_name))
}

/// Selects the listener as for TCP, before the handshake costs a signature.
fn choose(
    client: &Client,
    server_name: Option<String>,
) -> (Result<Arc<rustls::ServerConfig>, Refusal>, Choice) {
    let name = server_name.as_deref().unwrap_or_default();
    let refuse = |refusal, cause| {
        let name = server_name.as_deref().unwrap_or("none");
        let error = Some(io::Error::other(format!("server name for HTTP/3: {name}")));
        (
            Err(refusal),
            Choice::Refused(Some(ConnectionFailure { cause, error })),
        )
    };
    let member = match find_member(client, name) {
        Some(Owner::Local(member)) => Some(client.socket.for_member(&client.worker, member)),
        // No shard has accepted it. Neither the front nor a wildcard may answer instead.
        Some(Owner::Remote(remote)) => {
            log::connection_without_shard(client, &remote, name, None);
            return (Err(Refusal::Limit), Choice::Refused(None));
        }
        None => None,
    };
    let Some(Selected { member, action }) = select_listener(client, member, name) else {
        return (Err(Refusal::Limit), Choice::Refused(None));
    };
    let client = member.unwrap_or_else(|| client.clone());
    match action {
        Some(TlsAction::Http(mut config, client_auth)) if client.listener_permits_http3(name) => {
            Arc::make_mut(&mut config).alpn_protocols = vec![b"h3".into()];
            let _ = client.terminated_tls.set(client_auth);
            client.state.advertises_http3.set(true);
            (Ok(config), Choice::Served(client, server_name))
        }
        _ => refuse(Refusal::UnknownName, ConnectionCause::NoListener),
    }
}

fn find_member(client: &Client, name: &str) -> Option<Owner> {
    let Client { worker, socket, .. } = client;
    if !socket.is_passed {
        return worker.members.find(socket, name);
    }
    // A mirror has no settings for TLS of its own.
    let search = Search {
        is_tls: true,
        ..Search::at(socket, name)
    };
    worker.members.search(search).ok()?
}

/// `has_hello`: the client has sent a valid ClientHello. Anything less is noise.
fn handshake_failure(ended: Ended, has_hello: bool) -> ConnectionFailure {
    let cause =
        match ended {
            Ended::Quic(
                ConnectionError::TransportError(_) | ConnectionError::ConnectionClosed(_),
            ) if has_hello => ConnectionCause::Tls,
            _ => ConnectionCause::TlsLeft,
        };
    ConnectionFailure {
        cause,
        error: Some(io::Error::other(ended)),
    }
}

/// Reports the responses that the client has not acknowledged when the connection ends. A running request reports that itself.
struct DeliveryWatch<'a> {
    connection: &'a Connection,
    shared: &'a SharedSession,
}

impl Drop for DeliveryWatch<'_> {
    fn drop(&mut self) {
        let Connection {
            worker,
            gateway,
            state,
            ..
        } = self.connection;
        if self.shared.is_delivering() && !state.is_loss_reported.get() {
            // Its request has counted as a good one when quinn took the response.
            if state.is_cut_off() {
                gateway
                    .own
                    .count_request(worker.index, Some(Fault::Platform), false);
            }
            crate::request::log::connection_failed(
                worker,
                self.connection.arrival(),
                ConnectionCause::Undelivered,
                None,
            );
        }
    }
}

async fn serve_requests(
    mut driver: Driver,
    client: &Client,
    server_name: Option<String>,
) -> Result<(), ConnectionFailure> {
    let (streams, shared) = (Streams::of_quic(), Rc::clone(driver.shared()));
    let protocol = Protocol::Multiplexed(Rc::clone(&streams));
    let connection = Connection::new(client, client.config(), Some(server_name), protocol);
    let (mut requests, mixed) = (Requests::new(), &connection.state.mixed);
    // The connection as new requests see it.
    let mut current = Rc::clone(&connection);
    // A round receives datagrams, polls each woken request once, and sends datagrams. It can take several turns of the task.
    let serving = poll_fn(|cx| {
        if !requests.is_in_round() {
            // First, so that the wake-ups from the datagrams do not wake this task again.
            requests.collect_woken();
            if connection.gateway.is_removed() && connection.socket.has_reached(Phase::Closing) {
                shared.refuse_further_requests();
            }
            if let Err(ended) = for_streams(mixed, || driver.receive()) {
                return Poll::Ready(ended);
            }
            // Again, for the requests that the datagrams have woken.
            requests.collect_woken();
            // Requests from a new IP address wait for its proof, so that policies can rely on it.
            let peer = driver.proven_peer();
            if let Some(peer) = peer.filter(|peer| peer.ip() != current.peer.ip()) {
                current = at_new_address(&current, peer);
            }
            while let Some((request, sender, body)) = peer.and_then(|_| shared.accept()) {
                let body = body.map(|body| StreamBody::Http3(Box::new(body)));
                let (future, stream) = stream::begin(&current, &streams, request, sender, body);
                requests.start(future, stream);
            }
            for _ in 0..std::mem::take(&mut shared.session().early_resets) {
                streams.reset_before_request(connection.worker.config.h2_resets_max);
            }
            let is_leaving = connection.state.socket().gateway.is_leaving();
            if (is_leaving || driver.must_end()) && !shared.is_shutting_down() {
                streams.retire();
            }
        }
        let _ = requests.poll(cx, mixed);
        if !requests.is_in_round() {
            // Before a 421. Chromium fails a request if GOAWAY comes while it repeats it here.
            if streams.is_retired() && !shared.is_shutting_down() {
                shared.send_goaway_after_first_request();
            }
            for_streams(mixed, || driver.send(cx, Some(&streams)));
        }
        Poll::Pending
    });
    let watch = DeliveryWatch {
        connection: &connection,
        shared: &shared,
    };
    let result = run(&connection, &streams, &shared, serving).await;
    drop(watch);
    shared.close(match &result {
        Ok(()) => Code::NO_ERROR,
        Err(_) => Code::EXCESSIVE_LOAD,
    });
    drop(driver);
    // The requests learn of the end, and record it.
    poll_fn(|cx| {
        requests.collect_woken();
        requests.poll(cx, mixed)
    })
    .await;
    result.map_err(|cause| ConnectionFailure {
        cause,
        // As in HTTP/2, the error names the limit. HTTP/3 has only this one.
        error: (cause == ConnectionCause::Http2Limit)
            .then(|| io::Error::other("too_many_internal_resets")),
    })
}

/// The connection still counts for its first address in the limits for each client. So it ends,
/// and the client's next one counts for the new address.
fn at_new_address(connection: &Connection, peer: SocketAddr) -> Rc<Connection> {
    connection.retire();
    let client = Client {
        peer,
        ..connection.client()
    };
    let server_name = connection.server_name.as_deref().map(str::to_owned);
    let (config, protocol) = (Arc::clone(&connection.config), connection.protocol.clone());
    Connection::new(&client, config, Some(server_name), protocol)
}

/// On a connection with several tenants, those with running streams pay for the packets.
fn for_streams<T>(mixed: &OnceCell<Box<MixedTask>>, transfer: impl FnOnce() -> T) -> T {
    match mixed.get() {
        Some(mixed) => mixed.transfer_frames(transfer),
        None => transfer(),
    }
}

/// Ends the connection with GOAWAY when the shard drains, when it is idle for too long, or when the Gateway is removed. `serving` transfers the
/// datagrams and polls the requests.
async fn run(
    connection: &Connection,
    streams: &Streams,
    shared: &SharedSession,
    mut serving: impl Future<Output = Ended> + Unpin,
) -> Result<(), ConnectionCause> {
    let (config, socket) = (&connection.config, &connection.socket);
    let mut removed = pin!(phase_lasts(socket, Phase::Removed, config.removed_grace));
    let mut draining = pin!(socket.reaches(Phase::Draining));
    let (mut is_ending, mut delivery_limit) = (false, None);
    loop {
        let verdict = tokio::select! {
            biased;
            () = removed.as_mut() => {
                connection.state.cut_off();
                return Ok(());
            }
            () = draining.as_mut(), if !is_ending => Verdict::Retired,
            verdict = streams.watch(config) => verdict,
            // Last, because the requests can use the whole cooperative budget of the task.
            ended = &mut serving => return match ended {
                Ended::Quic(ConnectionError::TimedOut) if connection.state.is_busy() => Err(ConnectionCause::PingTimeout),
                Ended::Closed(Code::EXCESSIVE_LOAD) => Err(ConnectionCause::Http2Limit),
                ended => {
                    let Connection { gateway, peer, .. } = connection;
                    tracing::debug!(gateway = gateway.label, %peer, error = %ended, "connection ended");
                    Ok(())
                }
            },
        };
        match verdict {
            Verdict::Resets => return Err(ConnectionCause::Resets),
            Verdict::Unread => return Err(ConnectionCause::Unread),
            Verdict::Idle if shared.has_sent_goaway() => {
                let now = Instant::now();
                if !shared.is_delivering() && !shared.has_broken_responses()
                    || now >= *delivery_limit.get_or_insert(now + config.client_idle_timeout)
                {
                    return Ok(());
                }
            }
            Verdict::Idle => shared.send_goaway(),
            Verdict::Retired => shared.send_goaway_after_first_request(),
        }
        is_ending = true;
        streams.goaway();
    }
}
