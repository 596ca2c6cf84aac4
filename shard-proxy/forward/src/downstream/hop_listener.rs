//! The serving shard's side of a hop: accepts and authenticates it, and then serves it as a client
//! connection. It needs neither the front's table nor its sockets, and continues during a drain.

mod entry_sockets;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener};
use std::os::fd::AsRawFd;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::TenantId;
use api_snapshot::config::ListenerProtocol;
use api_snapshot::policy_facts::GatewaySecret;
use tokio::io::AsyncWriteExt;
use tokio::task::AbortHandle;

pub(crate) use self::entry_sockets::EntrySockets;
use self::entry_sockets::Mirrors;
use crate::base::cause::ConnectionCause;
use crate::base::hop_events::HopEvent;
use crate::downstream::acceptor::Acceptor;
use crate::downstream::connection::{self, Carried, ChosenMember};
use crate::downstream::hop::handshake::{Answer, Context, Frame, Header, PassedClient, greeting};
use crate::downstream::hop::{passed_member, receive};
use crate::downstream::listening::{ACCEPT_PAUSE, is_connection_error};
use crate::protocol::tcp_socket::TcpSocket;
use crate::state::context::{Arrival, Client, OpenConnection, TerminatedTls, Worker};
use crate::tenancy::shares::FRONT_TENANT;

/// Connections of a worker that have not ended their handshake.
const HANDSHAKES_MAX: usize = 256;
/// Time after which the oldest of these must make room for a new one.
const HANDSHAKE_TIME_MIN: Duration = Duration::from_millis(250);
/// Time between two searches for mirrors without connections.
const SWEEP_INTERVAL: Duration = Duration::from_secs(10);

/// One worker's part of the socket for hops.
pub(crate) struct HopSocket {
    /// It listens.
    pub(crate) listener: TcpListener,
    /// The address of this shard in the fact `Peers`.
    pub(crate) peer_address: SocketAddr,
    pub(crate) entry_sockets: Arc<EntrySockets>,
}

struct HopListener {
    worker: Rc<Worker>,
    peer_address: SocketAddr,
    mirrors: Mirrors,
    /// In the order of their start.
    handshakes: RefCell<BTreeMap<u64, (Instant, AbortHandle)>>,
}

/// A hop that counts as a client connection.
struct Admitted {
    open: OpenConnection,
    client: Client,
    carried: Carried,
    is_tunnel: bool,
}

/// Accepts hops for as long as the worker runs.
pub(crate) async fn serve_hops(worker: Rc<Worker>, socket: HopSocket) {
    let acceptor = match Acceptor::new(socket.listener) {
        Ok(acceptor) => acceptor,
        Err(error) => return tracing::error!(%error, "socket for hops cannot be polled"),
    };
    let tenant = worker.shares.tenant(&TenantId::Tenant(FRONT_TENANT.into()));
    let queue = worker.scheduler.queue(&tenant);
    let listener = Rc::new(HopListener {
        peer_address: socket.peer_address,
        mirrors: Mirrors::new(socket.entry_sockets),
        handshakes: RefCell::default(),
        worker,
    });
    let accepting = async {
        for number in 0.. {
            let stream = listener.accept(&acceptor).await;
            let handshake = Rc::clone(&listener).handshake(number, stream);
            let task = tokio::task::spawn_local(Rc::clone(&queue).schedule(handshake));
            let begun = (Instant::now(), task.abort_handle());
            listener.handshakes.borrow_mut().insert(number, begun);
        }
    };
    let sweeping = async {
        loop {
            tokio::time::sleep(SWEEP_INTERVAL).await;
            listener.mirrors.sweep();
        }
    };
    tokio::join!(accepting, sweeping);
}

