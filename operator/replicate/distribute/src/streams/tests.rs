#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api::{BackendKey, GatewayKey, PortKey, Timestamp};
use api_snapshot::config::{
    BackendTarget, GatewayEntry, ListenerProtocol, ListenerSpec, RuleSpec, Timeouts,
    WeightedBackend,
};
use api_snapshot::facts::{Backend, BackendProtocol, Binding, Placement};
use api_snapshot::{
    Command, Delta, Epoch, Fact, FactKey, FactsDelta, GatewayEntryKey, PENDING_MAX, SetHash, encode,
};
use api_wire::delivery::to_shard::Message;

use api_wire::delivery::{FromShard, from_shard};
use tokio::sync::mpsc;

use super::*;

mod directory;
mod lost_history;
mod model;
mod queue;

const MS: Duration = Duration::from_millis(1);
const SHARD: ShardId = ShardId(0);

/// A state machine and its streams. Entries are applied at once; the streams receive them when `deliver` is called.
struct Replica {
    snapshot: Arc<RwLock<RoutingSnapshot>>,
    streams: Streams,
    undelivered: Vec<AppliedEvent>,
    now: Duration,
}

/// The shard's end.
struct Shard {
    messages: mpsc::Receiver<Batch>,
}

impl Replica {
    /// A replica whose history began at revision 1.
    fn new() -> Self {
        let mut snapshot = RoutingSnapshot::default();
        snapshot.apply(Revision(1), Command::Begin(Epoch(7)));
        Self::on(Arc::new(RwLock::new(snapshot)))
    }

    fn on(snapshot: Arc<RwLock<RoutingSnapshot>>) -> Self {
        let mut streams = Streams::new(Arc::clone(&snapshot), Arc::default());
        streams.lead(true);
        Self {
            streams,
            snapshot,
            undelivered: Vec::new(),
            now: MS * 10_000,
        }
    }

    fn apply(&mut self, command: Command) -> Revision {
        let mut snapshot = self.snapshot.write();
        let index = Revision(snapshot.revision().0 + 1);
        let applied = snapshot.apply(index, command);
        drop(snapshot);
        self.undelivered.push(AppliedEvent { index, applied });
        index
    }

    fn deliver(&mut self) -> Vec<Event> {
        let mut events = Vec::new();
        for event in std::mem::take(&mut self.undelivered) {
            events.extend(self.streams.applied(&event, self.now));
        }
        events.extend(self.streams.answer_waiting(self.now));
        events
    }

    fn commit(&mut self, facts: Vec<Op>, gateway: &GatewayKey, ops: Vec<Op>) -> Revision {
        let chain = self.snapshot.read().gateway(gateway).cloned();
        let chain = chain.unwrap_or_default();
        let delta = GatewayDelta {
            gateway: gateway.clone(),
            base: Some(chain.tip()),
            hash: chain.tip_hash_after(&ops),
            ops,
            removed: false,
        };
        let gateways = if delta.ops.is_empty() {
            Vec::new()
        } else {
            vec![delta]
        };
        self.apply(Command::Commit(Delta {
            facts: FactsDelta { ops: facts },
            gateways,
            origin: Origin {
                traceparent: "trace".into(),
                ..Origin::default()
            },
            ..Delta::default()
        }))
    }

    fn remove(&mut self, gateway: &GatewayKey) -> Revision {
        let base = self.snapshot.read().gateway(gateway).unwrap().tip();
        let delta = GatewayDelta {
            gateway: gateway.clone(),
            base: Some(base),
            ops: Vec::new(),
            hash: SetHash::default(),
            removed: true,
        };
        self.apply(Command::Commit(Delta {
            gateways: vec![delta],
            ..Delta::default()
        }))
    }

    fn activate(&mut self, gateway: &GatewayKey, revision: Revision) {
        self.apply(Command::Activate(vec![(gateway.clone(), revision)]));
    }

    /// A leader admits the shard at once if it comes from a lost history.
    fn connect(&mut self, shard: ShardId, hello: delivery::Hello) -> (Shard, Vec<Event>) {
        let (end, mut events) = self.send_hello(shard, hello);
        self.streams.admit(&[shard]);
        events.extend(self.streams.answer_waiting(self.now));
        (end, events)
    }

