//! Random histories, delivered with or without delay, compared with a model of a shard that follows the protocol's
//! description.

use api_snapshot::EntrySet;
use api_wire::gateway_key;
use proptest::prelude::*;

use super::*;

/// A model of a shard.
#[derive(Default)]
struct Model {
    facts: EntrySet,
    facts_revision: u64,
    gateways: BTreeMap<GatewayKey, Gateway>,
    /// Resync requests that were not sent yet.
    resyncs: Vec<Option<GatewayKey>>,
    epoch: u64,
}

#[derive(Default, Clone)]
struct Gateway {
    active: (u64, EntrySet),
    /// Prepared revisions with their entries, and whether they remove the Gateway.
    prepared: Vec<(u64, EntrySet, bool)>,
}

impl Gateway {
    fn top(&self) -> (u64, EntrySet) {
        let last = self.prepared.last();
        last.map_or_else(|| self.active.clone(), |(at, set, _)| (*at, set.clone()))
    }
}

impl Model {
    fn take(&mut self, message: Message) -> Result<(), TestCaseError> {
        match message {
            Message::Heartbeat(_) => {}

            Message::Welcome(m) => self.epoch = m.epoch,
            Message::Facts(m) => {
                if m.base.is_none() {
                    self.facts = EntrySet::default();
                } else {
                    prop_assert_eq!(m.base, Some(self.facts_revision), "a gap in the facts");
                }
                for op in api_wire::ops_from_wire(m.ops) {
                    self.facts.apply(&op);
                }
                self.facts_revision = m.revision;
                prop_assert_eq!(&m.hash[..], &self.facts.hash().to_bytes()[..]);
            }
            Message::Prepare(m) => {
                let gateway = gateway_key(m.gateway).unwrap();
                let held = self.gateways.entry(gateway.clone()).or_default();
                let is_full = m.base.is_none();
                if is_full {
                    held.prepared.clear();
                }
                let (at, mut entries) = held.top();
                if !is_full && m.revision <= at {
                    return Ok(());
                }
                prop_assert!(
                    is_full || m.base == Some(at),
                    "a gap in {}: the base of {} is {:?}, the shard has {at}",
                    gateway,
                    m.revision,
                    m.base
                );
                if is_full || m.removed {
                    entries = EntrySet::default();
                }
                for op in api_wire::ops_from_wire(m.ops) {
                    entries.apply(&op);
                }
                prop_assert_eq!(&m.hash[..], &entries.hash().to_bytes()[..]);
                for op in entries.to_ops() {
                    for fact in crate::interest::references(&gateway, &op) {
                        prop_assert!(
                            self.facts.value(&fact).is_some(),
                            "the shard does not have a fact that an entry refers to"
                        );
                    }
                }
                held.prepared.push((m.revision, entries, m.removed));
            }
            Message::Activate(m) => {
                let gateway = gateway_key(m.gateway).unwrap();
                let held = self.gateways.entry(gateway.clone()).or_default();
                let at = held.prepared.iter().position(|(at, ..)| *at == m.revision);
                let Some(at) = at else {
                    if held.active.0 < m.revision {
                        self.resyncs.push(Some(gateway));
                    }
                    return Ok(());
                };
                let (at, entries, removed) = held.prepared.drain(..=at).next_back().unwrap();
                held.active = (at, entries);
                if removed && held.prepared.is_empty() {
                    self.gateways.remove(&gateway);
                }
            }
            Message::Drop(m) => {
                self.gateways.remove(&gateway_key(m.gateway).unwrap());
            }
            Message::Synced(_) => {}
        }
        Ok(())
    }

    fn hello(&mut self) -> delivery::Hello {
        for held in self.gateways.values_mut() {
            held.prepared.clear();
        }
        self.gateways.retain(|_, held| held.active.0 > 0);
        let gateways = self.gateways.iter();
        delivery::Hello {
            epoch: self.epoch,
            facts_revision: self.facts_revision,
            facts_hash: self.facts.hash().to_bytes().to_vec(),
            gateways: gateways
                .map(|(key, held)| delivery::ServedGateway {
                    gateway: Some(key.into()),
                    revision: held.active.0,
                    hash: held.active.1.hash().to_bytes().to_vec(),
                })
                .collect(),
            ..delivery::Hello::default()
        }
    }
}

fn gateway(n: u8) -> GatewayKey {
    GatewayKey::new("team-a", &format!("g{n}"))
}

/// Both shards process all received messages and send their resync requests.
fn read(
    replica: &mut Replica,
    shards: &mut [(Model, Option<Shard>); 2],
) -> Result<(), TestCaseError> {
    for _ in 0..8 {
        for (n, (model, stream)) in (0..).zip(shards.iter_mut()) {
            let received = stream.as_mut().map(Shard::received);
            for message in received.into_iter().flatten() {
                model.take(message)?;
            }
            for gateway in std::mem::take(&mut model.resyncs) {
                replica.now += MS * 60_000;
                let held = gateway.as_ref().and_then(|key| model.gateways.get_mut(key));
                let active = held.map_or(0, |held| {
                    held.prepared.clear();
                    held.active.0
                });
                replica.resync_at(ShardId(n), gateway.as_ref(), active);
            }
        }
    }
    Ok(())
}

