//! Messages and snapshots between replicas on loopback with mutual TLS; rejected peers; crashes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::support::{Claim, InboxCall, Recorder, Replica, free, peers, start, wait_until};
use api::ShardId;
use operator_identity::{Authority, Identity};
use operator_peers::{Config, Directory, Peer, StartError, Transport};
use tokio::net::TcpListener;

fn three() -> (Arc<Authority>, Vec<Replica>) {
    let authority = Arc::new(Authority::generate().unwrap());
    let claims = [1, 2, 3].map(|id| Claim::of(id, &authority));
    (authority, start(&claims))
}

fn snapshot(bytes: usize) -> Vec<u8> {
    (0..bytes).map(|at| (at % 251) as u8).collect()
}

#[test]
fn messages_reach_each_replica_in_order() {
    let (_, replicas) = three();
    for from in 0..3 {
        for to in (0..3).filter(|to| *to != from) {
            let inbox = Arc::clone(&replicas[to].inbox);
            replicas[from].send_until_received(to as u64 + 1, "first", &inbox);
            inbox.clear();
            let texts = (0..100).map(|n| format!("{from} {to} {n}"));
            let texts: Vec<String> = texts.collect();
            for text in &texts {
                replicas[from].send(to as u64 + 1, text);
            }
            let received = |calls: &[InboxCall]| {
                let texts = calls.iter().filter_map(|call| match call {
                    InboxCall::Message(message) if message != b"first" => {
                        Some(String::from_utf8(message.clone()).unwrap())
                    }
                    _ => None,
                });
                texts.collect::<Vec<_>>()
            };
            wait_until(|| received(&inbox.calls()).len() == texts.len());
            assert_eq!(received(&inbox.calls()), texts);
        }
    }
}

#[test]
fn a_restarted_replica_is_reachable_also_at_a_new_address() {
    let (authority, mut replicas) = three();
    let inbox = Arc::clone(&replicas[1].inbox);
    replicas[0].send_until_received(2, "before", &inbox);

    replicas[1].crash();
    replicas[0].inbox.wait_for(&InboxCall::Unreachable(2));
    let others = Arc::clone(&replicas[2].inbox);
    replicas[0].send_until_received(3, "another replica", &others);

    let (address, directory) = (replicas[1].address, replicas[1].directory.clone());
    replicas[1] = Replica::start(&Claim::of(2, &authority), address, directory);
    let inbox = Arc::clone(&replicas[1].inbox);
    replicas[0].send_until_received(2, "after", &inbox);

    replicas[1].crash();
    let moved = Replica::start(
        &Claim::of(2, &authority),
        free(),
        Directory::new(peers([(1, replicas[0].address)])),
    );
    let addresses = [
        (1, replicas[0].address),
        (2, moved.address),
        (3, replicas[2].address),
    ];
    replicas[0].directory.replace(peers(addresses));
    replicas[0].send_until_received(2, "new address", &moved.inbox);
    assert!(replicas[0].metric("shardway_peer_connects", "opened") >= 4);
}

#[test]
fn a_replica_with_a_stale_address_is_reachable_at_its_last_remote_address() {
    let (_, replicas) = three();
    let port = replicas[1].address.port();
    // No process listens on this address.
    let stale = SocketAddr::from(([127, 0, 0, 9], port));
    let addresses = [(2, stale), (3, replicas[2].address)];
    replicas[0].directory.replace(peers(addresses));
    let inbox = Arc::clone(&replicas[1].inbox);
    let both = [(1, replicas[0].address), (2, replicas[1].address)];
    replicas[1].directory.replace(BTreeMap::new());
    replicas[1].directory.replace(peers(both));
    replicas[0].send_until_received(2, "text", &inbox);
}