    fn send_hello(&mut self, shard: ShardId, hello: delivery::Hello) -> (Shard, Vec<Event>) {
        let (out, messages) = mpsc::channel(1024);
        let mut events = self.streams.connected(shard, 1, hello, out, self.now);
        events.extend(self.streams.answer_waiting(self.now));
        (Shard { messages }, events)
    }

    fn resync(&mut self, shard: ShardId, gateway: Option<&GatewayKey>) -> Vec<Event> {
        self.resync_at(shard, gateway, 0)
    }

    /// A shard requests a resync while it serves a revision.
    fn resync_at(
        &mut self,
        shard: ShardId,
        gateway: Option<&GatewayKey>,
        active: u64,
    ) -> Vec<Event> {
        let message = from_shard::Message::Resync(delivery::Resync {
            gateway: gateway.map(Into::into),
            reason: "test".into(),
            active,
        });
        let message = FromShard {
            message: Some(message),
        };
        let mut events = self.streams.message(shard, message, self.now);
        events.extend(self.streams.answer_waiting(self.now));
        events
    }
}

impl Shard {
    fn received(&mut self) -> Vec<Message> {
        let mut all = Vec::new();
        while let Ok(batch) = self.messages.try_recv() {
            all.extend(batch.into_iter().filter_map(|message| message.message));
        }
        all
    }

    /// The received messages in short form.
    fn texts(&mut self) -> Vec<String> {
        self.received().iter().map(text).collect()
    }
}

fn text(message: &Message) -> String {
    let name = |key: &Option<delivery::GatewayKey>| key.clone().unwrap().name;
    match message {
        Message::Heartbeat(_) => "heartbeat".into(),

        Message::Welcome(m) => format!("welcome {}", m.epoch),
        Message::Facts(m) => {
            let gone = m.ops.iter().filter(|op| op.value.is_none()).count();
            let how = if m.base.is_none() {
                "all facts"
            } else {
                "facts"
            };
            format!("{how} +{} -{gone}", m.ops.len() - gone)
        }
        Message::Prepare(m) => {
            let how = if m.base.is_none() { "full" } else { "delta" };
            let how = if m.removed { "removal" } else { how };
            let base = m.base.unwrap_or_default();
            format!("{how} {} {base}->{}", name(&m.gateway), m.revision)
        }
        Message::Activate(m) => format!("activate {} {}", name(&m.gateway), m.revision),
        Message::Drop(m) => format!("drop {}", name(&m.gateway)),
        Message::Synced(_) => "synced".into(),
    }
}

fn web() -> GatewayKey {
    GatewayKey::new("team-a", "web")
}

fn placed(gateway: &GatewayKey, shards: &[u32]) -> Op {
    moving(gateway, shards, &[], &[])
}

fn moving(gateway: &GatewayKey, shards: &[u32], joining: &[u32], leaving: &[u32]) -> Op {
    let ids = |of: &[u32]| of.iter().copied().map(ShardId).collect();
    let placement = Placement {
        joining: ids(joining),
        leaving: ids(leaving),
        ..Placement::new(ids(shards), None)
    };
    let key = FactKey::Placement(gateway.clone());
    Op::put(&key, &Fact::Placement(placement))
}

fn binding(gateway: &GatewayKey, port: u16) -> Op {
    let binding = Binding {
        addresses: Vec::new(),
        public_port: port,
        target_port: port,
    };
    let key = FactKey::Binding(gateway.clone(), PortKey::tcp(port));
    Op::put(&key, &Fact::Binding(binding))
}

fn backend(name: &str) -> Op {
    let backend = Backend {
        retry_constraint: None,
        protocol: BackendProtocol::Http1,
        endpoints: Vec::new(),
        wake_timeout_ms: None,
        keep_alive_ms: None,
        shard_zones: None,
        settings: None,
    };
    let key = FactKey::Backend(BackendKey::new("team-a", name, 80));
    Op::put(&key, &Fact::Backend(backend))
}

fn listener(name: &str, port: u16) -> Op {
    let spec = ListenerSpec {
        client_settings: Vec::new(),
        is_closed: false,
        filters: Vec::new(),
        port,
        protocol: ListenerProtocol::Http,
        hostname: None,
        certificates: Vec::new(),
        client_validation: None,
    };
    let key = GatewayEntryKey::Listener(name.into());
    Op::put(&key, &GatewayEntry::Listener(spec))
}