impl HopListener {
    async fn accept(&self, acceptor: &Acceptor) -> TcpSocket {
        let worker = &self.worker;
        loop {
            worker.pressure.relieved().await;
            if !self.make_room() {
                tokio::time::sleep(Duration::from_millis(1)).await;
                continue;
            }
            match acceptor.accept().await {
                Ok((stream, _)) => return stream,
                Err(error) if is_connection_error(&error) => {}
                Err(_) => {
                    worker.stats.connection_failed(ConnectionCause::Accept);
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
        }
    }

    /// Returns whether another handshake can begin. Silent connections cannot keep their places.
    fn make_room(&self) -> bool {
        let mut all = self.handshakes.borrow_mut();
        if all.len() >= HANDSHAKES_MAX
            && let Some(oldest) = all.first_entry()
            && oldest.get().0.elapsed() >= HANDSHAKE_TIME_MIN
        {
            oldest.remove().1.abort();
            self.worker.stats.hop_event(HopEvent::Rejected);
        }
        all.len() < HANDSHAKES_MAX
    }

    async fn handshake(self: Rc<Self>, number: u64, mut stream: TcpSocket) {
        let worker = &self.worker;
        let answering = self.answer(&mut stream);
        let answered = tokio::time::timeout(worker.config.connect_timeout, answering).await;
        self.handshakes.borrow_mut().remove(&number);
        let Ok(Some(admitted)) = answered else {
            return worker.stats.hop_event(HopEvent::Rejected);
        };
        let Some(admitted) = admitted else { return };
        worker.stats.hop_event(HopEvent::Served);
        let (state, descriptor) = (admitted.open.state(), stream.as_raw_fd());
        let serving =
            connection::serve_passed(admitted.open, admitted.client, stream, admitted.carried);
        let queue = worker.scheduler.queue(&state.tenant());
        let task = tokio::task::spawn_local(queue.schedule(serving));
        state.set_task(task.abort_handle(), Some(descriptor));
        worker.open_connections.balance(worker);
    }

    /// `None` if the peer is not a shard of a front that this shard knows, or has left.
    async fn answer(&self, stream: &mut TcpSocket) -> Option<Option<Admitted>> {
        let worker = &self.worker;
        let mut nonce = [0; 16];
        aws_lc_rs::rand::fill(&mut nonce).ok()?;
        let greeting = greeting(nonce);
        stream.write_all(&greeting).await.ok()?;
        let context = Context::of_header(&greeting, worker.config.shard, self.peer_address);
        let open = |frame: Frame<'_>| frame.open(context, |header| self.secret_for(header));
        let (header, secret, context) = receive(stream, open).await.ok()?;
        let admitted = match &header.client {
            Some(passed) => self.admit(&header, passed, secret),
            None => Err(Answer::Noted),
        };
        self.mirrors.all.advance(header.token, header.phase);
        let answer = match &admitted {
            Ok(admitted) => Answer::Accepted {
                zone: worker.policies.backends.zone(),
                is_tunnel: admitted.is_tunnel,
            },
            Err(answer) => answer.clone(),
        };
        let (frame, _) = context.seal(&secret, &answer);
        stream.write_all(&frame).await.ok()?;
        Some(admitted.ok())
    }

    fn secret_for(&self, header: &Header) -> Option<GatewaySecret> {
        match &header.client {
            Some(passed) => self.worker.members.directory(&passed.port.front)?.secret,
            None => self.mirrors.all.secret(header.token),
        }
    }

    fn admit(
        &self,
        header: &Header,
        passed: &PassedClient,
        secret: GatewaySecret,
    ) -> Result<Admitted, Answer> {
        let (worker, port) = (&self.worker, &passed.port);
        let member = passed_member(worker, passed)?;
        let (socket, config) = self.mirrors.mirror(worker, header.token, port, secret);
        // A connection has two places while it passes from the front to its tenant.
        let admitted = if worker.shares.free() < 2 {
            Err(ConnectionCause::Limit)
        } else {
            OpenConnection::admit(worker, &socket, passed.peer)
        };
        let open = admitted.map_err(|cause| {
            worker.limit_reached(Arrival::new(&socket, passed.peer), cause);
            Answer::Full
        })?;
        let state = open.state();
        if let Some(config) = config {
            let _ = state.port_config.set(config);
        }
        state.proxied_port.set(passed.proxied.map(|(_, to)| to));
        let table = member.gateway.table.load_full();
        let listener = table.listener_for(port.listener_port, &passed.host);
        let is_https = listener.is_some_and(|found| found.spec.protocol == ListenerProtocol::Https);
        state.shareable_handshake.set(passed.decrypted);
        let carried = if passed.decrypted.is_some() {
            Carried::DecryptedRequests(Box::new(secret))
        } else if port.is_tls {
            // The member can leave before the ClientHello arrives. The connection then drains.
            Carried::Tls(Box::new(ChosenMember {
                socket: socket.for_member(worker, member),
                server_name: passed.host.clone(),
            }))
        } else {
            Carried::Requests
        };
        let client = Client {
            worker: Rc::clone(worker),
            socket,
            peer: passed.proxied.map_or(passed.peer, |(client, _)| client),
            state,
            terminated_tls: TerminatedTls::new(),
        };
        Ok(Admitted {
            open,
            client,
            is_tunnel: matches!(carried, Carried::Tls(_)) && !is_https,
            carried,
        })
    }
}
