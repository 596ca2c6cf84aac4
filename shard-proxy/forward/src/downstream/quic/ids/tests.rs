#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use super::*;

fn port(shard: u32, secret: u8, port: u16) -> Arc<PortIds> {
    let identity = Identity::new(ShardId(shard), 4).unwrap();
    identity.set_secret([secret; 32]);
    PortIds::new(&identity, ([127, 0, 0, 1], port).into()).unwrap()
}

fn generator(ids: &Arc<PortIds>, worker: usize) -> Generator {
    Generator {
        ids: Arc::clone(ids),
        worker,
        counter: 0,
    }
}

fn token(ids: &PortIds, id: &ConnectionId) -> [u8; 32] {
    let mut token = [0; 32];
    ids.sign(id, &mut token);
    token
}

#[test]
fn both_forms_of_a_header_lead_to_the_worker_of_their_id() {
    let ids = port(7, 1, 443);
    let id = generator(&ids, 2).generate_cid();
    for start in [&[0x40][..], &[0xe0, 0, 0, 0, 1, 16]] {
        let datagram = [start, &id, b"rest"].concat();
        assert_eq!(ids.route(0, &datagram), Route::Worker(2));
        assert_eq!(ids.route(2, &datagram), Route::Here);
        for length in 0..start.len() + ID_BYTES {
            assert_eq!(ids.route(0, &datagram[..length]), Route::Unknown);
        }
    }
}

#[test]
fn only_the_owner_of_an_id_and_its_successor_would_send_a_reset() {
    let ids = port(7, 1, 443);
    let id = generator(&ids, 2).generate_cid();
    let would_reset = |ids: &Arc<PortIds>, worker| generator(ids, worker).validate(&id).is_ok();
    assert!(would_reset(&ids, 2));
    assert!(!would_reset(&ids, 1));
    for other in [port(8, 1, 443), port(7, 2, 443), port(7, 1, 444)] {
        assert!(!would_reset(&other, 2));
    }
    let restarted = port(7, 1, 443);
    assert!(would_reset(&restarted, 0));
    assert_eq!(token(&restarted, &id), token(&ids, &id));
    assert_ne!(token(&port(7, 1, 444), &id), token(&ids, &id));
}

#[test]
fn no_bit_is_the_same_in_all_ids_of_a_worker() {
    let mut generator = generator(&port(7, 1, 443), 2);
    let ids =
        (0..200).map(|_| u128::from_be_bytes((*generator.generate_cid()).try_into().unwrap()));
    let (any, all) = ids.fold((0, u128::MAX), |(any, all), id| (any | id, all & id));
    assert_eq!((any, all), (u128::MAX, 0));
}