fn rule(index: u16, backend: &str) -> Op {
    let spec = RuleSpec {
        name: None,
        created_at: Timestamp(0),
        attachments: Vec::new(),
        matches: Vec::new(),
        filters: Vec::new(),
        backends: vec![WeightedBackend {
            target: BackendTarget::Backend(BackendKey::new("team-a", backend, 80)),
            weight: 1,
            filters: Vec::new(),
        }],
        timeouts: Timeouts::default(),
        retry: None,
        grpc: Vec::new(),
        widened: Vec::new(),
        stand_in: Vec::new(),
    };
    let route = api::RouteKey {
        kind: api::RouteKind::HttpRoute,
        namespace: "team-a".into(),
        name: "r".into(),
    };
    let key = GatewayEntryKey::Rule(route, index);
    Op::put(&key, &GatewayEntry::Rule(spec))
}

/// The hello of a shard that serves one Gateway.
fn hello(epoch: u64, gateway: &GatewayKey, revision: u64, hash: SetHash) -> delivery::Hello {
    delivery::Hello {
        epoch,
        facts_hash: SetHash::default().to_bytes().to_vec(),
        gateways: vec![delivery::ServedGateway {
            gateway: Some(gateway.into()),
            revision,
            hash: hash.to_bytes().to_vec(),
        }],
        ..delivery::Hello::default()
    }
}

#[test]
fn a_shard_of_another_epoch_keeps_serving_until_a_revision_is_activated() {
    let mut replica = Replica::new();
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80)];
    replica.commit(facts, &web(), vec![listener("a", 80)]);
    let tip = replica.commit(Vec::new(), &web(), vec![listener("b", 80)]);
    replica.deliver();
    let before = hello(3, &web(), 8817, SetHash::of(b"k", b"v"));
    let (mut shard, events) = replica.connect(SHARD, before.clone());
    // No revision is active: an empty table at revision 0 would replace the one that serves.
    let expected = ["welcome 7", "all facts +1 -0", "full web 0->3", "synced"];
    assert_eq!(shard.texts(), expected);
    assert_eq!(events, [Event::Connected(SHARD)]);
    // The same after a reconnect, when the shard knows the new epoch.
    let again = hello(7, &web(), 0, SetHash::of(b"k", b"v"));
    let (mut shard, _) = replica.connect(SHARD, again);
    assert_eq!(shard.texts(), expected);
    replica.activate(&web(), tip);
    replica.deliver();
    assert_eq!(shard.texts(), ["activate web 3"]);
    // An equal revision of another epoch is a different one.
    let (mut shard, events) = replica.connect(SHARD, hello(3, &web(), 3, SetHash::default()));
    assert_eq!(shard.texts()[2..4], ["full web 0->3", "activate web 3"]);
    assert_eq!(events[1..], [Event::Connected(SHARD)]);
}

#[test]
fn a_shard_that_serves_the_active_revision_receives_only_newer_ones() {
    let mut replica = Replica::new();
    let facts = vec![placed(&web(), &[0])];
    let active = replica.commit(facts, &web(), vec![rule(0, "shop")]);
    replica.activate(&web(), active);
    let next = replica.commit(Vec::new(), &web(), vec![rule(1, "shop")]);
    replica.deliver();
    let hash = replica
        .snapshot
        .read()
        .gateway(&web())
        .unwrap()
        .entries()
        .hash();
    let (mut shard, events) = replica.connect(SHARD, hello(7, &web(), active.0, hash));
    assert_eq!(shard.texts(), ["welcome 7", "delta web 2->4", "synced"]);
    let served = Event::Acknowledged(SHARD, web(), active);
    assert_eq!(events, [Event::Connected(SHARD), served]);
    // A shard keeps a revision that this replica has not activated yet.
    let hash = replica
        .snapshot
        .read()
        .gateway(&web())
        .unwrap()
        .tip_entries()
        .hash();
    let (mut shard, _) = replica.connect(SHARD, hello(7, &web(), next.0, hash));
    assert_eq!(shard.texts(), ["welcome 7", "synced"]);
}

