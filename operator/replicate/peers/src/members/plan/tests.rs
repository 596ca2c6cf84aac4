//! Random sequences of crashes, lost disks, elections and scaling. They never stop a majority of the voters.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;

use super::*;

/// Number of ordinals in a sequence.
const ORDINALS: u64 = 6;

#[derive(Debug, Clone)]
enum Event {
    /// The replica stops and keeps its disk.
    Crash(u64),
    /// The replica starts with its disk.
    Start(u64),
    /// The replica restarts with an empty disk.
    LoseDisk(u64),
    /// The replica restarts with an empty disk, claims an ID, and stops before it stores the ID.
    StopWhileJoining(u64),
    /// The wanted number of replicas changes. Surplus pods stop.
    Scale(u64),
    /// The leader performs the next action. With `false`, a write of the table is lost.
    Act(bool),
    /// Another voter becomes the leader.
    Elect(u64),
}

#[derive(Debug, Clone, Default)]
struct Disk {
    disk_id: String,
    id: Option<u64>,
}

struct Simulation {
    table: MemberTable,
    voters: BTreeSet<u64>,
    learners: BTreeSet<u64>,
    disks: BTreeMap<u64, Disk>,
    /// Raft IDs of the running replicas, by ordinal.
    running: BTreeMap<u64, u64>,
    leader: u64,
    wanted: u64,
    /// Number of disks so far.
    disk_count: u64,
    /// The disk that owns each Raft ID.
    owners: BTreeMap<u64, String>,
}

impl Simulation {
    fn new(wanted: u64) -> Self {
        let table = MemberTable::bootstrap("c".into(), wanted, |ordinal| ordinal.to_string());
        let mut simulation = Self {
            voters: table.initial_voters.iter().copied().collect(),
            learners: BTreeSet::new(),
            disks: BTreeMap::new(),
            running: BTreeMap::new(),
            leader: 1,
            wanted,
            disk_count: 0,
            owners: BTreeMap::new(),
            table,
        };
        for ordinal in 0..wanted {
            simulation.start(ordinal);
        }
        simulation
    }

    /// Does the same as `join` and `Reconciler`.
    fn start(&mut self, ordinal: u64) {
        self.disk_count += 1;
        let new_disk = format!("disk {}", self.disk_count);
        let disk = self.disks.entry(ordinal).or_insert(Disk {
            disk_id: new_disk,
            id: None,
        });
        let disk_id = disk.disk_id.clone();
        let id = match disk.id {
            Some(id) => id,
            None => {
                let claim = self.table.claim(ordinal, &disk_id, "");
                if let Some(next) = claim.updated {
                    self.table = next;
                }
                claim.id
            }
        };
        self.disks.get_mut(&ordinal).unwrap().id = Some(id);
        let owner = self.owners.entry(id).or_insert_with(|| disk_id.clone());
        assert_eq!(*owner, disk_id, "a second disk has the raft id {id}");
        if self.table.id_status("c", ordinal, id) == super::super::IdStatus::Replaced {
            self.disks.remove(&ordinal);
            self.running.remove(&ordinal);
            return self.start(ordinal);
        }
        self.running.insert(ordinal, id);
    }

    fn is_running(&self, id: u64) -> bool {
        self.running.values().any(|running| *running == id)
    }

    fn majority_without(&self, ordinal: u64) -> bool {
        let stopped = self.running.get(&ordinal);
        let is_running = |id: &&u64| self.is_running(**id) && stopped != Some(*id);
        self.voters.iter().filter(is_running).count() > self.voters.len() / 2
    }

    fn members(&self) -> Vec<MemberStatus> {
        let status = |id: &u64, voter| MemberStatus {
            id: *id,
            voter,
            matched: Some(1),
            active: Some(self.is_running(*id)),
        };
        let voters = self.voters.iter().map(|id| status(id, true));
        voters
            .chain(self.learners.iter().map(|id| status(id, false)))
            .collect()
    }

