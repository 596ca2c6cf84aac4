//! The simulated group: its members, their network, and the choice of the next event.

mod checks;
mod faults;

use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};

use super::Counts;
use super::member::{Member, Process};
use super::membership_plan::{MembershipPlan, Task};
use super::model::Model;
use super::network::{Network, Packet};
use crate::node::queues::Request;

const INITIAL_VOTERS: [u64; 3] = [1, 2, 3];

pub(super) struct SimulatedGroup {
    seed: u64,
    random: StdRng,
    members: Vec<Member>,
    network: Network,
    model: Model,
    plan: MembershipPlan,
    /// Removed members whose processes still run.
    removed: Vec<u64>,
    /// A member whose clock is slow.
    slow_clock: Option<u64>,
    next_number: u64,
    snapshot_after: u64,
    /// Probabilities in steps of 1/1000.
    faults_per_mille: u32,
    partitions_per_mille: u32,
    changes_per_mille: u32,
    /// Proportion of ticks among the steps. More ticks mean a slower network.
    ticks_percent: u32,
    /// Probability of a crash directly after a write.
    crash_after_write: f64,
    counts: Counts,
}

impl SimulatedGroup {
    pub(super) fn new(seed: u64, many_faults: bool) -> Result<Self, String> {
        let mut random = StdRng::seed_from_u64(seed);
        let snapshot_after = random.random_range(8..40);
        let members =
            INITIAL_VOTERS.map(|id| Member::new(id, INITIAL_VOTERS.to_vec(), snapshot_after));
        let mut network = Network::default();
        network.loss = [0.0, 0.02, 0.1][random.random_range(0..3)];
        network.duplication = [0.0, 0.02, 0.1][random.random_range(0..3)];
        network.reordering = [0.0, 0.1, 0.5][random.random_range(0..3)];
        let mut group = Self {
            seed,
            members: members.into(),
            network,
            model: Model::default(),
            plan: MembershipPlan::new(&INITIAL_VOTERS),
            removed: Vec::new(),
            slow_clock: None,
            next_number: 1,
            snapshot_after,
            faults_per_mille: [0, 3, 10][random.random_range(0..3)],
            partitions_per_mille: [0, 3, 10][random.random_range(0..3)],
            changes_per_mille: [0, 10, 40][random.random_range(0..3)],
            ticks_percent: [15, 28, 50][random.random_range(0..3)],
            crash_after_write: [0.0, 0.002, 0.02][random.random_range(0..3)],
            random,
            counts: Counts::default(),
        };
        if many_faults {
            (group.faults_per_mille, group.partitions_per_mille) = (20, 10);
            (group.changes_per_mille, group.crash_after_write) = (40, 0.02);
        }
        for position in 0..group.members.len() {
            group.start(position)?;
        }
        Ok(group)
    }

    pub(super) fn counts(&self) -> Counts {
        Counts {
            acknowledged: self.model.acknowledged(),
            leaders: self.model.leaders(),
            ..self.counts
        }
    }

    /// Performs one random event.
    pub(super) fn step(&mut self) -> Result<(), String> {
        let position = self.random.random_range(0..self.members.len());
        let rare = self.random.random_range(0..1000);
        if rare < self.faults_per_mille {
            return self.inject_fault(position);
        }
        if rare < self.faults_per_mille + self.partitions_per_mille {
            self.change_partition();
            return Ok(());
        }
        if self.random.random_range(0..1000) < self.changes_per_mille {
            return self.change_members(true);
        }
        if self.random.random_range(0..100) < self.ticks_percent {
            let is_slow = self.slow_clock == Some(self.members[position].id);
            if is_slow && self.random.random_bool(0.9) {
                return Ok(());
            }
            return self.tick(position);
        }
        match self.random.random_range(0..100) {
            0..8 => self.propose(position),
            8..10 => self.barrier(),
            _ => self.deliver(),
        }
    }

    /// Returns the position of the first member that reports itself as leader.
    fn leader(&self) -> Option<usize> {
        let leads = |member: &Member| member.process.as_ref().is_some_and(Process::leads);
        self.members.iter().position(leads)
    }

    /// Advances the clock of a member, or restarts the member if it is down.
    fn tick(&mut self, position: usize) -> Result<(), String> {
        let Some(process) = &mut self.members[position].process else {
            return self.start(position);
        };
        process.driver.tick();
        let stops = process.stopping && process.driver.is_ready_to_stop();
        self.work(position)?;
        if stops {
            self.counts.graceful_stops += 1;
            return self.crash(position);
        }
        Ok(())
    }

    /// Proposes mostly to the leader, sometimes to the member at `position`.
    fn propose(&mut self, position: usize) -> Result<(), String> {
        let leader = self.leader();
        let position = leader
            .filter(|_| self.random.random_bool(0.8))
            .unwrap_or(position);
        let number = self.next_number;
        let Some(process) = &mut self.members[position].process else {
            return Ok(());
        };
        self.next_number += 1;
        process.propose(number);
        self.work(position)
    }