#[test]
fn a_follower_answers_a_shard_after_it_has_applied_the_shards_revisions() {
    let mut replica = Replica::new();
    replica.streams.lead(false);
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80)];
    let active = replica.commit(facts, &web(), vec![listener("a", 80)]);
    replica.activate(&web(), active);
    replica.deliver();
    // The shard received the next entry from another replica: a Gateway's revision, or only facts.
    let next = replica
        .snapshot
        .read()
        .gateway(&web())
        .unwrap()
        .tip_hash_after(&[listener("b", 80)]);
    let ahead = hello(7, &web(), 4, next);
    let facts_ahead = delivery::Hello {
        epoch: 7,
        facts_revision: 4,
        ..delivery::Hello::default()
    };
    for early in [ahead, facts_ahead] {
        let mut replica = Replica::on(Arc::new(RwLock::new(replica.snapshot.read().clone())));
        replica.streams.lead(false);
        let (mut shard, events) = replica.connect(SHARD, early.clone());
        replica.now += connect::APPLIED_WITHIN - MS;
        assert_eq!([events, replica.deliver()].concat(), []);
        assert_eq!(shard.texts(), [""; 0]);
        replica.commit(Vec::new(), &web(), vec![listener("b", 80)]);
        assert_eq!(replica.deliver()[0], Event::Connected(SHARD));
        assert_eq!(shard.texts()[0], "welcome 7");
        // If the entries do not arrive, the shard must connect to another replica.
        let late = delivery::Hello {
            facts_revision: 9,
            ..early
        };
        let (mut shard, _) = replica.connect(SHARD, late);
        replica.now += connect::APPLIED_WITHIN;
        assert_eq!(replica.deliver(), []);
        assert!(!replica.streams.is_open(SHARD, 1));
        assert!(shard.messages.try_recv().is_err());
    }
}

#[test]
fn a_snapshot_of_another_replica_closes_all_streams() {
    let mut replica = Replica::new();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    // The entries arrived as a snapshot, not one by one.
    replica.undelivered.clear();
    let events = replica.streams.restored();
    assert_eq!(events, [Event::Restarted, Event::Disconnected(SHARD)]);
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    assert_eq!(shard.texts()[0], "welcome 7");
}

#[test]
fn a_recreated_gateway_uses_its_old_placement() {
    let mut replica = Replica::new();
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80)];
    let first = replica.commit(facts, &web(), vec![listener("a", 80)]);
    replica.activate(&web(), first);
    let removal = replica.remove(&web());
    replica.activate(&web(), removal);
    replica.deliver();
    shard.received();
    replica.commit(Vec::new(), &web(), vec![listener("a", 80)]);
    replica.deliver();
    assert_eq!(shard.texts(), ["facts +1 -0", "delta web 0->6"]);
    // The same after a restart.
    let revision = replica.remove(&web());
    replica.activate(&web(), revision);
    let mut replica = Replica::on(Arc::clone(&replica.snapshot));
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    replica.commit(Vec::new(), &web(), vec![listener("a", 80)]);
    replica.deliver();
    assert_eq!(shard.texts(), ["facts +1 -0", "delta web 0->9"]);
    // Removing the placement removes all state.
    let revision = replica.remove(&web());
    replica.activate(&web(), revision);
    let gone = Op::remove(&FactKey::Placement(web()));
    replica.commit(vec![gone], &web(), Vec::new());
    replica.deliver();
    assert_eq!(shard.texts().last().unwrap(), "drop web");
    assert!(replica.streams.interest.is_empty());
}

#[test]
fn a_hello_is_answered_after_all_entries_of_the_snapshot_were_processed() {
    let mut replica = Replica::new();
    replica.deliver();
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80)];
    let first = replica.commit(facts, &web(), vec![listener("a", 80)]);
    let (mut shard, events) = replica.connect(SHARD, delivery::Hello::default());
    assert_eq!(shard.texts(), [""; 0]);
    assert_eq!(events, []);
    assert_eq!(replica.deliver(), [Event::Connected(SHARD)]);
    let expected = ["welcome 7", "all facts +1 -0", "delta web 0->2", "synced"];
    assert_eq!(shard.texts(), expected);
    // The same applies to a resync.
    replica.activate(&web(), first);
    replica.deliver();
    shard.received();
    let facts = vec![binding(&web(), 81)];
    replica.commit(facts, &web(), vec![listener("b", 81)]);
    replica.resync(SHARD, Some(&web()));
    assert_eq!(shard.texts(), [""; 0]);
    replica.deliver();
    let expected = [
        "facts +1 -0",
        "full web 0->2",
        "activate web 2",
        "delta web 2->4",
    ];
    assert_eq!(shard.texts(), expected);
}

