//! Faults of machines, and mistakes of administrators. Each lasts until [`World::repair`].

use std::io;

use rand::Rng;
use rand::seq::{IndexedRandom, IteratorRandom};
use shard_proxy_subscribe::MemoryDisk;

use crate::network::Host;
use crate::operator::Folder;
use crate::world::{OPERATORS, SHARDS_PER_POOL, World};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fault {
    Crash,
    Pause,
    /// From all other hosts.
    Isolation,
    /// From the operators only.
    Partition,
    NoApiServer,
    StaleWatches,
    HungDisk,
    FullDisk,
    LostFolder,
    TruncatedLog,
    RefusedSlices,
}

impl Fault {
    pub(crate) fn loses_data(self) -> bool {
        matches!(self, Self::LostFolder | Self::TruncatedLog)
    }

    /// The leader is the most likely victim.
    pub(crate) fn choose(world: &mut World) -> Option<(Host, Self)> {
        let any = world.random.random_range(0..3);
        let host = match world.random.random_range(0..10) {
            0..4 => Host::Operator(world.leader()?.ordinal),
            4..6 => Host::Operator(any),
            6..9 if world.shards.len() == SHARDS_PER_POOL => Host::Shard(any),
            6..9 => {
                let places = 0..world.shards.len();
                let with_pods = places.filter(|place| world.shards[*place].id().is_some());
                Host::Shard(with_pods.choose(&mut world.random)?)
            }
            _ => return Some((Host::ApiServer, Self::RefusedSlices)),
        };
        let all = [
            Self::Crash,
            Self::Pause,
            Self::Isolation,
            Self::LostFolder,
            Self::Partition,
            Self::NoApiServer,
            Self::StaleWatches,
            Self::HungDisk,
            Self::FullDisk,
            Self::TruncatedLog,
        ];
        let possible = if matches!(host, Host::Shard(_)) {
            &all[..4]
        } else {
            &all
        };
        Some((host, *possible.choose(&mut world.random)?))
    }

    pub(crate) fn inject(self, host: Host, world: &mut World) -> io::Result<()> {
        tracing::warn!(fault = ?self, ?host, "FAULT");
        if let Host::Shard(place) = host {
            world.shards[place].has_had_fault = true;
        }
        let hosts = world.hosts();
        let cut = |others: &[Host]| {
            others
                .iter()
                .for_each(|other| world.network.cut(host, *other));
        };
        match (self, host) {
            (Self::Pause, _) => drop(world.paused.insert(host)),
            (Self::Isolation, _) => cut(&[&hosts[..], &[Host::ApiServer]].concat()),
            (Self::Partition, _) => cut(&OPERATORS),
            (Self::NoApiServer, _) => cut(&[Host::ApiServer]),
            (Self::RefusedSlices, _) | (_, Host::ApiServer) => {
                world.api.lock().refused_plural = Some("endpointslices");
            }
            (_, Host::Shard(number)) => {
                world.shards[number].running = None;
                if self.loses_data() {
                    world.shards[number].disk = MemoryDisk::default();
                }
            }
            (Self::Crash, Host::Operator(ordinal)) => world.operators[ordinal].crash(),
            (Self::StaleWatches, Host::Operator(ordinal)) => {
                world.api.lock().stale.insert(ordinal);
            }
            (Self::HungDisk, Host::Operator(ordinal)) => {
                world.operators[ordinal].is_disk_hung = true;
            }
            (Self::FullDisk, Host::Operator(ordinal)) => {
                world.operators[ordinal].disk.0.lock().is_full = true;
            }
            (Self::LostFolder, Host::Operator(ordinal)) => {
                world.operators[ordinal].replace_folder(Folder::default())?;
            }
            (Self::TruncatedLog, Host::Operator(ordinal)) => {
                let operator = &mut world.operators[ordinal];
                operator.crash();
                for (start, length) in operator
                    .disk
                    .0
                    .lock()
                    .files
                    .values_mut()
                    .filter(|(start, length)| *length > start.len())
                {
                    *length = start.len() * 9 / 10;
                    start.truncate(*length);
                }
            }
        }
        Ok(())
    }
}
