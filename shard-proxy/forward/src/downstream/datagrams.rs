//! UDP: forwards the datagrams of clients to endpoints, and the replies back.
//!
//! ```text
//!   client a --\                /-- flow of a: own socket --> endpoint 1
//!               > listener port
//!   client b --/                \-- flow of b: own socket --> endpoint 2
//! ```
//! The datagrams of one client address and port form a flow. Each flow has a socket of its own, so that endpoints can distinguish the
//! clients. Weights apply to flows. A flow counts as a connection in all limits.

mod flow;

use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use tokio::net::UdpSocket;
use tokio::task::JoinHandle;

use self::flow::Flow;
use crate::base::cause::ConnectionCause;
use crate::state::context::{
    Arrival, Client, OpenConnection, Socket, SocketSpec, TerminatedTls, Worker, client_network,
};
use crate::tenancy::scheduler;

/// Largest datagram, bytes.
const DATAGRAM_BYTES_MAX: usize = 64 * 1024;
/// Datagrams that are received before other tasks of the worker run.
const BATCH: usize = 64;
/// Flows that are examined to find one that can end for a new one.
const EXAMINED_MAX: usize = 64;
/// Time between two searches for flows that must end.
const SWEEP: Duration = Duration::from_secs(1);

thread_local! {
    /// One buffer for all sockets of a worker: no datagram is stored between two system calls.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Calls with a buffer for one datagram. `call` must not use it again.
fn with_buffer<T>(call: impl FnOnce(&mut [u8]) -> T) -> T {
    BUFFER.with_borrow_mut(|buffer| {
        buffer.resize(DATAGRAM_BYTES_MAX, 0);
        call(buffer)
    })
}

/// Counts a datagram in the budget of the current tenant. Returns whether it can be forwarded.
fn admit_datagram(datagram: &[u8]) -> bool {
    scheduler::with_current(|queue| queue.tenant.account.take_bytes(datagram.len()))
        .is_none_or(|taken| taken.is_ok())
}

/// A UDP port that is served until it is stopped.
pub(crate) struct UdpListening {
    udp_port: Rc<UdpPort>,
    receiving: JoinHandle<()>,
}

/// A UDP port and its flows.
struct UdpPort {
    worker: Rc<Worker>,
    socket: Rc<Socket>,
    udp: UdpSocket,
    flows: RefCell<Flows>,
}

#[derive(Default)]
struct Flows {
    by_client: HashMap<SocketAddr, Rc<Flow>>,
    /// In the order in which they are examined when a new flow needs room.
    queue: VecDeque<Rc<Flow>>,
}

impl UdpListening {
    pub(crate) fn start(worker: &Rc<Worker>, udp: UdpSocket, spec: SocketSpec) -> Self {
        let udp_port = Rc::new(UdpPort {
            worker: Rc::clone(worker),
            socket: Socket::new(spec),
            udp,
            flows: RefCell::default(),
        });
        let receiving = receive(Rc::clone(&udp_port));
        Self {
            receiving: tokio::task::spawn_local(receiving),
            udp_port,
        }
    }

    pub(crate) fn socket(&self) -> &Rc<Socket> {
        &self.udp_port.socket
    }

    /// Stops receiving and ends all flows: their replies could not be sent any more. The socket closes when their tasks have ended.
    pub(crate) fn stop(self) {
        self.receiving.abort();
        let flows = std::mem::take(&mut *self.udp_port.flows.borrow_mut());
        for flow in flows.by_client.values() {
            flow.end();
        }
    }
}

async fn receive(udp_port: Rc<UdpPort>) {
    let mut sweep = tokio::time::interval(SWEEP);
    sweep.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            _ = sweep.tick() => udp_port.sweep(),
            readable = udp_port.udp.readable() => {
                if readable.is_err() {
                    return; // the runtime ends
                }
                let queue = udp_port.worker.scheduler.queue(&udp_port.socket.tenant());
                queue.schedule(async { udp_port.receive_batch() }).await;
                tokio::task::yield_now().await;
            }
        }
    }
}

impl UdpPort {
    fn receive_batch(self: &Rc<Self>) {
        for _ in 0..BATCH {
            let is_empty = with_buffer(|buffer| match self.udp.try_recv_from(buffer) {
                Ok((length, client)) => {
                    self.forward(client, &buffer[..length]);
                    false
                }
                Err(error) => error.kind() == io::ErrorKind::WouldBlock,
            });
            if is_empty {
                return;
            }
        }
    }

