//! One run: a start, a time of edits and faults, and the repair of all faults.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::time::Duration;

use api_snapshot::{Epoch, Level};
use rand::{Rng, SeedableRng};

use crate::api_server::key;
use crate::checks::{Checks, Freshness, at_rest};
use crate::controllers;
use crate::determinism::{advance, now};
use crate::faults::Fault;
use crate::network::Host;
use crate::operator::{Folder, NAMESPACE};
use crate::plant::Plant;
use crate::users::Users;
use crate::world::{POOLS, SHARDS_PER_POOL, TICK, World};

/// Seconds within which the system must come to rest.
const REST_SECONDS_MAX: u32 = 180;
/// Consecutive seeds that share their start. Each second start has several pools. The seeds from 100
/// to 199, from 400 to 499 and so on switch the shared address between its two layouts.
const SEEDS_PER_START: u64 = 50;
/// The seed chooses its story directly, so that any ten seeds in a row have all of them.
const STORIES: u64 = 10;
const UPGRADE: u64 = 5;

type Outcome = Result<(), Box<dyn Error>>;

pub(crate) struct Scenario {
    world: World,
    users: Users,
    checks: Checks,
    freshness: Freshness,
    /// When the faults of each host end.
    repairs: BTreeMap<Host, Duration>,
    /// Two lost folders of three need `shardway recover`.
    may_lose_folder: bool,
}

/// What determines a run until its first edit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Start {
    pub(crate) seed: u64,
    level: Level,
}

impl Start {
    pub(crate) fn of(seed: u64) -> Self {
        Self {
            seed: seed / SEEDS_PER_START,
            level: if seed % STORIES == UPGRADE {
                Level::SPECS
            } else {
                Level::MAX
            },
        }
    }
}

impl Scenario {
    pub(crate) fn start(
        Start { seed, level }: Start,
        folder: &Path,
    ) -> Result<Self, Box<dyn Error>> {
        let has_pools = seed % 2 == 1;
        let mut world = World::new(seed, if has_pools { POOLS.len() } else { 1 }, folder)?;
        world
            .shards
            .iter_mut()
            .take(SHARDS_PER_POOL)
            .for_each(|shard| shard.set_level(level));
        let is_sharded = (seed % 6 / 2 == 1).then_some(level >= Level::SHARDED_FRONTS);
        let mut users = Users::new(world.api.clone(), level, is_sharded);
        if has_pools {
            users.add_pools(seed / 2);
        }
        let mut scenario = Self {
            world,
            users,
            checks: Checks::new(),
            freshness: Freshness::default(),
            repairs: BTreeMap::new(),
            may_lose_folder: false,
        };
        scenario.come_to_rest()?;
        Ok(scenario)
    }

    pub(crate) fn play(&mut self, seed: u64, plant: Option<Plant>) -> Outcome {
        plant.into_iter().for_each(Plant::activate);
        self.world.random = SeedableRng::seed_from_u64(seed);
        crate::determinism::seed(self.world.random.random());
        let story = seed % STORIES;
        self.may_lose_folder = story < UPGRADE;
        match story {
            3 => self.roll_back_revocation()?,
            4 => self.replace_gateway()?,
            UPGRADE => self.upgrade()?,
            6 => self.elect_stale_replica()?,
            7 => self.restore_one_folder()?,
            8 | 9 => self.replace_all_data(story == 8)?,
            _ => self.disturb(10, true)?,
        }
        self.disturb(5, true)?;
        self.users.finish();
        self.come_to_rest()
    }

    /// A Rollback names a revision in which a revoked grant still existed.
    fn roll_back_revocation(&mut self) -> Outcome {
        self.users.edit_direct_route();
        (0..5).try_for_each(|_| self.tick())?;
        let state = self
            .world
            .leader()
            .ok_or("rest: the leader is gone")?
            .state
            .snapshot_copy();
        self.users.revoke_grant("direct");
        self.users.edit_direct_route();
        self.disturb(3, true)?;
        self.users
            .roll_back("direct", (state.epoch(), state.revision().0));
        self.disturb(6, true)
    }

    /// The shards are replaced one by one, and then the format level rises.
    fn upgrade(&mut self) -> Outcome {
        for number in 0..3 {
            self.disturb(2, true)?;
            self.world.shards[number].set_level(Level::MAX);
            self.world.shards[number].start()?;
        }
        self.users.put_pool(Level::MAX, &[]);
        Ok(())
    }

    /// The EndpointSlice of a deleted Gateway stays, while another tenant wants its port.
    fn replace_gateway(&mut self) -> Outcome {
        self.inject(Host::ApiServer, Fault::RefusedSlices, 8)?;
        self.users.toggle_rival();
        self.disturb(3, true)?;
        self.users.toggle_rival();
        self.disturb(5, true)
    }

    fn elect_stale_replica(&mut self) -> Outcome {
        let [leader, followers @ ..] = self.roles()?;
        followers.into_iter().try_for_each(|ordinal| {
            self.inject(Host::Operator(ordinal), Fault::StaleWatches, 12)
        })?;
        self.users.edit_direct_route();
        self.disturb(4, false)?;
        self.inject(Host::Operator(leader), Fault::Crash, 6)
    }

