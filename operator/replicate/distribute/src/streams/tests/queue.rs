//! The queue of a stream.

use super::*;

#[test]
fn a_shard_that_gets_thousands_of_gateways_at_once_keeps_its_stream() {
    let mut replica = Replica::new();
    let gateways = Vec::from_iter((0..2000).map(|n| GatewayKey::new("team-a", &format!("g{n}"))));
    for gateway in &gateways {
        let facts = vec![placed(gateway, &[1])];
        let revision = replica.commit(facts, gateway, vec![listener("a", 80)]);
        replica.activate(gateway, revision);
    }
    replica.deliver();
    let (mut shard, _) = replica.connect(SHARD, delivery::Hello::default());
    let moves = gateways.iter().map(|gateway| placed(gateway, &[0]));
    replica.commit(moves.collect(), &gateways[0], Vec::new());
    assert!(!replica.deliver().contains(&Event::Disconnected(SHARD)));
    let texts = shard.texts();
    let full = texts.iter().filter(|text| text.starts_with("full g"));
    assert_eq!(full.count(), gateways.len());
}

#[test]
fn only_a_shard_with_a_full_queue_counts_as_too_slow() {
    let mut replica = Replica::new();
    replica.commit(vec![placed(&web(), &[0])], &web(), vec![listener("a", 80)]);
    replica.deliver();
    let lagging = |replica: &Replica| replica.streams.metrics.lagging.load(Ordering::Relaxed);
    let change_until_disconnected = |replica: &mut Replica| {
        let is_disconnected = (1..2000).any(|port| {
            let revision = replica.commit(Vec::new(), &web(), vec![listener("a", port)]);
            replica.activate(&web(), revision);
            replica.deliver().contains(&Event::Disconnected(SHARD))
        });
        assert!(is_disconnected);
    };

    drop(replica.connect(SHARD, delivery::Hello::default()));
    change_until_disconnected(&mut replica);
    assert_eq!(lagging(&replica), 0, "the shard has closed the stream");

    let _never_reads = replica.connect(SHARD, delivery::Hello::default());
    change_until_disconnected(&mut replica);
    assert_eq!(lagging(&replica), 1);
}