    /// Forwards a datagram of a client. The first one begins a flow.
    fn forward(self: &Rc<Self>, client: SocketAddr, datagram: &[u8]) {
        if !admit_datagram(datagram) {
            return;
        }
        let flow = self.flows.borrow().by_client.get(&client).cloned();
        if let Some(flow) = flow {
            if flow.is_permitted(&self.socket) {
                return flow.send(datagram);
            }
            self.end(&flow);
        }
        self.begin(client, datagram);
    }

    fn begin(self: &Rc<Self>, client: SocketAddr, datagram: &[u8]) {
        // A socket on `::` reports IPv4 clients with mapped addresses.
        let peer = SocketAddr::new(client.ip().to_canonical(), client.port());
        // Replies to a forged address would reach what no route may reach.
        if self.worker.config.destinations.refusal(peer).is_some() {
            return;
        }
        let refuse = |cause| {
            let arrival = Arrival::new(&self.socket, peer);
            self.worker.limit_reached(arrival, cause);
        };
        if self.socket.tenant().account.take_connection().is_err() {
            return refuse(ConnectionCause::OverBudget);
        }
        let admit = || OpenConnection::admit(&self.worker, &self.socket, peer);
        let admitted = admit().or_else(|cause| match self.make_room(cause, peer.ip()) {
            true => admit(),
            false => Err(cause),
        });
        let open = match admitted {
            Ok(open) => open,
            Err(cause) => return refuse(cause),
        };
        let state = open.state();
        let flow = Flow::new(client, datagram, open);
        let client_state = Client {
            worker: Rc::clone(&self.worker),
            socket: Rc::clone(&self.socket),
            peer,
            state: Rc::clone(&state),
            terminated_tls: TerminatedTls::new(),
        };
        let running = flow::run(Rc::clone(self), Rc::clone(&flow), client_state);
        let task = scheduler::spawn(running);
        state.set_task(task.abort_handle(), None);
        let mut flows = self.flows.borrow_mut();
        flows.by_client.insert(client, Rc::clone(&flow));
        flows.queue.push_back(flow);
        drop(flows);
        self.worker.open_connections.balance(&self.worker);
    }

    /// Ends a flow that was not used since it was examined last (second-chance replacement). Returns whether there is one. If the client has
    /// too many flows, only one of its own ends.
    fn make_room(&self, cause: ConnectionCause, client: IpAddr) -> bool {
        let can_end = |flow: &Flow| {
            let network = client_network(flow.client.ip().to_canonical());
            !matches!(
                cause,
                ConnectionCause::ClientLimit | ConnectionCause::OverBudget
            ) || network == client_network(client)
        };
        for _ in 0..EXAMINED_MAX {
            let Some(flow) = self.flows.borrow_mut().queue.pop_front() else {
                return false;
            };
            if flow.has_ended() {
                continue;
            }
            if can_end(&flow) && !flow.take_used() {
                self.end(&flow);
                return true;
            }
            self.flows.borrow_mut().queue.push_back(flow);
        }
        false
    }

    fn end(&self, flow: &Rc<Flow>) {
        flow.end();
        self.forget(flow);
    }

    /// Removes a flow, unless its client has another one already.
    fn forget(&self, flow: &Rc<Flow>) {
        let flows = &mut self.flows.borrow_mut().by_client;
        if flows
            .get(&flow.client)
            .is_some_and(|of| Rc::ptr_eq(of, flow))
        {
            flows.remove(&flow.client);
        }
    }

    fn stays(&self, flow: &Flow) -> bool {
        !flow.is_idle(
            self.socket.listener_port,
            self.worker.config.flow_idle_timeout,
        ) && flow.is_permitted(&self.socket)
    }

    /// Ends flows that are idle or no longer permitted. Cost: O(flows).
    fn sweep(&self) {
        let flows = self.flows.borrow();
        let idle = flows.by_client.values().filter(|flow| !self.stays(flow));
        let idle: Vec<Rc<Flow>> = idle.cloned().collect();
        drop(flows);
        idle.iter().for_each(|flow| self.end(flow));
        let queue = &mut self.flows.borrow_mut().queue;
        queue.retain(|flow| !flow.has_ended());
    }
}