#[test]
fn a_hello_is_not_answered_before_the_history_begins() {
    let mut replica = Replica::on(Arc::default());
    let before = hello(3, &web(), 8817, SetHash::of(b"k", b"v"));
    let (mut shard, _) = replica.connect(SHARD, before);
    // The operator has not read its source yet: the shard would drop every Gateway.
    replica.deliver();
    assert_eq!(shard.texts(), [""; 0]);
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    replica.deliver();
    assert_eq!(shard.texts(), [""; 0]);
    replica.apply(Command::Begin(Epoch(7)));
    replica.deliver();
    // The shard has another history, so the pipeline must adopt its addresses first.
    assert_eq!(shard.texts(), [""; 0]);
    replica.streams.admit(&[SHARD]);
    replica.deliver();
    assert_eq!(shard.texts(), ["welcome 7", "full web 0->1", "synced"]);
}

#[test]
fn missed_entries_close_all_streams() {
    let mut replica = Replica::new();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    replica.undelivered.clear();
    replica.resync(SHARD, None);
    assert!(replica.streams.is_open(SHARD, 1));
    replica.now += MISSED_AFTER + MS;
    let events = replica.deliver();
    assert_eq!(events, [Event::Restarted, Event::Disconnected(SHARD)]);
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    let expected = ["welcome 7", "all facts +0 -0", "delta web 0->2", "synced"];
    assert_eq!(shard.texts(), expected);
}

#[test]
fn a_shard_receives_only_gateways_that_are_placed_on_it() {
    let mut replica = Replica::new();
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80), backend("shop")];
    let ops = vec![listener("a", 80), rule(0, "shop")];
    let first = replica.commit(facts, &web(), ops);
    replica.activate(&web(), first);
    replica.deliver();
    let (mut other, _) = replica.connect(ShardId(1), delivery::Hello::default());
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    other.received();
    shard.received();
    replica.resync(ShardId(1), Some(&web()));
    assert_eq!(other.texts(), ["drop web"]);
    replica.commit(vec![placed(&web(), &[1])], &web(), Vec::new());
    replica.deliver();
    assert_eq!(shard.texts(), ["drop web", "facts +0 -2"]);
    let expected = ["facts +2 -0", "full web 0->2", "activate web 2"];
    assert_eq!(other.texts(), expected);
}

#[test]
fn a_leaving_shard_receives_deltas_until_the_move_is_complete() {
    let mut replica = Replica::new();
    let facts = vec![placed(&web(), &[0]), binding(&web(), 80), backend("shop")];
    let ops = vec![listener("a", 80), rule(0, "shop")];
    let first = replica.commit(facts, &web(), ops);
    replica.activate(&web(), first);
    replica.deliver();
    let (mut joining, _) = replica.connect(ShardId(1), delivery::Hello::default());
    let (mut leaving, _) = replica.connect(SHARD, delivery::Hello::default());
    joining.received();
    leaving.received();
    replica.commit(vec![moving(&web(), &[0], &[1], &[])], &web(), Vec::new());
    replica.deliver();
    let expected = ["facts +2 -0", "full web 0->2", "activate web 2"];
    assert_eq!(joining.texts(), expected);
    replica.commit(vec![moving(&web(), &[1], &[], &[0])], &web(), Vec::new());
    let next = replica.commit(Vec::new(), &web(), vec![rule(1, "shop")]);
    replica.activate(&web(), next);
    replica.deliver();
    let expected = ["delta web 2->6", "activate web 6"];
    assert_eq!(joining.texts(), expected);
    assert_eq!(leaving.texts(), expected);
    replica.commit(vec![placed(&web(), &[1])], &web(), Vec::new());
    replica.deliver();
    assert_eq!(joining.texts(), [""; 0]);
    assert_eq!(leaving.texts(), ["drop web", "facts +0 -2"]);
}

#[test]
fn a_fact_stays_on_a_shard_while_a_new_gateway_refers_to_it() {
    let mut replica = Replica::new();
    let other = GatewayKey::new("team-a", "other");
    let facts = vec![placed(&web(), &[0]), backend("shop")];
    replica.commit(facts, &web(), vec![rule(0, "shop")]);
    replica.commit(vec![placed(&other, &[1])], &other, vec![rule(0, "shop")]);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    let facts = vec![placed(&web(), &[1]), placed(&other, &[0])];
    replica.commit(facts, &web(), Vec::new());
    replica.deliver();
    let received = shard.texts();
    assert!(
        !received.iter().any(|text| text.contains("-1")),
        "{received:?}"
    );
    assert_eq!(received.last().unwrap(), "delta other 0->3");
}