proptest! {
    /// For random events: no gap, no wrong hash, and no entry before its facts. At the end, each shard has the committed state of
    /// the Gateways that are placed on it, and only the facts that these refer to.
    #[test]
    fn shards_have_the_state_of_their_gateways(
        steps in proptest::collection::vec((0..12_u8, 0..3_u8, 0..4_u16, 0..4_u8, any::<bool>()), 1..90),
    ) {
        let mut replica = Replica::new();
        let mut shards = [(); 2].map(|()| (Model::default(), None));
        let backends = (0..4).map(|n| backend(&format!("b{n}"))).collect();
        replica.commit(backends, &gateway(0), Vec::new());
        for (action, n, index, value, deliver) in steps {
            replica.now += MS;
            let key = gateway(n);
            let chain = replica.snapshot.read().gateway(&key).cloned();
            match action {
                0..=3 => {
                    replica.commit(Vec::new(), &key, vec![rule(index, &format!("b{value}"))]);
                }
                4 => {
                    let facts = vec![binding(&key, 8000 + index)];
                    let name = format!("l{index}");
                    replica.commit(facts, &key, vec![listener(&name, 8000 + index)]);
                }
                5 => {
                    let placed = [&[][..], &[0], &[1], &[0, 1]][usize::from(value)];
                    let other = match placed {
                        [0] => &[1][..],
                        [1] => &[0],
                        _ => &[],
                    };
                    let (joining, leaving) = [(&[][..], &[][..]), (other, &[]), (&[], other)]
                        [usize::from(index % 3)];
                    let placed = super::moving(&key, placed, joining, leaving);
                    replica.commit(vec![placed], &key, Vec::new());
                }
                6 if chain.as_ref().is_some_and(|chain| !chain.removed_at_tip()) => {
                    replica.remove(&key);
                }
                7..=9 => {
                    let pending = chain.map(|chain| chain.pending().to_vec()).unwrap_or_default();
                    if let Some(at) = pending.get(usize::from(value) % pending.len().max(1)) {
                        replica.activate(&key, at.revision);
                    }
                }
                10 => {
                    let (model, stream) = &mut shards[usize::from(value % 2)];
                    let hello = model.hello();
                    *stream = Some(replica.connect(ShardId(u32::from(value % 2)), hello).0);
                }
                _ => {
                    let shard = ShardId(u32::from(value % 2));
                    let gateway = (index > 0).then_some(&key);
                    replica.now += MS * 60_000;
                    let held = gateway.and_then(|key| shards[shard.0 as usize].0.gateways.get(key));
                    let active = held.map_or(0, |held| held.active.0);
                    replica.resync_at(shard, gateway, active);
                }
            }
            if deliver {
                replica.deliver();
                read(&mut replica, &mut shards)?;
            }
            // Entries that are delivered this late count as missed.
            for (n, (_, stream)) in (0..).zip(&mut shards) {
                stream.take_if(|_| !replica.streams.is_open(ShardId(n), 1));
            }
        }
        for n in 0..2_u32 {
            let (model, stream) = &mut shards[n as usize];
            if stream.is_none() {
                *stream = Some(replica.connect(ShardId(n), model.hello()).0);
            }
        }
        replica.deliver();
        read(&mut replica, &mut shards)?;
        let snapshot = replica.snapshot.read();
        for (n, (model, _)) in (0..).zip(&shards) {
            let shard = ShardId(n);
            let needed: BTreeSet<&FactBytes> = replica.streams.interest.facts_of(shard).collect();
            let held: BTreeSet<Vec<u8>> = model.facts.iter().map(|(key, _)| key.to_vec()).collect();
            prop_assert_eq!(held.iter().collect::<BTreeSet<_>>(), needed);
            for (key, value) in model.facts.iter() {
                prop_assert_eq!(snapshot.facts().value(key), Some(value));
            }
            for gateway in model.gateways.keys() {
                prop_assert!(replica.streams.interest.shards_of(gateway).contains(&shard));
            }
            for (gateway, chain) in snapshot.gateways() {
                if replica.streams.interest.shards_of(gateway).contains(&shard) {
                    let held = model.gateways.get(gateway).cloned().unwrap_or_default();
                    prop_assert_eq!(held.active.0, chain.active().0);
                    prop_assert_eq!(&held.active.1, chain.entries());
                    prop_assert_eq!(held.top(), (chain.tip().0, chain.tip_entries()));
                }
            }
        }
    }
}
