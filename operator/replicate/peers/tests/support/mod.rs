//! Replicas on loopback. Each has its own runtime; a test simulates a crash by dropping it.
#![allow(clippy::unwrap_used, unreachable_pub, dead_code)] // a failed unwrap is a failed test; each test binary uses only a part

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Barrier, Mutex};
use std::time::{Duration, Instant};

use api_telemetry::metrics::{HistogramValue, Labels, Sink, Source};
use futures::future::BoxFuture;
use operator_consensus::Leadership;
use operator_distribute::Event;
use operator_identity::{Authority, Credentials, Identity};
use operator_peers::{Config, Directory, Inbox, Peer, PeerOutbox, RelayConfig, Shards, Transport};
use tokio::net::TcpListener;
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};

/// Worker threads of a replica.
const WORKERS: usize = 2;

/// A call of [`Inbox`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum InboxCall {
    Message(Vec<u8>),
    Unreachable(u64),
    SnapshotSent(u64, bool),
}

/// Records all calls.
#[derive(Default)]
pub struct Recorder(Mutex<Vec<InboxCall>>);

impl Recorder {
    pub fn calls(&self) -> Vec<InboxCall> {
        self.0.lock().unwrap().clone()
    }

    pub fn has(&self, call: &InboxCall) -> bool {
        self.0.lock().unwrap().contains(call)
    }

    pub fn wait_for(&self, call: &InboxCall) {
        wait_until(|| self.has(call));
    }

    pub fn clear(&self) {
        self.0.lock().unwrap().clear();
    }
}

impl Inbox for Recorder {
    fn deliver(&self, message: Vec<u8>) -> bool {
        self.0.lock().unwrap().push(InboxCall::Message(message));
        true
    }

    fn unreachable(&self, id: u64) {
        self.0.lock().unwrap().push(InboxCall::Unreachable(id));
    }

    fn snapshot_sent(&self, id: u64, ok: bool) {
        self.0.lock().unwrap().push(InboxCall::SnapshotSent(id, ok));
    }
}

/// The identity that a replica claims, and its CA.
#[derive(Clone)]
pub struct Claim {
    pub id: u64,
    pub ordinal: u64,
    pub cluster: &'static str,
    pub identity: Identity,
    pub authority: Arc<Authority>,
}

impl Claim {
    /// A consistent claim: the ordinal is `id - 1`.
    pub fn of(id: u64, authority: &Arc<Authority>) -> Self {
        Self {
            id,
            ordinal: id - 1,
            cluster: "c",
            identity: Identity::Operator(id - 1),
            authority: Arc::clone(authority),
        }
    }
}

/// Publishes events of this replica's shards, and records the relayed events.
#[derive(Default)]
pub struct FakeShards {
    /// The published events and the subscriber.
    published: Mutex<(Vec<Event>, Option<mpsc::Sender<Event>>)>,
    relayed: Mutex<Vec<Relayed>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Relayed {
    Event(u64, Event),
    Ended(u64),
}

impl FakeShards {
    pub fn publish(&self, event: Event) {
        let mut published = self.published.lock().unwrap();
        published.0.push(event.clone());
        if let Some(out) = &published.1 {
            // An error means that the relay has ended.
            let _ = out.try_send(event);
        }
    }

    /// Closes the subscription, as the distributor does if the subscriber is too slow.
    pub fn end_events(&self) {
        self.published.lock().unwrap().1 = None;
    }

    pub fn relayed_events(&self) -> Vec<Relayed> {
        self.relayed.lock().unwrap().clone()
    }

    /// Waits for events since the last call and compares them with `expected`.
    #[track_caller]
    pub fn expect(&self, expected: impl IntoIterator<Item = Relayed>) {
        let expected: Vec<Relayed> = expected.into_iter().collect();
        wait_until(|| self.relayed_events().len() >= expected.len());
        let relayed = std::mem::take(&mut *self.relayed.lock().unwrap());
        assert_eq!(relayed, expected);
    }
}

impl Shards for FakeShards {
    fn events(&self) -> BoxFuture<'_, mpsc::Receiver<Event>> {
        let (sender, receiver) = mpsc::channel(64);
        let mut published = self.published.lock().unwrap();
        let all = [Event::Restarted].into_iter().chain(published.0.clone());
        all.for_each(|event| sender.try_send(event).unwrap());
        published.1 = Some(sender);
        Box::pin(std::future::ready(receiver))
    }

    fn relayed(&self, replica: u64, event: Event) -> BoxFuture<'_, ()> {
        let event = Relayed::Event(replica, event);
        self.relayed.lock().unwrap().push(event);
        Box::pin(std::future::ready(()))
    }

    fn relay_ended(&self, replica: u64) -> BoxFuture<'_, ()> {
        self.relayed.lock().unwrap().push(Relayed::Ended(replica));
        Box::pin(std::future::ready(()))
    }
}

pub struct Replica {
    runtime: Option<Runtime>,
    pub shards: Arc<FakeShards>,
    pub leadership: watch::Sender<Leadership>,
    pub outbox: PeerOutbox,
    pub inbox: Arc<Recorder>,
    pub directory: Directory,
    pub address: SocketAddr,
    pub metrics: [Arc<dyn Source>; 2],
}

