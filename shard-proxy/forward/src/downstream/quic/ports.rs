//! All ports of one worker, and what other shards send to them.
//!
//! A connection that was passed on from its start lives in a *mirror*: a port without a socket, which
//! stands for the front's port on all entry shards. So a shard needs neither the front's table nor
//! its sockets.

use std::cell::RefCell;
use std::collections::HashMap;
use std::io;
use std::net::{Ipv6Addr, SocketAddr};
use std::os::fd::AsRawFd;
use std::rc::{Rc, Weak};
use std::sync::Arc;
use std::time::{Duration, Instant};

use api::TenantId;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::group::{Arrival, SocketGroup};
use super::ids::{self, Owner};
use super::lanes::{Lanes, Target};
use super::relay::{Body, Control, Front, Fronts, Message, Purpose, Relay, Remaining};
use super::{QuicPort, Serve, count};
use crate::base::hop_events::HopEvent;
use crate::base::quic_events::QuicEvent;
use crate::downstream::hop::handshake::{Answer, EntryPort, PassedClient};
use crate::downstream::hop::{front_without_table, passed_member};
use crate::state::context::{Socket, SocketProtocol, SocketSpec, Worker};
use crate::tenancy::shares::MIXED_TENANT;

/// Time for which a mirror without connections waits for the packets of a handshake.
const MIRROR_IDLE_MAX: Duration = Duration::from_secs(10);

pub(crate) struct QuicPorts {
    worker: Rc<Worker>,
    serve: Serve,
    relay: Rc<Relay>,
    lanes: Rc<Lanes>,
    /// The open sockets, also the stopped ones.
    by_address: RefCell<HashMap<SocketAddr, Weak<QuicPort>>>,
    /// By the number in their IDs.
    by_number: RefCell<foldhash::HashMap<u32, Weak<QuicPort>>>,
    /// With the time of their last handshake.
    mirrors: RefCell<HashMap<EntryPort, (Rc<QuicPort>, Instant)>>,
}

impl QuicPorts {
    pub(crate) fn start(worker: &Rc<Worker>, fronts: Arc<Fronts>, serve: Serve) -> Rc<Self> {
        let ports = Rc::new(Self {
            worker: Rc::clone(worker),
            serve,
            relay: Rc::new(Relay::new(fronts, worker.index)),
            lanes: Lanes::new(&worker.scheduler, &worker.shares),
            by_address: RefCell::default(),
            by_number: RefCell::default(),
            mirrors: RefCell::default(),
        });
        tokio::task::spawn_local(Rc::clone(&ports).receive());
        ports
    }

    /// Serves the worker's socket of a group until the port is stopped and its connections have ended.
    pub(crate) fn open(
        &self,
        group: Arc<SocketGroup>,
        spec: SocketSpec,
    ) -> io::Result<Rc<QuicPort>> {
        if let Some(port) = self
            .at(spec.address)
            .filter(|port| port.resume(&group, &spec))
        {
            return Ok(port);
        }
        let address = spec.address;
        let port = self.add(group, Socket::new(spec), None)?;
        port.start()?;
        let mut by_address = self.by_address.borrow_mut();
        by_address.insert(address, Rc::downgrade(&port));
        Ok(port)
    }

    pub(crate) fn at(&self, address: SocketAddr) -> Option<Rc<QuicPort>> {
        self.by_address.borrow().get(&address)?.upgrade()
    }

    fn add(
        &self,
        group: Arc<SocketGroup>,
        socket: Rc<Socket>,
        mirrored: Option<(&Arc<Front>, &EntryPort)>,
    ) -> io::Result<Rc<QuicPort>> {
        let port = QuicPort::new(
            &self.worker,
            self.serve,
            &self.relay,
            &self.lanes,
            group,
            socket,
            mirrored,
        )?;
        let mut by_number = self.by_number.borrow_mut();
        by_number.insert(port.ids.owner().port, Rc::downgrade(&port));
        Ok(port)
    }

    /// Call it each second.
    pub(crate) fn sweep(&self) {
        let now = Instant::now();
        self.relay.fronts.sweep(now);
        self.lanes.sweep(now);
        self.mirrors.borrow_mut().retain(|_, (port, used_at)| {
            Rc::strong_count(port) > 1 || now < *used_at + MIRROR_IDLE_MAX
        });
        let is_open = |port: &mut Weak<QuicPort>| port.strong_count() > 0;
        self.by_number.borrow_mut().retain(|_, port| is_open(port));
        let mut by_address = self.by_address.borrow_mut();
        by_address.retain(|_, port| port.upgrade().inspect(QuicPort::sweep).is_some());
    }

