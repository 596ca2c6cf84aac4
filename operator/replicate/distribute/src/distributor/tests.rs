#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use api_snapshot::facts::Placement;
use api_snapshot::{
    Command, Delta, Epoch, Fact, FactKey, FactsDelta, GatewayDelta, GatewayEntryKey, Op, encode,
};
use api_wire::delivery::{from_shard, to_shard};
use tokio::task::JoinHandle;

use super::*;

/// One replica of the operator, with the outputs of its distributor.
struct Replica {
    snapshot: Arc<RwLock<RoutingSnapshot>>,
    distributor: Distributor,
    activations: mpsc::Receiver<Vec<(GatewayKey, Revision)>>,
    reports: mpsc::Receiver<RolloutReport>,
}

/// A shard's stream to a replica.
struct Stream {
    shard: ShardId,
    session: u64,
    messages: mpsc::Receiver<Batch>,
}

fn web() -> GatewayKey {
    GatewayKey::new("team-a", "web")
}

/// Lets all tasks run until they wait.
async fn settle() {
    for _ in 0..64 {
        tokio::task::yield_now().await;
    }
}

impl Replica {
    fn start(activations_max: usize) -> Self {
        let mut snapshot = RoutingSnapshot::default();
        snapshot.apply(Revision(1), Command::Begin(Epoch(7)));
        let snapshot = Arc::new(RwLock::new(snapshot));
        let (activate, activations) = mpsc::channel(activations_max);
        let (reports, reported) = mpsc::channel(1024);
        let config = Config {
            prepare_deadline: Duration::from_secs(600),
        };
        Self {
            distributor: super::start(config, Arc::clone(&snapshot), activate, reports),
            snapshot,
            activations,
            reports: reported,
        }
    }

    async fn apply(&self, index: u64, command: &Command) {
        let index = Revision(index);
        let applied = self.snapshot.write().apply(index, command.clone());
        let applied = Input::Applied(AppliedEvent { index, applied });
        self.distributor.input(applied).await;
        settle().await;
    }

    async fn connect(&self, shard: u32, session: u64, hello: delivery::Hello) -> Stream {
        let (out, messages) = mpsc::channel(64);
        let shard = ShardId(shard);
        let connected = Input::Connected {
            shard,
            session,
            hello,
            out,
        };
        self.distributor.input(connected).await;
        settle().await;
        Stream {
            shard,
            session,
            messages,
        }
    }

    async fn disconnect(&self, stream: &Stream) {
        let disconnected = Input::Disconnected {
            shard: stream.shard,
            session: stream.session,
        };
        self.distributor.input(disconnected).await;
        settle().await;
    }

    /// A shard reports that it serves, or has prepared, a revision.
    async fn answer(&self, stream: &Stream, serves: bool, revision: u64) {
        let gateway = Some((&web()).into());
        let message = if serves {
            from_shard::Message::Acknowledged(delivery::Acknowledged { gateway, revision })
        } else {
            from_shard::Message::Prepared(delivery::Prepared { gateway, revision })
        };
        let message = Input::Message {
            shard: stream.shard,
            session: stream.session,
            message: FromShard {
                message: Some(message),
            },
        };
        self.distributor.input(message).await;
        settle().await;
    }

    fn activation(&mut self) -> Option<Vec<(GatewayKey, Revision)>> {
        self.activations.try_recv().ok()
    }

    /// The last report of a propagated revision.
    fn propagated(&mut self) -> Option<(u64, usize, usize)> {
        let mut last = None;
        while let Ok(report) = self.reports.try_recv() {
            if let RolloutReport::Propagated {
                revision, shards, ..
            } = report
            {
                last = Some((revision.0, shards.serving.len(), shards.total()));
            }
        }
        last
    }

    /// Relays events of this replica's shards to another replica.
    async fn relay_to(&self, other: &Self, name: u64) -> JoinHandle<()> {
        let mut events = self.distributor.events().await;
        let other = other.distributor.clone();
        tokio::spawn(async move {
            while let Some(event) = events.recv().await {
                other.relayed(name, event).await;
            }
        })
    }

    fn hello(&self) -> delivery::Hello {
        let snapshot = self.snapshot.read();
        let chain = snapshot.gateway(&web()).unwrap();
        delivery::Hello {
            epoch: 7,
            gateways: vec![delivery::ServedGateway {
                gateway: Some((&web()).into()),
                revision: chain.active().0,
                hash: chain.entries().hash().to_bytes().to_vec(),
            }],
            ..delivery::Hello::default()
        }
    }
}