#[test]
fn repeated_resync_requests_are_answered_with_growing_delays() {
    let mut replica = Replica::new();
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    let mut answers = 0;
    for _ in 0..60_000 {
        replica.now += MS;
        if !shard.received().is_empty() {
            answers += 1;
        }
        replica.resync(SHARD, Some(&web()));
    }
    assert!((8..15).contains(&answers), "{answers} answers in a minute");
    // Deltas after a delayed answer are part of that answer.
    replica.commit(Vec::new(), &web(), vec![rule(1, "a")]);
    replica.deliver();
    assert_eq!(shard.texts(), [""; 0]);
    replica.now += MS * 10_000;
    replica.deliver();
    let expected = ["drop web", "delta web 0->2", "delta web 2->3"];
    assert_eq!(shard.texts(), expected);
}

#[test]
fn a_shard_ahead_of_this_replica_keeps_its_active_revision() {
    let mut replica = Replica::new();
    let ahead = replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    replica.commit(Vec::new(), &web(), vec![rule(1, "a")]);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    shard.received();
    // Another replica activated the revision on the shard.
    replica.resync_at(SHARD, Some(&web()), ahead.0);
    assert_eq!(shard.texts(), ["delta web 2->3"]);
}

#[test]
fn the_peer_address_of_a_waiting_shard_is_reported_when_its_hello_is_answered() {
    let mut replica = Replica::on(Arc::default());
    let (_shard, _) = replica.send_hello(SHARD, delivery::Hello::default());
    let usage = api_snapshot::usage::ShardUsage {
        peer_address: Some(([10, 0, 0, 1], 7001).into()),
        ..Default::default()
    };
    let load = delivery::Load {
        usage: encode(&usage),
        ..Default::default()
    };
    let message = FromShard {
        message: Some(from_shard::Message::Load(load)),
    };
    assert!(
        replica
            .streams
            .message(SHARD, message, replica.now)
            .is_empty()
    );
    replica.apply(Command::Begin(Epoch(7)));
    let reported = replica.deliver().into_iter().find_map(|event| match event {
        Event::Load(SHARD, load) => load.usage.peer_address,
        _ => None,
    });
    assert_eq!(reported, usage.peer_address);
}

#[test]
fn messages_carry_the_trace_of_their_change() {
    let mut replica = Replica::new();
    let facts = vec![placed(&web(), &[0])];
    let first = replica.commit(facts, &web(), vec![rule(0, "a")]);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    replica.activate(&web(), first);
    replica.deliver();
    let mut traces = Vec::new();
    while let Ok(batch) = shard.messages.try_recv() {
        for message in batch {
            if let Some(Message::Prepare(_) | Message::Activate(_)) = message.message {
                traces.push(message.traceparent);
            }
        }
    }
    assert_eq!(traces, ["trace", "trace"]);
}

#[test]
fn a_large_gateway_is_sent_in_parts() {
    let mut replica = Replica::new();
    let long = "x".repeat(api_wire::PART_BYTES / 2);
    let ops = (0..4).map(|n| rule(n, &long)).collect();
    replica.commit(vec![placed(&web(), &[0])], &web(), ops);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    let parts: Vec<(usize, bool)> = shard
        .received()
        .into_iter()
        .filter_map(|message| match message {
            Message::Prepare(m) => Some((m.ops.len(), m.more)),
            _ => None,
        })
        .collect();
    assert_eq!(parts, [(1, true), (1, true), (1, true), (1, false)]);
}

#[test]
fn the_facts_of_pending_deltas_are_bounded() {
    let mut replica = Replica::new();
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![rule(0, "a")]);
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    for round in 0..500 {
        replica.commit(Vec::new(), &web(), vec![rule(0, &format!("b{round}"))]);
        replica.deliver();
        shard.received();
        assert!(replica.streams.interest.facts_of(SHARD).count() <= PENDING_MAX + 2);
    }
    let tip = replica.snapshot.read().gateway(&web()).unwrap().tip();
    replica.activate(&web(), tip);
    replica.deliver();
    let facts: Vec<&FactBytes> = replica.streams.interest.facts_of(SHARD).collect();
    let last = encode(&FactKey::Backend(BackendKey::new("team-a", "b499", 80)));
    assert_eq!(facts, [&last]);
}