impl Replica {
    /// Starts a replica that listens on `address`.
    pub fn start(claim: &Claim, address: SocketAddr, directory: Directory) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(WORKERS)
            .enable_all()
            .build()
            .unwrap();
        let inbox = Arc::<Recorder>::default();
        let (transport, outbox) = Transport::new(
            Config::new(claim.id, claim.ordinal, claim.cluster),
            directory.clone(),
        );
        let shards = Arc::<FakeShards>::default();
        let leadership = watch::Sender::new(Leadership::default());
        let transport = transport.with_relay(RelayConfig {
            shards: Arc::clone(&shards) as Arc<dyn Shards>,
            replicas: Arc::default(),
            leadership: leadership.subscribe(),
        });
        let metrics = transport.metrics();
        let address = runtime.block_on(async {
            let listener = bind(address).await;
            let address = listener.local_addr().unwrap();
            let credentials =
                Credentials::renewing(Arc::clone(&claim.authority), claim.identity).unwrap();
            transport
                .start(listener, Some(credentials), inbox.clone())
                .unwrap();
            address
        });
        Self {
            runtime: Some(runtime),
            shards,
            leadership,
            outbox,
            inbox,
            directory,
            address,
            metrics,
        }
    }

    /// Ends all tasks and connections.
    pub fn crash(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_timeout(Duration::from_secs(60));
        }
    }

    /// Calls `action` while no task of this replica runs.
    pub fn while_paused(&self, action: impl FnOnce()) {
        let _entered = self.runtime.as_ref().unwrap().enter();
        let barrier = Arc::new(Barrier::new(WORKERS + 1));
        for _ in 0..WORKERS {
            let barrier = Arc::clone(&barrier);
            api_telemetry::task::spawn("pause", async move {
                barrier.wait();
                barrier.wait();
            });
        }
        barrier.wait();
        action();
        barrier.wait();
    }

    /// Sets the leader that the Raft of this replica reports.
    pub fn set_leader(&self, leader: u64) {
        self.leadership.send_modify(|leadership| {
            leadership.term += 1;
            leadership.leader = Some(leader);
        });
    }

    pub fn send(&self, to: u64, text: &str) {
        self.outbox.send(to, text.as_bytes().to_vec());
    }

    /// Repeats a message until it arrives, because the first ones can be lost.
    pub fn send_until_received(&self, to: u64, text: &str, other: &Recorder) {
        let delivered = InboxCall::Message(text.as_bytes().to_vec());
        wait_until(|| {
            self.send(to, text);
            other.has(&delivered)
        });
    }

    pub fn metric(&self, name: &str, label: &str) -> u64 {
        metric(&self.metrics, name, label)
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.crash();
    }
}

/// Returns the value of a counter or a gauge with this label value.
pub fn metric(sources: &[Arc<dyn Source>], name: &str, label: &str) -> u64 {
    let mut values = Values::default();
    for source in sources {
        source.collect(&mut values);
    }
    let key = (name.to_owned(), label.to_owned());
    values.0.get(&key).copied().unwrap_or_default()
}

pub async fn bind(address: SocketAddr) -> TcpListener {
    let start = Instant::now();
    loop {
        match TcpListener::bind(address).await {
            Ok(listener) => return listener,
            // The previous replica has not closed its socket yet.
            Err(_) if start.elapsed() < Duration::from_secs(60) => {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            Err(error) => panic!("{error}"),
        }
    }
}

/// Counters and gauges by name and label value.
#[derive(Default)]
struct Values(BTreeMap<(String, String), u64>);

impl Sink for Values {
    fn counter(
        &mut self,
        desc: &'static api_telemetry::metrics::Desc,
        labels: Labels<'_>,
        value: u64,
    ) {
        let label = labels.first().map_or("", |label| label.1).to_owned();
        self.0.insert((desc.name.to_owned(), label), value);
    }

    fn gauge(
        &mut self,
        desc: &'static api_telemetry::metrics::Desc,
        labels: Labels<'_>,
        value: f64,
    ) {
        self.counter(desc, labels, value as u64);
    }

    fn histogram(
        &mut self,
        _: &'static api_telemetry::metrics::Desc,
        _: Labels<'_>,
        _: &HistogramValue,
    ) {
    }
}

/// An address with a free port.
pub fn free() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// Returns directory entries by Raft ID. The ordinal is `id - 1`.
pub fn peers(addresses: impl IntoIterator<Item = (u64, SocketAddr)>) -> BTreeMap<u64, Peer> {
    let peer = |(id, address): (u64, SocketAddr)| {
        let peer = Peer {
            ordinal: id - 1,
            address: address.to_string(),
        };
        (id, peer)
    };
    addresses.into_iter().map(peer).collect()
}

/// Starts one replica for each claim. All of them are in the directory.
pub fn start(claims: &[Claim]) -> Vec<Replica> {
    let start = |claim| Replica::start(claim, free(), Directory::new(BTreeMap::new()));
    let replicas: Vec<Replica> = claims.iter().map(start).collect();
    let ids = claims.iter().map(|claim| claim.id);
    let all = peers(ids.zip(replicas.iter().map(|replica| replica.address)));
    for replica in &replicas {
        replica.directory.replace(all.clone());
    }
    replicas
}

#[track_caller]
pub fn wait_until(done: impl FnMut() -> bool) {
    wait_for(60, done);
}

#[track_caller]
pub fn wait_for(seconds: u64, mut done: impl FnMut() -> bool) {
    let start = Instant::now();
    while !done() {
        let waited = start.elapsed();
        assert!(waited < Duration::from_secs(seconds), "timed out");
        std::thread::sleep(Duration::from_millis(2));
    }
}