impl Stream {
    /// Revisions to prepare, and to activate.
    fn received(&mut self) -> (Vec<u64>, Vec<u64>) {
        let (mut prepare, mut activate) = (Vec::new(), Vec::new());
        while let Ok(batch) = self.messages.try_recv() {
            for message in batch {
                match message.message {
                    Some(to_shard::Message::Prepare(m)) => prepare.push(m.revision),
                    Some(to_shard::Message::Activate(m)) => activate.push(m.revision),
                    _ => {}
                }
            }
        }
        (prepare, activate)
    }
}

/// A change of the Gateway; the first one places it on two shards.
fn commit(snapshot: &RwLock<RoutingSnapshot>) -> Command {
    let snapshot = snapshot.read();
    let chain = snapshot.gateway(&web()).cloned().unwrap_or_default();
    let key = FactKey::Placement(web());
    let placement = Placement::new(vec![ShardId(0), ShardId(1)], None);
    let facts = vec![Op::put(&key, &Fact::Placement(placement))];
    let ops = vec![Op {
        key: encode(&GatewayEntryKey::Gateway),
        value: Some(encode(&chain.tip())),
    }];
    Command::Commit(Delta {
        facts: FactsDelta { ops: facts },
        gateways: vec![GatewayDelta {
            gateway: web(),
            base: Some(chain.tip()),
            hash: chain.tip_hash_after(&ops),
            ops,
            removed: false,
        }],
        ..Delta::default()
    })
}

fn activate(revision: u64) -> Command {
    Command::Activate(vec![(web(), Revision(revision))])
}

#[tokio::test]
async fn a_rollout_includes_the_shards_of_all_replicas() {
    let (mut one, mut two) = (Replica::start(8), Replica::start(8));
    one.distributor.lead(true);
    let relay = two.relay_to(&one, 2).await;
    let mut here = one.connect(0, 1, delivery::Hello::default()).await;
    let mut there = two.connect(1, 1, delivery::Hello::default()).await;
    let begin = commit(&one.snapshot);
    // The follower applies the entry, and its shard answers, before the leader's own task.
    two.apply(2, &begin).await;
    assert_eq!(there.received(), (vec![2], vec![]));
    two.answer(&there, false, 2).await;
    one.apply(2, &begin).await;
    assert_eq!(here.received(), (vec![2], vec![]));
    assert_eq!(one.activation(), None);
    one.answer(&here, false, 2).await;
    assert_eq!(one.activation(), Some(vec![(web(), Revision(2))]));
    two.apply(3, &activate(2)).await;
    two.answer(&there, true, 2).await;
    one.apply(3, &activate(2)).await;
    one.answer(&here, true, 2).await;
    assert_eq!(one.propagated(), Some((2, 2, 2)));
    assert_eq!(two.propagated(), None, "it is a follower");

    // The shard connects to the leader; its old stream ends later.
    let moved = one.connect(1, 2, one.hello()).await;
    two.disconnect(&there).await;
    let next = commit(&one.snapshot);
    for replica in [&one, &two] {
        replica.apply(4, &next).await;
    }
    one.answer(&here, false, 4).await;
    assert_eq!(one.activation(), None, "the other shard is live");
    one.answer(&moved, false, 4).await;
    assert_eq!(one.activation(), Some(vec![(web(), Revision(4))]));
    for replica in [&one, &two] {
        replica.apply(5, &activate(4)).await;
    }

    // The other replica leads now, and has the earlier events.
    relay.abort();
    one.distributor.lead(false);
    let relay = one.relay_to(&two, 1).await;
    settle().await;
    two.distributor.lead(true);
    settle().await;
    one.answer(&here, true, 4).await;
    one.answer(&moved, true, 4).await;
    assert_eq!(two.propagated(), Some((4, 2, 2)));
    let next = commit(&one.snapshot);
    for replica in [&one, &two] {
        replica.apply(6, &next).await;
    }
    one.answer(&here, false, 6).await;
    one.answer(&moved, false, 6).await;
    assert_eq!(one.activation(), None, "it is a follower");
    assert_eq!(two.activation(), Some(vec![(web(), Revision(6))]));
    // The activation was lost. A repeated call of `lead` requests it again.
    two.distributor.lead(true);
    settle().await;
    assert_eq!(two.activation(), Some(vec![(web(), Revision(6))]));
    // The replica of all shards is gone: no shard is connected.
    relay.abort();
    two.distributor.relay_ended(1).await;
    settle().await;
    let shards = two.distributor.shards();
    assert!(shards.iter().all(|shard| !shard.connected), "{shards:?}");
}