    fn leader(&mut self) -> u64 {
        if !(self.voters.contains(&self.leader) && self.is_running(self.leader)) {
            let running = self.voters.iter().find(|id| self.is_running(**id));
            self.leader = *running.unwrap();
        }
        self.leader
    }

    fn act(&mut self, write_arrives: bool) -> bool {
        let own = self.leader();
        let Some(action) = plan(&self.table, own, &self.members(), self.wanted) else {
            return false;
        };
        match action {
            Action::WriteTable(updated) if write_arrives => self.table = updated,
            Action::WriteTable(_) => {}
            Action::ChangeRaft(MembershipChange::AddLearner(id)) => {
                assert!(!self.voters.contains(&id));
                assert!(self.learners.insert(id), "{id} was added twice");
            }
            Action::ChangeRaft(MembershipChange::Promote(id)) => {
                assert!(self.learners.remove(&id), "{id} is not a learner");
                self.voters.insert(id);
            }
            Action::ChangeRaft(MembershipChange::Remove(id)) => {
                assert!(self.voters.remove(&id) | self.learners.remove(&id));
            }
        }
        let running = self.voters.iter().filter(|id| self.is_running(**id));
        assert!(
            running.count() > self.voters.len() / 2,
            "no majority of the voters {:?} is running: {:?}",
            self.voters,
            self.running
        );
        true
    }

    fn apply(&mut self, event: Event) {
        match event {
            Event::Crash(ordinal) if self.majority_without(ordinal) => {
                self.running.remove(&ordinal);
            }
            Event::LoseDisk(ordinal) if ordinal < self.wanted && self.majority_without(ordinal) => {
                self.running.remove(&ordinal);
                self.disks.remove(&ordinal);
                self.start(ordinal);
            }
            Event::StopWhileJoining(ordinal)
                if ordinal < self.wanted && self.majority_without(ordinal) =>
            {
                self.running.remove(&ordinal);
                self.disks.remove(&ordinal);
                self.start(ordinal);
                self.running.remove(&ordinal);
                self.disks.get_mut(&ordinal).unwrap().id = None;
            }
            Event::Start(ordinal) if ordinal < self.wanted => self.start(ordinal),
            Event::Scale(wanted) => {
                self.wanted = wanted;
                for ordinal in (wanted..ORDINALS).rev() {
                    if self.majority_without(ordinal) {
                        self.running.remove(&ordinal);
                    }
                }
            }
            Event::Act(write_arrives) => {
                self.act(write_arrives);
            }
            Event::Elect(n) => {
                let running = self.voters.iter().filter(|id| self.is_running(**id));
                let running: Vec<u64> = running.copied().collect();
                self.leader = running[n as usize % running.len()];
            }
            _ => {}
        }
    }

    /// Starts all wanted replicas and lets the leader act until its plan is empty.
    fn settle(&mut self) {
        for _ in 0..100 {
            for ordinal in 0..self.wanted {
                self.start(ordinal);
            }
            if !self.act(true) {
                return;
            }
        }
        panic!("the plan does not end");
    }
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        2 => (0..ORDINALS).prop_map(Event::Crash),
        3 => (0..ORDINALS).prop_map(Event::Start),
        2 => (0..ORDINALS).prop_map(Event::LoseDisk),
        1 => (0..ORDINALS).prop_map(Event::StopWhileJoining),
        1 => (1..=ORDINALS).prop_map(Event::Scale),
        6 => prop::bool::weighted(0.8).prop_map(Event::Act),
        1 => (0..ORDINALS).prop_map(Event::Elect),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, ..ProptestConfig::default() })]
    #[test]
    fn each_wanted_ordinal_becomes_one_voter_and_a_majority_always_remains(
        wanted in 1..=5u64,
        events in prop::collection::vec(event(), 0..60),
    ) {
        let mut simulation = Simulation::new(wanted);
        for event in events {
            simulation.apply(event);
        }
        simulation.settle();
        let ordinals: Vec<Option<u64>> = simulation.voters.iter().map(|id| simulation.table.ordinal_of(*id)).collect();
        let expected: Vec<u64> = (0..simulation.wanted).collect();
        let mut found: Vec<u64> = ordinals.iter().copied().flatten().collect();
        found.sort_unstable();
        prop_assert_eq!(&found, &expected, "voters {:?}", simulation.voters);
        prop_assert_eq!(ordinals.len(), expected.len(), "voters {:?}", simulation.voters);
        prop_assert_eq!(simulation.learners.len(), 0);
    }
}