    #[expect(
        deprecated,
        reason = "its replacement is unsafe; it is sound because the socket outlives this task"
    )]
    async fn receive(self: Rc<Self>) {
        let socket = self.relay.opened().await.as_raw_fd();
        let readiness = match AsyncFd::with_interest(socket, Interest::READABLE) {
            Ok(readiness) => readiness,
            Err(error) => {
                return tracing::error!(%error, "socket for passed HTTP/3 cannot be polled");
            }
        };
        let worker = &self.worker;
        let tenant = worker.shares.tenant(&TenantId::Tenant(MIXED_TENANT.into()));
        while let Ok(mut ready) = std::future::poll_fn(|cx| readiness.poll_read_ready(cx)).await {
            let batch = async {
                let now = Instant::now();
                self.relay.receive(|message| match message {
                    Some(message) => self.handle(message, now),
                    None => worker.stats.hop_event(HopEvent::Rejected),
                })
            };
            if worker.scheduler.queue(&tenant).schedule(batch).await {
                tokio::task::yield_now().await;
            } else {
                ready.clear_ready();
            }
        }
    }

    fn handle(&self, message: Message<'_>, now: Instant) {
        let (mut back, sender) = (message.back(), message.sender);
        if let Body::Control(Control::Ask(key, passed)) = message.body {
            let answer = match self.accept(message.front, &passed, now) {
                Ok(mirror) => {
                    back.head.from = mirror;
                    let zone = self.worker.policies.backends.zone();
                    let is_tunnel = false;
                    Answer::Accepted { zone, is_tunnel }
                }
                Err(answer) => answer,
            };
            return self.relay.send_control(back, Control::Answer(key, answer));
        }
        let (to, keys) = (
            message.head.to,
            (message.front.secret, message.head.listener_port),
        );
        let is_current = to.start == self.relay.fronts.identity.start;
        if is_current && usize::from(to.worker) != self.worker.index {
            // This worker cannot know whether the connection lives.
            return;
        }
        let port = self
            .by_number
            .borrow()
            .get(&to.port)
            .and_then(Weak::upgrade);
        match (port.filter(|_| is_current), message.body) {
            (Some(port), body) if port.front_keys.get() == Some(keys) => match body {
                Body::Quic(Purpose::Reply, arrival, datagram) => {
                    port.heard_from(sender, now);
                    port.enqueue(Target::Client, arrival, datagram);
                }
                Body::Quic(purpose, arrival, datagram) => {
                    port.receive_passed(sender, purpose, arrival, datagram, now);
                }
                Body::Control(Control::Answer(key, answer)) => {
                    port.take_answer(sender, key, answer, now);
                }
                Body::Control(Control::Probe { is_draining }) => {
                    let remaining = port.answer_probe(sender.owner, is_draining);
                    self.relay.send_control(back, Control::Remaining(remaining));
                }
                Body::Control(Control::Remaining(remaining)) => {
                    port.take_remaining(&sender.owner, remaining);
                }
                Body::Control(Control::Ask(..)) => {}
            },
            (_, Body::Control(Control::Probe { .. })) => {
                let answer = Control::Remaining(Remaining::None);
                self.relay.send_control(back, answer);
            }
            // The port has ended, and so have its connections.
            (None, Body::Quic(Purpose::Packet, arrival, datagram)) => {
                if let Some(reset) = ids::stateless_reset(keys, datagram) {
                    count(&self.worker, QuicEvent::StatelessReset);
                    let reply = (
                        Purpose::Reply,
                        Arrival {
                            ecn: None,
                            ..arrival
                        },
                    );
                    self.relay.send_quic(back, reply, &reset, reset.len());
                }
            }
            (_, Body::Quic(..) | Body::Control(_)) => {}
        }
    }

    /// Returns the mirror that will serve a client.
    fn accept(
        &self,
        front: &Arc<Front>,
        passed: &PassedClient,
        now: Instant,
    ) -> Result<Owner, Answer> {
        if passed.port.front != front.gateway {
            return Err(Answer::NotHere(Vec::new()));
        }
        passed_member(&self.worker, passed)?;
        // A connection has two places while it passes from the front to its tenant.
        if self.worker.pressure.is_high() || self.worker.shares.free() < 2 {
            return Err(Answer::Full);
        }
        // Each entry shard has its own address, and clients can pass from one to the other.
        let port = EntryPort {
            address: (Ipv6Addr::UNSPECIFIED, passed.port.public_port).into(),
            ..passed.port.clone()
        };
        let known = self
            .mirrors
            .borrow()
            .get(&port)
            .map(|(known, _)| Rc::clone(known));
        let keys = Some((front.secret, port.listener_port));
        let mirror = match known.filter(|known| known.front_keys.get() == keys) {
            Some(known) => known,
            None => self.add_mirror(front, &port).map_err(|_| Answer::Full)?,
        };
        let owner = mirror.ids.owner();
        self.mirrors.borrow_mut().insert(port, (mirror, now));
        self.worker.stats.hop_event(HopEvent::Served);
        Ok(owner)
    }

    fn add_mirror(&self, front: &Arc<Front>, port: &EntryPort) -> io::Result<Rc<QuicPort>> {
        let (worker, fronts) = (&self.worker, &self.relay.fronts);
        let spec = SocketSpec {
            gateway: fronts.mirror(port, || front_without_table(worker, port)),
            address: port.address,
            listener_port: port.listener_port,
            public_port: port.public_port,
            // Only a member has settings for TLS.
            protocol: SocketProtocol::Tcp,
        };
        let socket = Socket::mirror(spec, port.policy);
        // From now on, it follows the drain of this shard.
        socket.as_front(worker);
        socket.reach(worker.phase.get());
        let group = SocketGroup::new(&fronts.identity, port.address, Vec::new());
        self.add(group, socket, Some((front, port)))
    }
}