#[tokio::test]
async fn a_relay_starts_with_the_current_state_and_again_when_it_is_too_slow() {
    let replica = Replica::start(1);
    let begin = commit(&replica.snapshot);
    replica.apply(2, &begin).await;
    let stream = replica.connect(0, 1, delivery::Hello::default()).await;
    replica.answer(&stream, false, 2).await;
    let mut events = replica.distributor.events().await;
    let expected = [
        Event::Restarted,
        Event::Connected(ShardId(0)),
        Event::Prepared(ShardId(0), web(), Revision(2)),
    ];
    for event in &expected {
        assert_eq!(events.recv().await.as_ref(), Some(event));
    }
    // The relay does not receive.
    for _ in 0..20_000 {
        replica.answer(&stream, false, 2).await;
    }
    let mut all = Vec::new();
    while let Ok(event) = events.try_recv() {
        all.push(event);
        if events.is_empty() {
            settle().await;
        }
    }
    assert!(all.len() < 20_000, "{}", all.len());
    let restarted = all.iter().rposition(|event| *event == Event::Restarted);
    assert_eq!(all[restarted.unwrap()..][..3], expected);
    // A leader relays nothing. After that, the relay starts with the current state.
    replica.distributor.lead(true);
    settle().await;
    replica.answer(&stream, false, 2).await;
    assert!(events.try_recv().is_err());
    replica.distributor.lead(false);
    for event in &expected {
        assert_eq!(events.recv().await.as_ref(), Some(event));
    }
    let _other = replica.distributor.events().await;
    assert_eq!(events.recv().await, None, "there is one receiver at a time");
}

#[tokio::test]
async fn the_leader_shows_the_load_of_all_shards() {
    let (one, two) = (Replica::start(8), Replica::start(8));
    one.distributor.lead(true);
    let relay = two.relay_to(&one, 2).await;
    let placed = commit(&one.snapshot);
    one.apply(2, &placed).await;
    two.apply(2, &placed).await;
    let hello = delivery::Hello {
        version: "1.2".into(),
        admin: "10.0.0.1:7002".into(),
        ..delivery::Hello::default()
    };
    let here = one.connect(0, 1, hello.clone()).await;
    let there = two.connect(1, 1, hello).await;
    for (replica, stream) in [(&one, &here), (&two, &there)] {
        for connections in 1..=100 {
            let load = delivery::Load {
                connections,
                ..delivery::Load::default()
            };
            let message = Some(from_shard::Message::Load(load));
            let message = Input::Message {
                shard: stream.shard,
                session: stream.session,
                message: FromShard { message },
            };
            replica.distributor.input(message).await;
        }
    }
    settle().await;
    let view = |replica: &Replica| -> Vec<(u32, bool, usize, u64, String)> {
        let shards = replica.distributor.shards().into_iter();
        shards
            .map(|view| {
                let load = view.load;
                let connections = load.connections;
                (
                    view.shard.0,
                    view.connected,
                    view.gateways,
                    connections,
                    load.admin,
                )
            })
            .collect()
    };
    let shard = |shard, connected| (shard, connected, 1, 100, "10.0.0.1:7002".to_owned());
    assert_eq!(view(&one), [shard(0, true), shard(1, true)]);
    assert_eq!(view(&two), [shard(1, true)]);
    relay.abort();
    one.distributor.relay_ended(2).await;
    settle().await;
    assert_eq!(view(&one), [shard(0, true), shard(1, false)]);
}

#[tokio::test]
async fn a_burst_from_shards_leaves_room_for_applied_entries() {
    let distributor = Replica::start(1).distributor;
    let burst = async {
        loop {
            distributor.relay_ended(2).await;
        }
    };
    // The distributor does not run during this one poll.
    let burst = std::pin::pin!(tokio::task::unconstrained(burst));
    let _ = burst.poll(&mut std::task::Context::from_waker(std::task::Waker::noop()));
    let room = distributor.inputs.capacity();
    assert_eq!(room, INPUTS_MAX - FROM_SHARDS_MAX);
}
