//! The recovery from a lost majority: one replica announces it in the member table, and replaces the cluster unless a leader objects. [pure]
//!
//! Recovery can lose the newest commits. That is safe, because the first leader compares all objects with the state before shards get it.

use super::table::MemberTable;

/// A replica announces the recovery after more than this number of consecutive checks have found the majority lost.
const MAJORITY_LOST_CHECKS: u32 = 4;
/// Checks for which an announcement must stay. A leader that reaches the table removes it at its next check.
const VETO_CHECKS: u32 = 4;

/// What a replica knows at one check.
#[derive(Debug, Clone, Copy)]
pub(super) struct Situation<'a> {
    pub(super) ordinal: u64,
    pub(super) leads: bool,
    pub(super) has_leader: bool,
    /// Whether this replica is a voter, and too few of the others can return.
    pub(super) has_lost_majority: bool,
    pub(super) table: &'a MemberTable,
}

/// A change of the member table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Step {
    /// Set [`MemberTable::recovering`].
    Announce(Option<u64>),
    /// Replace the cluster.
    Recover,
}

/// Counts the checks.
#[derive(Debug, Default)]
pub(super) struct Recovery {
    lost_checks: u32,
    /// The announcement in the table, and the checks that have seen it.
    announced: (Option<u64>, u32),
}

impl Recovery {
    pub(super) fn check(&mut self, now: Situation<'_>) -> Option<Step> {
        let announced = now.table.recovering;
        let checks = if self.announced.0 == announced {
            self.announced.1.saturating_add(1)
        } else {
            0
        };
        self.announced = (announced, checks);
        let is_lost = now.has_lost_majority && !now.has_leader;
        self.lost_checks = if is_lost {
            self.lost_checks.saturating_add(1)
        } else {
            0
        };
        let is_own = announced == Some(now.ordinal);
        if announced.is_some() && (now.leads || is_own && now.has_leader) {
            return Some(Step::Announce(None));
        }
        if is_own {
            return (checks >= VETO_CHECKS).then_some(Step::Recover);
        }
        // The replica of another announcement may have died.
        let is_free = announced.is_none() || checks > 3 * VETO_CHECKS;
        (is_free && self.lost_checks > MAJORITY_LOST_CHECKS)
            .then_some(Step::Announce(Some(now.ordinal)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs 30 checks of replicas, each with its ordinal, whether it leads, and whether it finds the majority lost. Returns the replica that
    /// recovers, and when.
    fn recovers(announced: Option<u64>, replicas: &[(u64, bool, bool)]) -> Option<(u64, u32)> {
        let mut table = MemberTable::bootstrap("c".into(), 5, |_| String::new());
        table.recovering = announced;
        let mut all = Vec::from_iter(replicas.iter().map(|of| (*of, Recovery::default())));
        for check in 0..30 {
            for ((ordinal, leads, has_lost_majority), recovery) in &mut all {
                let (ordinal, leads, has_lost_majority) = (*ordinal, *leads, *has_lost_majority);
                let now = Situation {
                    ordinal,
                    leads,
                    has_leader: leads,
                    has_lost_majority,
                    table: &table,
                };
                match recovery.check(now) {
                    Some(Step::Announce(by)) => table.recovering = by,
                    Some(Step::Recover) => return Some((ordinal, check)),
                    None => {}
                }
            }
        }
        None
    }

    #[test]
    fn one_survivor_recovers_unless_a_leader_objects() {
        assert_eq!(
            recovers(None, &[(3, false, true), (4, false, true)]),
            Some((3, 9))
        );
        assert_eq!(recovers(None, &[(3, false, false)]), None);
        assert_eq!(recovers(None, &[(3, false, true), (0, true, false)]), None);
        assert_eq!(recovers(Some(4), &[(3, false, true)]), Some((3, 18)));
    }

    #[test]
    fn a_person_can_announce_it_without_proof_of_a_loss() {
        assert_eq!(recovers(Some(3), &[(3, false, false)]), Some((3, 4)));
        assert_eq!(
            recovers(Some(3), &[(3, false, false), (0, true, false)]),
            None
        );
    }

    #[test]
    fn a_majority_is_lost_with_its_disks_or_its_ordinals() {
        let mut table = MemberTable::bootstrap("c".into(), 3, |_| String::new());
        assert!(!table.has_lost_majority(&[1, 2, 3], 3));
        assert!(table.has_lost_majority(&[1, 2, 3], 1));
        for (ordinal, is_lost) in [(1, false), (2, true)] {
            for disk in ["old", "new"] {
                table = table.claim(ordinal, disk, "").updated.unwrap_or(table);
            }
            assert_eq!(table.has_lost_majority(&[1, 2, 3], 3), is_lost);
        }
        let twice = table.recovery("d".into(), 0).recovery("e".into(), 0);
        assert_eq!(
            (twice.members.len(), &twice.initial_voters[..]),
            (1, &[7][..])
        );
        assert_eq!(
            twice.id_status("c", 1, 4),
            crate::members::IdStatus::Replaced
        );
    }

    #[test]
    fn a_cluster_is_lost_when_its_last_wanted_replica_loses_its_disk() {
        let mut table = MemberTable::bootstrap("c".into(), 3, |_| String::new());
        for disk in ["old", "new"] {
            table = table.claim(0, disk, "").updated.unwrap_or(table);
        }
        let is_lost = |replicas| table.within(replicas).is_lost();
        assert_eq!([0, 1, 3].map(is_lost), [false, true, false]);
    }
}