    /// A replica that was down and one with an old copy are a majority without the newest entries.
    fn restore_one_folder(&mut self) -> Outcome {
        let [leader, absent, restored] = self.roles()?;
        let copy = self.world.operators[restored].copy_folder();
        self.inject(Host::Operator(absent), Fault::Crash, 13)?;
        self.users.edit_direct_route();
        // The table of members learns the new position within 10 s.
        self.disturb(12, false)?;
        self.inject(Host::Operator(leader), Fault::Crash, 6)?;
        self.world.operators[restored].replace_folder(copy)?;
        self.world.operators[restored].start()?;
        self.disturb(3, false)
    }

    /// All folders and the table of members are lost, or come from a backup of the volumes.
    fn replace_all_data(&mut self, has_backup: bool) -> Outcome {
        let members = key("configmaps", NAMESPACE, "members");
        let copies = self.world.operators.each_ref().map(|operator| {
            if has_backup {
                operator.copy_folder()
            } else {
                Folder::default()
            }
        });
        let table = self
            .world
            .api
            .lock()
            .get(&members)
            .filter(|_| has_backup)
            .cloned();
        self.disturb(6, false)?;
        tracing::warn!(has_backup, "FAULT: all data is replaced");
        match table {
            Some(table) => self.world.api.lock().put(members, table),
            None => self.world.api.lock().delete(&members),
        }
        for (operator, copy) in self.world.operators.iter_mut().zip(copies) {
            operator.replace_folder(copy)?;
            operator.start()?;
        }
        self.checks.forget_history();
        self.users.edit_direct_route();
        Ok(())
    }

    /// The ordinals of the leader and of the others.
    fn roles(&self) -> Result<[usize; 3], &'static str> {
        let leader = self
            .world
            .leader()
            .ok_or("rest: the leader is gone")?
            .ordinal;
        Ok([0, 1, 2].map(|offset| (leader + offset) % 3))
    }

    fn inject(&mut self, host: Host, fault: Fault, seconds: u64) -> Outcome {
        self.repairs
            .insert(host, now() + Duration::from_secs(seconds));
        Ok(fault.inject(host, &mut self.world)?)
    }

    /// About one edit a second, and a fault every four.
    fn disturb(&mut self, seconds: u32, has_faults: bool) -> Outcome {
        for _ in 0..seconds * 10 {
            let is_edited = self.world.random.random_bool(0.12);
            if is_edited {
                let state = self
                    .world
                    .leader()
                    .map(|leader| leader.state.snapshot_copy())
                    .filter(|state| {
                        state.level() >= Level::HISTORY && state.epoch() != Epoch::NONE
                    });
                self.users
                    .revisions
                    .extend(state.map(|state| (state.epoch(), state.revision().0)));
                self.users.edit(&mut self.world.random);
            }
            // Most faults hit a rollout halfway.
            if has_faults
                && self
                    .world
                    .random
                    .random_bool(if is_edited { 0.15 } else { 0.01 })
            {
                let (steps, seconds) = (
                    self.world.random.random_range(0..16),
                    self.world.random.random_range(0..16),
                );
                self.run_steps(steps)?;
                if let Some((host, fault)) = Fault::choose(&mut self.world)
                    && (!fault.loses_data()
                        || matches!(host, Host::Shard(_))
                        || std::mem::take(&mut self.may_lose_folder))
                {
                    self.inject(host, fault, seconds)?;
                }
            }
            self.tick()?;
        }
        Ok(())
    }

    fn come_to_rest(&mut self) -> Outcome {
        let mut lack = String::new();
        for _ in 0..REST_SECONDS_MAX {
            if self.repairs.is_empty() {
                self.world
                    .hosts()
                    .into_iter()
                    .try_for_each(|host| self.world.repair(host))?;
                match at_rest(&self.world, &self.users) {
                    Ok(()) => return Ok(()),
                    Err(missing) => lack = missing,
                }
            }
            (0..10).try_for_each(|_| self.tick())?;
        }
        Err(format!("rest: {lack}").into())
    }

    fn tick(&mut self) -> Outcome {
        advance(TICK);
        for (host, _) in self.repairs.extract_if(.., |_, at| *at <= now()) {
            tracing::warn!(?host, "REPAIR");
            self.world.repair(host)?;
        }
        controllers::reconcile(&mut self.world)?;
        // A message needs one step, so this is the speed of the network.
        let steps = self.world.random.random_range(4..60);
        self.run_steps(steps)?;
        let position = self.world.random.random_range(0..SHARDS_PER_POOL);
        for pool in self.world.shards.chunks_mut(SHARDS_PER_POOL) {
            pool[position].disk.sync();
        }
        if now().subsec_millis() == 0 {
            self.freshness.check(&self.world, &self.users)?;
        }
        Ok(())
    }

    fn run_steps(&mut self, steps_max: u32) -> Outcome {
        for _ in 0..steps_max {
            if !self.world.step()? {
                break;
            }
            self.checks.after_step(&self.world, &self.users)?;
        }
        Ok(())
    }
}
