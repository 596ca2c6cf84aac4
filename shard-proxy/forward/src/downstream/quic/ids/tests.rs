#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
use super::*;

const FRONT: FrontKeys = (GatewaySecret([9; 32]), 443);

/// A port of a new process.
fn port(shard: u32, secret: u8, port: u16) -> PortIdentity {
    let identity = Identity::new(ShardId(shard), 4).unwrap();
    identity.set_secret([secret; 32]);
    PortIdentity::new(&identity, ([127, 0, 0, 1], port).into())
}

fn generator(port: &PortIdentity, worker: usize) -> Generator {
    Generator {
        ids: port.ids(worker).unwrap(),
        counter: 0,
    }
}

fn of_front(port: &PortIdentity, front: FrontKeys) -> Generator {
    let generator = generator(port, 2);
    generator.ids.set_front(Some(front));
    generator
}

fn token(generator: &Generator, id: &ConnectionId) -> [u8; 32] {
    let mut token = [0; 32];
    generator.ids.sign(id, &mut token);
    token
}

#[test]
fn both_forms_of_a_header_lead_to_the_worker_of_their_id() {
    let port = port(7, 1, 443);
    let id = generator(&port, 2).generate_cid();
    let route = |worker, datagram: &[u8]| port.ids(worker).unwrap().route(datagram);
    for start in [&[0x40][..], &[0xe0, 0, 0, 0, 1, 16]] {
        let datagram = [start, &id, b"rest"].concat();
        assert_eq!(route(0, &datagram), Route::Worker(2));
        assert_eq!(route(2, &datagram), Route::Here);
        for length in 0..start.len() + ID_BYTES {
            assert_eq!(route(0, &datagram[..length]), Route::Unknown);
        }
    }
}

#[test]
fn only_the_owner_of_an_id_and_its_successor_would_send_a_reset() {
    let first = port(7, 1, 443);
    let mut owner = generator(&first, 2);
    let id = owner.generate_cid();
    assert!(owner.validate(&id).is_ok());
    assert!(generator(&first, 1).validate(&id).is_err());
    for other in [port(8, 1, 443), port(7, 2, 443), port(7, 1, 444)] {
        assert!(generator(&other, 2).validate(&id).is_err());
    }
    let restarted = generator(&port(7, 1, 443), 0);
    assert!(restarted.validate(&id).is_ok());
    assert_eq!(token(&restarted, &id), token(&owner, &id));
    assert_ne!(
        token(&generator(&port(7, 1, 444), 2), &id),
        token(&owner, &id)
    );
}

#[test]
fn the_other_ports_of_a_sharded_front_read_an_id_but_send_no_reset() {
    let first = port(7, 1, 443);
    let mut owner = of_front(&first, FRONT);
    let id = owner.generate_cid();
    let beside = PortIdentity::new(&first.identity, ([127, 0, 0, 2], 443).into());
    for other in [beside, port(8, 2, 443)].map(|port| of_front(&port, FRONT)) {
        assert_eq!(other.ids.route_id(&id), Route::Elsewhere(owner.ids.owner));
        assert!(other.validate(&id).is_err());
    }
    assert!(of_front(&first, (FRONT.0, 444)).validate(&id).is_err());
    let datagram = [&[0x40], &*id, &[0; 20]].concat();
    let reset = stateless_reset(FRONT, &datagram).unwrap();
    assert!(reset.len() < datagram.len() && reset.ends_with(&token(&owner, &id)[..16]));
    assert_eq!(stateless_reset(FRONT, &datagram[..21]), None);
}

#[test]
fn ids_stay_readable_when_a_front_begins_or_ends_to_be_sharded() {
    let port = port(7, 1, 443);
    let (mut owner, other) = (generator(&port, 2), generator(&port, 0));
    let mut ids = Vec::new();
    for front in [None, Some(FRONT), None] {
        owner.ids.set_front(front);
        other.ids.set_front(front);
        let id = owner.generate_cid();
        ids.push((id, token(&owner, &id)));
        for (id, first_token) in &ids {
            assert_eq!(other.ids.route_id(id), Route::Worker(2));
            assert_eq!(token(&owner, id), *first_token);
        }
    }
}

#[test]
fn no_bit_is_the_same_in_all_ids_of_a_worker() {
    let mut generator = generator(&port(7, 1, 443), 2);
    let ids =
        (0..200).map(|_| u128::from_be_bytes((*generator.generate_cid()).try_into().unwrap()));
    let (any, all) = ids.fold((0, u128::MAX), |(any, all), id| (any | id, all & id));
    assert_eq!((any, all), (u128::MAX, 0));
}
