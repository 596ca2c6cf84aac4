//! Shards that are ahead of the state, and shards below its format level.

use api_snapshot::config::{ClientField, ClientSetting, HeaderCase};
use api_snapshot::decode;

use super::*;

/// Revision 2 is active, and 4 is pending.
fn replica() -> Replica {
    let mut replica = Replica::new();
    let active = replica.commit(vec![placed(&web(), &[0, 1])], &web(), vec![rule(0, "a")]);
    replica.activate(&web(), active);
    replica.commit(Vec::new(), &web(), vec![rule(0, "b")]);
    replica.deliver();
    replica
}

/// Beyond the state; passed by it; with the number of a pending revision; of another epoch.
const LOST: [(u64, u64); 4] = [(7, 900), (7, 3), (7, 4), (3, 2)];

#[test]
fn a_shard_from_a_lost_history_gets_only_the_newest_revision_after_its_admission() {
    for (epoch, revision) in LOST {
        let mut replica = replica();
        let (mut shard, _) =
            replica.send_hello(SHARD, hello(epoch, &web(), revision, SetHash::default()));
        replica.now += MS * 1000;
        replica
            .streams
            .send_heartbeat(Some(Duration::ZERO), replica.now);
        replica.deliver();
        assert_eq!(
            (shard.texts().len(), replica.streams.lost_shards().len()),
            (0, 1)
        );
        replica.streams.admit(&[SHARD]);
        assert_eq!(replica.deliver(), [Event::Connected(SHARD)]);
        let texts = shard.texts();
        let welcomes = Vec::from_iter(texts.iter().filter(|text| text.starts_with("welcome")));
        assert_eq!(
            welcomes,
            ["welcome 0", "welcome 7"][usize::from(epoch != 7)..]
        );
        let of_web = Vec::from_iter(texts.iter().filter(|text| text.contains(" web")));
        assert!(
            matches!(of_web[..], [only] if only.starts_with("full web") && only.ends_with('4')),
            "{texts:?}"
        );
    }
}

#[test]
fn neither_a_follower_nor_an_unconfirmed_leader_takes_a_shard_back() {
    for (leads, (epoch, revision)) in LOST
        .map(|lost| (false, lost))
        .into_iter()
        .chain([(true, LOST[0])])
    {
        let mut replica = replica();
        replica.streams.lead(leads);
        let (mut shard, _) =
            replica.send_hello(SHARD, hello(epoch, &web(), revision, SetHash::default()));
        replica.now += connect::APPLIED_WITHIN;
        replica
            .streams
            .send_heartbeat(Some(connect::APPLIED_WITHIN), replica.now);
        replica.deliver();
        replica.streams.admit(&[SHARD]);
        assert_eq!((replica.deliver(), shard.texts()), (vec![], vec![]));
        assert_eq!(replica.streams.is_open(SHARD, 1), leads);
    }
}

#[test]
fn a_shard_serves_a_gateway_only_while_it_reads_its_level() {
    let mut replica = replica();
    replica.apply(Command::SetLevel(Level(2)));
    replica.deliver();
    let of_level = |level_max| delivery::Hello {
        level_max,
        ..delivery::Hello::default()
    };
    let (mut old, mut new) = (
        replica.connect(SHARD, of_level(0)).0,
        replica.connect(ShardId(1), of_level(2)).0,
    );
    assert_eq!(old.texts(), new.texts());
    let of_web = |shard: &mut Shard| {
        Vec::from_iter(
            shard
                .texts()
                .into_iter()
                .filter(|text| text.contains(" web")),
        )
    };

    let plain = listener("a", 80);
    let Ok(GatewayEntry::Listener(mut spec)) = decode("entry", plain.value.as_ref().unwrap())
    else {
        unreachable!("it is a listener")
    };
    let (policy, field) = (
        api::Kind::ClientPolicy.object("a", "p"),
        ClientField::HeaderCase(HeaderCase::Preserve),
    );
    spec.client_settings.push(ClientSetting { policy, field });
    let value = Some(encode(&GatewayEntry::Listener(spec)));
    let raised = replica.commit(
        Vec::new(),
        &web(),
        vec![Op {
            value,
            ..plain.clone()
        }],
    );
    replica.deliver();
    assert_eq!(
        (of_web(&mut old), of_web(&mut new)),
        (vec!["drop web".into()], vec!["delta web 4->6".into()])
    );
    replica.activate(&web(), raised);
    replica.deliver();
    assert_eq!(of_web(&mut old), ["drop web"]);
    let (mut old, _) = replica.connect(SHARD, of_level(0));
    assert_eq!(of_web(&mut old), ["drop web"]);

    let lowered = replica.commit(Vec::new(), &web(), vec![plain]);
    replica.activate(&web(), lowered);
    replica.deliver();
    assert_eq!(of_web(&mut old).last().unwrap(), "activate web 8");
}

#[test]
fn the_gateways_of_a_shard_are_known_before_the_history_begins() {
    let snapshot: Arc<RwLock<RoutingSnapshot>> = Arc::default();
    let mut streams = Streams::new(Arc::clone(&snapshot), Arc::default());
    let hello = hello(7, &web(), 3, SetHash::default());
    streams.connected(SHARD, 1, hello, mpsc::channel(1).0, Duration::ZERO);
    streams.disconnected(SHARD);
    assert_eq!(*streams.early_hellos()[&SHARD], [web()]);
    let begin = Command::Begin(api_snapshot::Epoch(8));
    snapshot.write().apply(Revision(1), begin);
    assert!(streams.early_hellos().is_empty());
}