#[test]
fn messages_do_not_wait_for_a_large_snapshot() {
    let (_, replicas) = three();
    let inbox = Arc::clone(&replicas[1].inbox);
    replicas[0].send_until_received(2, "connected", &inbox);
    inbox.clear();

    let large = snapshot(20 * 1024 * 1024);
    // Otherwise the whole snapshot can arrive before this thread sends a heartbeat.
    replicas[0].while_paused(|| {
        replicas[0].outbox.send_snapshot(2, large.clone());
        replicas[0].send(2, "heartbeat 0");
    });
    let sent = InboxCall::SnapshotSent(2, true);
    let mut heartbeats = 0;
    while !replicas[0].inbox.has(&sent) {
        heartbeats += 1;
        let heartbeat = format!("heartbeat {heartbeats}");
        replicas[0].send(2, &heartbeat);
        inbox.wait_for(&InboxCall::Message(heartbeat.into_bytes()));
    }

    let calls = inbox.calls();
    let snapshot = InboxCall::Message(large);
    let position = calls.iter().position(|call| *call == snapshot);
    assert!(position.unwrap() > 0, "a heartbeat arrives first");
    for (replica, label) in replicas.iter().zip(["sent", "received"]) {
        let count = || replica.metric("shardway_peer_snapshots", label);
        wait_until(|| count() > 0);
        assert_eq!(count(), 1, "{label}");
    }
}

#[test]
fn a_lost_snapshot_is_reported() {
    let (_, mut replicas) = three();
    replicas[0].outbox.send_snapshot(9, snapshot(10));
    replicas[0]
        .inbox
        .wait_for(&InboxCall::SnapshotSent(9, false));

    replicas[1].crash();
    replicas[0].outbox.send_snapshot(2, snapshot(10));
    replicas[0]
        .inbox
        .wait_for(&InboxCall::SnapshotSent(2, false));

    // A replica that is removed from the directory. The first attempts to connect can time out.
    replicas[0].send_until_received(3, "connected", &replicas[2].inbox);
    replicas[0].outbox.send_snapshot(3, snapshot(10));
    replicas[0]
        .inbox
        .wait_for(&InboxCall::SnapshotSent(3, true));
    replicas[0].directory.replace(BTreeMap::new());
    wait_until(|| {
        replicas[0].outbox.send_snapshot(3, snapshot(10));
        replicas[0].inbox.has(&InboxCall::SnapshotSent(3, false))
    });
}

/// Starts replica 1 and `other`, which addresses it by the Raft ID `to`.
fn pair(other: &Claim, to: u64, authority: &Arc<Authority>) -> (Replica, Replica) {
    // The directory contains replica 2, but not its real address.
    let directory = Directory::new(peers([(2, SocketAddr::from(([127, 0, 0, 1], 1)))]));
    let one = Replica::start(&Claim::of(1, authority), free(), directory);
    let mut all = peers([(1, one.address)]);
    let peer = all.remove(&1).unwrap();
    let other = Replica::start(other, free(), Directory::new(BTreeMap::from([(to, peer)])));
    (one, other)
}

/// Waits until replica 1 accepts a message of `other`. A slow handshake times out, so `Unreachable` does not end the wait.
fn expect_accepted(other: &Claim, authority: &Arc<Authority>) {
    let (one, other) = pair(other, 1, authority);
    other.send_until_received(1, "text", &one.inbox);
}

/// Whether replica 1 accepts a message of `other` before `other` reports it as unreachable.
fn is_accepted(other: &Claim, to: u64, authority: &Arc<Authority>) -> bool {
    let (one, other) = pair(other, to, authority);
    let delivered = InboxCall::Message(b"text".to_vec());
    wait_until(|| {
        other.send(to, "text");
        one.inbox.has(&delivered) || other.inbox.has(&InboxCall::Unreachable(to))
    });
    one.inbox.has(&delivered)
}