    /// Calls a barrier on a raft leader. There can be several, in different terms.
    fn barrier(&mut self) -> Result<(), String> {
        let is_leader = |process: &Process| process.driver.status().role == "leader";
        let is_leader = |member: &Member| member.process.as_ref().is_some_and(is_leader);
        let leaders = (0..self.members.len()).filter(|at| is_leader(&self.members[*at]));
        let leaders: Vec<usize> = leaders.collect();
        if leaders.is_empty() {
            return Ok(());
        }
        let position = leaders[self.random.random_range(0..leaders.len())];
        let acknowledged = self.model.acknowledged_through();
        let Some(process) = &mut self.members[position].process else {
            return Ok(());
        };
        process.barrier(acknowledged);
        self.work(position)
    }

    fn deliver(&mut self) -> Result<(), String> {
        let Some((packet, arrives)) = self.network.next(&mut self.random) else {
            return Ok(());
        };
        let receiver = self.members.iter().position(|m| m.id == packet.to);
        let receiver = receiver.filter(|at| arrives && self.members[*at].process.is_some());
        // A transport may report the result, or not.
        if (packet.is_snapshot || receiver.is_none()) && self.random.random_bool(0.5) {
            self.report_delivery(&packet, receiver.is_some())?;
        }
        let Some(position) = receiver else {
            return Ok(());
        };
        let Some(process) = &mut self.members[position].process else {
            return Ok(());
        };
        if process.deliver(&packet.bytes) {
            self.work(position)
        } else {
            self.disk_failed(position)
        }
    }

    fn report_delivery(&mut self, packet: &Packet, arrived: bool) -> Result<(), String> {
        let sender = self.members.iter().position(|m| m.id == packet.from);
        if let Some(sender) = sender
            && let Some(process) = &mut self.members[sender].process
        {
            let to = packet.to;
            process.driver.request(if packet.is_snapshot {
                Request::ReportSnapshot { to, arrived }
            } else {
                Request::ReportUnreachable(to)
            });
            self.work(sender)?;
        }
        Ok(())
    }

    /// Lets a member do all its work, and checks the results.
    fn work(&mut self, position: usize) -> Result<(), String> {
        let member = &mut self.members[position];
        let Some(process) = &mut member.process else {
            return Ok(());
        };
        let steps = member.disk.steps();
        let succeeded = process.driver.process_ready().is_ok();
        let has_written = member.disk.steps() > steps;
        process.driver.reply_to_membership_changes();
        // The network also delivers messages that were sent before a crash.
        for packet in process.sent.lock().drain(..) {
            self.counts.snapshots_sent += u64::from(packet.is_snapshot);
            self.network.send(packet);
        }
        self.check_state(position)?;
        self.check_replies(position)?;
        if !succeeded {
            return self.disk_failed(position);
        }
        self.check_leadership(position)?;
        if has_written && self.random.random_bool(self.crash_after_write) {
            self.crash(position)?;
            // The member sometimes restarts before messages to it are lost.
            if self.random.random_bool(0.5) {
                return self.start(position);
            }
        }
        Ok(())
    }

    fn start(&mut self, position: usize) -> Result<(), String> {
        let member = &mut self.members[position];
        member.start(self.seed)?;
        if member.process.is_none() {
            return self.crash(position);
        }
        self.work(position)
    }

    /// Continues with the planned membership changes. If there are none and `extend` is true, sometimes plans new ones.
    fn change_members(&mut self, extend: bool) -> Result<(), String> {
        if self.plan.is_done() {
            if extend && self.random.random_bool(0.3) {
                self.plan.extend(&mut self.random);
            }
            return Ok(());
        }
        if let Some(Task::LoseVolume(id)) = self.plan.current() {
            self.members.retain(|member| member.id != id);
            self.plan.complete_current();
            return Ok(());
        }
        let removed = std::mem::take(&mut self.removed);
        self.members.retain(|member| !removed.contains(&member.id));
        let Some(leader) = self.leader() else {
            return Ok(());
        };
        let Some(process) = &mut self.members[leader].process else {
            return Ok(());
        };
        if process.is_changing_members() {
            return Ok(());
        }
        if let Some(change) = self.plan.next_change(&process.driver.members()) {
            process.change_membership(change);
            self.work(leader)?;
        }
        self.start_new_member()
    }

    /// Starts the process of a member that will be added, on an empty disk.
    fn start_new_member(&mut self) -> Result<(), String> {
        let Some(Task::Add(id)) = self.plan.current() else {
            return Ok(());
        };
        if self.members.iter().any(|member| member.id == id) {
            return Ok(());
        }
        self.members
            .push(Member::new(id, Vec::new(), self.snapshot_after));
        self.start(self.members.len() - 1)
    }
}
