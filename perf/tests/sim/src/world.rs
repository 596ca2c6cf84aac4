//! All processes, and the order in which they run.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom;
use rand::{Rng, SeedableRng};

use crate::api_server::ApiServer;
use crate::network::{Endpoint, Host, Network};
use crate::operator::Operator;
pub(crate) use crate::shard::SHARDS_PER_POOL;
use crate::shard::Shard;

/// One tick of Raft.
pub(crate) const TICK: Duration = Duration::from_millis(100);
pub(crate) const OPERATORS: [Host; 3] = [Host::Operator(0), Host::Operator(1), Host::Operator(2)];
/// The names of the pools, the main one first.
pub(crate) const POOLS: [&str; 3] = ["pool", "inner", "edge"];

/// The pool of the shard at a place of [`World::shards`].
pub(crate) fn pool_at(place: usize) -> &'static str {
    POOLS[place / SHARDS_PER_POOL]
}

pub(crate) struct World {
    pub(crate) random: SmallRng,
    pub(crate) api: Arc<Mutex<ApiServer>>,
    pub(crate) network: Arc<Network>,
    pub(crate) operators: [Operator; 3],
    /// The places for the shards of each pool. Those of an additional pool can be without a pod.
    pub(crate) shards: Vec<Shard>,
    pub(crate) paused: BTreeSet<Host>,
}

impl World {
    pub(crate) fn new(seed: u64, pools: usize, folder: &Path) -> io::Result<Self> {
        std::fs::create_dir_all(folder)?;
        let (api, network) = (Arc::default(), Arc::default());
        Ok(Self {
            random: SmallRng::seed_from_u64(seed),
            operators: [0, 1, 2].map(|ordinal| {
                Operator::new(
                    ordinal,
                    folder.join(format!("{ordinal}.json")),
                    Arc::clone(&network),
                    Arc::clone(&api),
                )
            }),
            shards: (0..pools * SHARDS_PER_POOL)
                .map(|place| Shard::new(place, Arc::clone(&network)))
                .collect(),
            paused: BTreeSet::new(),
            api,
            network,
        })
    }

    pub(crate) fn hosts(&self) -> Vec<Host> {
        let shards = (0..self.shards.len()).map(Host::Shard);
        OPERATORS.into_iter().chain(shards).collect()
    }

    /// Runs each process once, in a random order. Returns whether any had work.
    pub(crate) fn step(&mut self) -> io::Result<bool> {
        self.api.lock().flush(&self.network);
        let packets = std::mem::take(&mut *self.network.packets.lock());
        for packet in packets {
            match self.random.random_range(0..200) {
                // Later ones overtake it.
                0..4 => self.network.packets.lock().push(packet),
                lot => self.network.deliver(packet, lot == 4),
            }
        }
        let (mut hosts, mut has_worked) = (self.hosts(), false);
        hosts.shuffle(&mut self.random);
        for host in hosts.into_iter().filter(|host| !self.paused.contains(host)) {
            has_worked |= match host {
                Host::Operator(ordinal) => self.operators[ordinal].run()?,
                Host::Shard(number) => self.shards[number]
                    .running
                    .as_mut()
                    .is_some_and(|(process, _)| process.run()),
                Host::ApiServer => false,
            };
        }
        Ok(has_worked)
    }

    /// The leader with the highest term.
    pub(crate) fn leader(&self) -> Option<Arc<Endpoint>> {
        let endpoints = self.network.endpoints.lock();
        let leaders = endpoints
            .values()
            .filter_map(|one| Some((one.node.leadership().borrow().own_term()?, one)));
        leaders
            .max_by_key(|(term, _)| *term)
            .map(|(_, leader)| Arc::clone(leader))
    }

    /// Ends all faults of a host, and starts it if it is down.
    pub(crate) fn repair(&mut self, host: Host) -> io::Result<()> {
        self.paused.remove(&host);
        self.network.mend(host);
        match host {
            Host::Operator(ordinal) => {
                self.api.lock().stale.remove(&ordinal);
                let operator = &mut self.operators[ordinal];
                (operator.is_disk_hung, operator.disk.0.lock().is_full) = (false, false);
                operator.start()
            }
            Host::Shard(number) => self.shards[number].start(),
            Host::ApiServer => {
                self.api.lock().refused_plural = None;
                Ok(())
            }
        }
    }
}