#[test]
fn a_message_needs_a_matching_certificate_raft_id_and_cluster() {
    let authority = Arc::new(Authority::generate().unwrap());
    let valid = Claim::of(2, &authority);
    expect_accepted(&valid, &authority);

    let with = |change: &dyn Fn(&mut Claim)| {
        let mut claim = valid.clone();
        change(&mut claim);
        claim
    };
    let wrong = with(&|claim| claim.identity = Identity::Operator(2));
    assert!(
        !is_accepted(&wrong, 1, &authority),
        "certificate of another replica"
    );
    let wrong = with(&|claim| {
        claim.identity = Identity::Operator(2);
        claim.ordinal = 2;
    });
    assert!(
        !is_accepted(&wrong, 1, &authority),
        "raft id of another replica"
    );
    let shard = with(&|claim| claim.identity = Identity::Shard(ShardId(1)));
    assert!(
        !is_accepted(&shard, 1, &authority),
        "certificate of a shard"
    );
    let other_ca = with(&|claim| claim.authority = Arc::new(Authority::generate().unwrap()));
    assert!(!is_accepted(&other_ca, 1, &authority), "another CA");
    let other_cluster = with(&|claim| claim.cluster = "d");
    assert!(
        !is_accepted(&other_cluster, 1, &authority),
        "another cluster"
    );
    assert!(
        !is_accepted(&valid, 3, &authority),
        "message for another raft id"
    );
    let new = with(&|claim| {
        claim.id = 7;
        claim.ordinal = 6;
        claim.identity = Identity::Operator(6);
    });
    // A replica that has just joined.
    expect_accepted(&new, &authority);
}

#[test]
fn a_replica_does_not_send_messages_to_the_wrong_peer() {
    let authority = Arc::new(Authority::generate().unwrap());
    let replicas = start(&[1, 2].map(|id| Claim::of(id, &authority)));
    // The server at this address has the certificate of replica 2.
    let addresses = [(3, replicas[1].address)];
    replicas[0].directory.replace(peers(addresses));
    wait_until(|| {
        replicas[0].send(3, "text");
        replicas[0].inbox.has(&InboxCall::Unreachable(3))
    });
    assert!(!replicas[1].inbox.has(&InboxCall::Message(b"text".to_vec())));
}

#[test]
fn a_new_ca_is_used_for_new_connections() {
    let authority = Arc::new(Authority::generate().unwrap());
    let replicas = start(&[1, 2].map(|id| Claim::of(id, &authority)));
    let inbox = Arc::clone(&replicas[1].inbox);
    replicas[0].send_until_received(2, "before", &inbox);

    authority.replace(&Authority::generate().unwrap());
    let third = Replica::start(
        &Claim::of(3, &authority),
        free(),
        Directory::new(BTreeMap::new()),
    );
    let addresses = [(2, replicas[1].address), (3, third.address)];
    replicas[0].directory.replace(peers(addresses));
    replicas[0].send_until_received(3, "with the new CA", &third.inbox);
    replicas[0].send_until_received(2, "on the open connection", &inbox);
}

#[tokio::test]
async fn without_tls_only_loopback_addresses_are_used() {
    let start = |id: u64, listener: TcpListener, peers: BTreeMap<u64, Peer>| {
        let inbox = Arc::<Recorder>::default();
        let config = Config::new(id, id - 1, "c");
        let (transport, outbox) = Transport::new(config, Directory::new(peers));
        let started = transport.start(listener, None, inbox.clone());
        (started, outbox, inbox)
    };
    let everywhere = TcpListener::bind("0.0.0.0:0").await.unwrap();
    let (started, ..) = start(1, everywhere, BTreeMap::new());
    assert!(matches!(started, Err(StartError::NotLoopback(_))));

    let loopback = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let first = loopback.local_addr().unwrap();
    let (started, _outbox, inbox) = start(1, loopback, BTreeMap::new());
    started.unwrap();
    let loopback = TcpListener::bind("127.0.0.1:0").await.unwrap();
    // 192.0.2.0/24 is reserved for documentation (RFC 5737). No message may be sent there.
    let directory = peers([(1, first), (3, SocketAddr::from(([192, 0, 2, 1], 7001)))]);
    let (started, outbox, sender) = start(2, loopback, directory);
    started.unwrap();
    tokio::task::spawn_blocking(move || {
        wait_until(|| {
            outbox.send(1, b"text".to_vec());
            inbox.has(&InboxCall::Message(b"text".to_vec()))
        });
        sender.wait_for(&InboxCall::Unreachable(3));
    })
    .await
    .unwrap();
}
