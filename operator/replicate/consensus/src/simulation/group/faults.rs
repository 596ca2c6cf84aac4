//! Faults of processes, disks and the network.

use rand::Rng;

use super::SimulatedGroup;

impl SimulatedGroup {
    /// Crashes a member now or soon, fills its disk, stops it gracefully, provokes an election, or empties all disks.
    pub(super) fn inject_fault(&mut self, position: usize) -> Result<(), String> {
        let member = &mut self.members[position];
        match self.random.random_range(0..10) {
            0..2 => return self.crash(position),
            2..5 => {
                let steps = member.disk.steps() + self.random.random_range(1..30);
                member.disk.crash_at(Some(steps));
            }
            5 => {
                if let Some(process) = &mut member.process {
                    process.stopping = true;
                }
            }
            6 => member.disk.set_full(true),
            7..9 => return self.contested_election(),
            _ => {
                for member in &mut self.members {
                    member.disk.set_full(false);
                }
            }
        }
        Ok(())
    }

    /// Creates or ends a partition. It often separates the leader, whose clock may be slow at the same time, so that it
    /// continues to act as leader.
    pub(super) fn change_partition(&mut self) {
        self.slow_clock = None;
        if self.random.random_bool(0.6) {
            return self.network.end_partition();
        }
        let leader = self.leader().map(|position| self.members[position].id);
        let ids: Vec<u64> = self.members.iter().map(|member| member.id).collect();
        self.network.partition(&ids, leader, &mut self.random);
        self.slow_clock = leader.filter(|_| self.random.random_bool(0.5));
    }

    /// Restarts the leader and lets all election timeouts expire at about the same time. Several members then request
    /// votes in one term, and a voter may crash after its response.
    fn contested_election(&mut self) -> Result<(), String> {
        if let Some(leader) = self.leader() {
            self.crash(leader)?;
        }
        for position in 0..self.members.len() {
            for _ in 0..self.random.random_range(8..24) {
                self.tick(position)?;
            }
        }
        let usual = (self.crash_after_write, self.network.reordering);
        (self.crash_after_write, self.network.reordering) = (0.1, 0.8);
        for _ in 0..40 {
            self.deliver()?;
        }
        (self.crash_after_write, self.network.reordering) = usual;
        Ok(())
    }

    /// Handles a disk error. Only a crash or a full disk can cause one.
    pub(super) fn disk_failed(&mut self, position: usize) -> Result<(), String> {
        let member = &mut self.members[position];
        let is_expected = member.disk.crashed() || member.disk.is_full();
        if !is_expected {
            return Err(format!(
                "member {}: the disk failed without a fault",
                member.id
            ));
        }
        self.crash(position)
    }

    /// Ends a process. The disk may lose data that was not synced. The member restarts with its next tick.
    pub(super) fn crash(&mut self, position: usize) -> Result<(), String> {
        self.counts.crashes += 1;
        let member = &mut self.members[position];
        member.process = None;
        member.disk = if self.random.random_bool(0.3) {
            member.disk.after_kill()
        } else {
            member.disk.after_power_loss(self.random.random())
        };
        Ok(())
    }
}