fn status(id: u64, voter: bool, active: bool) -> MemberStatus {
    MemberStatus {
        id,
        voter,
        matched: Some(1),
        active: Some(active),
    }
}

fn bootstrap(disks: &[&str]) -> MemberTable {
    let table = MemberTable::bootstrap("c".into(), disks.len() as u64, |ordinal| {
        ordinal.to_string()
    });
    let claims = disks.iter().enumerate();
    claims.fold(table, |table, (ordinal, disk)| {
        table.claim(ordinal as u64, disk, "").updated.unwrap()
    })
}

#[test]
fn the_member_of_a_lost_disk_is_removed_before_the_new_one_joins() {
    let table = bootstrap(&["a", "b", "c"]);
    let table = table.claim(2, "d", "").updated.unwrap();
    let mut members = vec![
        status(1, true, true),
        status(2, true, true),
        status(3, true, false),
    ];
    let next = |table: &MemberTable, members: &[MemberStatus]| plan(table, 1, members, 3);
    let change = |change| Some(Action::ChangeRaft(change));
    assert_eq!(next(&table, &members), change(MembershipChange::Remove(3)));
    members.pop();
    assert_eq!(
        next(&table, &members),
        change(MembershipChange::AddLearner(4))
    );
    members.push(status(4, false, false));
    assert_eq!(next(&table, &members), None, "not reachable yet");
    members[2].active = Some(true);
    assert_eq!(next(&table, &members), change(MembershipChange::Promote(4)));
    members[2].voter = true;
    let Some(Action::WriteTable(table)) = next(&table, &members) else {
        panic!("the table must be updated")
    };
    assert_eq!(table.members[&2].state, MemberState::Voter);
    assert_eq!(next(&table, &members), None);
}

#[test]
fn scaling_down_starts_with_the_highest_ordinal_and_keeps_a_majority() {
    let table = bootstrap(&["a", "b", "c", "d", "e"]);
    let mut members: Vec<MemberStatus> = (1..=5).map(|id| status(id, true, true)).collect();
    let next = |own, members: &[MemberStatus]| plan(&table, own, members, 3);
    let remove = |id| Some(Action::ChangeRaft(MembershipChange::Remove(id)));
    assert_eq!(next(1, &members), remove(5));
    assert_eq!(next(5, &members), remove(4), "the leader is last");
    // Two of five are unreachable. After the removal of a reachable one, two of four would remain.
    members[0].active = Some(false);
    members[1].active = Some(false);
    assert_eq!(next(3, &members), None);
    members[4].active = Some(false);
    members[1].active = Some(true);
    assert_eq!(next(3, &members), remove(5), "an unreachable member");
}

#[test]
fn a_surplus_replica_does_not_join() {
    let table = bootstrap(&["a", "b", "c"]);
    let table = table.claim(3, "d", "").updated.unwrap();
    let members: Vec<MemberStatus> = (1..=3).map(|id| status(id, true, true)).collect();
    assert_eq!(plan(&table, 1, &members, 3), None);
    let add = Some(Action::ChangeRaft(MembershipChange::AddLearner(4)));
    assert_eq!(plan(&table, 1, &members, 4), add);
    assert_eq!(
        plan(&table, 9, &members, 4),
        None,
        "the leader was replaced"
    );
}
