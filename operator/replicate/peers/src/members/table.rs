//! The member table. Pure.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::directory::Peer;

/// Earlier clusters that a table remembers.
const REPLACED_MAX: usize = 16;

/// The Raft ID and the address of each replica. All replicas of a cluster share one table.
///
/// The JSON form is `{"clusterId": "…", "nextId": 4, "initialVoters": [1, 2, 3], "members": {"0": {"id": 1, "state":
/// "initial", "address": "host:port", "diskId": "…"}, …}}`. The keys of `members` are ordinals. The aliases are the keys of format 0.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberTable {
    /// A random ID that was generated when the cluster was created.
    pub cluster_id: String,
    /// The Raft ID of the next new member. IDs are never reused.
    pub next_id: u64,
    /// The Raft IDs of the first voters.
    #[serde(alias = "founders")]
    pub initial_voters: Vec<u64>,
    /// The current member of each ordinal.
    pub members: BTreeMap<u64, Member>,
    /// The ID of the lost cluster that this one replaces.
    #[serde(default, skip_serializing_if = "Option::is_none", alias = "supersedes")]
    pub replaces: Option<String>,
    /// The clusters that were replaced before that one, oldest first. A retained volume can still belong to one of them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced_earlier: Vec<String>,
    /// The ordinal that will replace this cluster, unless a leader removes the field first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovering: Option<u64>,
    /// The ordinal that has brought the state of the lost cluster into this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recovered_by: Option<u64>,
}

/// A replica in the member table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    /// Its Raft ID.
    pub id: u64,
    /// How it became or becomes a voter.
    pub state: MemberState,
    /// `host:port` for other replicas.
    pub address: String,
    /// The disk that has claimed the Raft ID. `None` until the replica starts for the first time.
    #[serde(default, skip_serializing_if = "Option::is_none", alias = "started")]
    pub disk_id: Option<String>,
    /// A committed index that its log has reached. A disk with less is an old copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

/// How a member became or becomes a voter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum MemberState {
    /// It is a voter since the cluster was created.
    Initial,
    /// It has claimed its Raft ID but is not a voter yet.
    Joining,
    /// It joined later and is a voter.
    #[serde(alias = "member")]
    Voter,
}

/// Whether a replica may still use its Raft ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IdStatus {
    /// The ID is valid.
    Current,
    /// The ID is not valid any more: another disk has the ordinal, the replica was removed, or a new cluster replaced the lost
    /// one. The replica must not use the Raft log on its disk.
    Replaced,
    /// The table belongs to another cluster, so the status is unknown.
    OtherCluster,
}

/// The result of [`MemberTable::claim`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Claim {
    pub(crate) id: u64,
    /// The table to store before the ID is used. `None` if the table already contains the claim.
    pub(crate) updated: Option<MemberTable>,
}

impl MemberTable {
    /// Creates the table of a new cluster. The ordinals from 0 get the Raft IDs from 1.
    pub fn bootstrap(cluster_id: String, replicas: u64, address: impl Fn(u64) -> String) -> Self {
        let replicas = replicas.max(1);
        let member = |ordinal: u64| Member {
            id: ordinal + 1,
            state: MemberState::Initial,
            address: address(ordinal),
            disk_id: None,
            index: None,
        };
        Self {
            cluster_id,
            next_id: replicas + 1,
            initial_voters: (1..=replicas).collect(),
            members: (0..replicas).map(|at| (at, member(at))).collect(),
            replaces: None,
            replaced_earlier: Vec::new(),
            recovering: None,
            recovered_by: None,
        }
    }

    /// Creates the table of a cluster that replaces this lost one. It has the same replicas with new Raft IDs.
    pub(crate) fn replacement(&self, cluster_id: String) -> Self {
        let members = self.members.iter().zip(self.next_id..);
        let members: BTreeMap<u64, Member> = members
            .map(|((ordinal, member), id)| {
                let member = Member {
                    id,
                    state: MemberState::Initial,
                    address: member.address.clone(),
                    disk_id: None,
                    index: None,
                };
                (*ordinal, member)
            })
            .collect();
        let earlier = Vec::from_iter(self.replaced_earlier.iter().chain(&self.replaces).cloned());
        Self {
            cluster_id,
            next_id: self.next_id + members.len() as u64,
            initial_voters: members.values().map(|member| member.id).collect(),
            members,
            replaces: Some(self.cluster_id.clone()),
            replaced_earlier: earlier[earlier.len().saturating_sub(REPLACED_MAX)..].to_vec(),
            recovering: None,
            recovered_by: None,
        }
    }

    /// Creates the table of a cluster that has only the replica `ordinal`, which keeps its state. The others join it.
    pub(crate) fn recovery(&self, cluster_id: String, ordinal: u64) -> Self {
        let mut lost = self.clone();
        lost.members.retain(|other, _| *other == ordinal);
        Self {
            recovered_by: Some(ordinal),
            ..lost.replacement(cluster_id)
        }
    }

    /// Whether too few of these voters can ever return: their disks were replaced, or their ordinals are not among the `replicas`.
    pub(crate) fn has_lost_majority(&self, voters: &[u64], replicas: u64) -> bool {
        let remains = |id: &&u64| {
            self.ordinal_of(**id)
                .is_some_and(|ordinal| ordinal < replicas)
        };
        2 * voters.iter().filter(remains).count() <= voters.len()
    }

    /// Whether the log of a current member ends before entries that it has acknowledged. It may have lost votes too.
    pub fn is_old_copy(&self, cluster_id: &str, id: u64, last_index: u64) -> bool {
        let mut members = self.members.values();
        self.cluster_id == cluster_id
            && members.any(|of| of.id == id && of.index > Some(last_index))
            && !api::mutation::Mutation::TrustOldCopy.is_active()
    }

    /// Claims a Raft ID for the replica with this ordinal and disk. Idempotent.
    pub(crate) fn claim(&self, ordinal: u64, disk_id: &str, address: &str) -> Claim {
        let mut next = self.clone();
        let id = match next.members.get_mut(&ordinal) {
            Some(member) if member.disk_id.as_deref().is_none_or(|by| by == disk_id) => {
                member.disk_id = Some(disk_id.to_owned());
                address.clone_into(&mut member.address);
                member.id
            }
            // The ordinal is new, or the disk that claimed its ID is lost.
            _ => {
                let id = next.next_id;
                next.next_id += 1;
                let member = Member {
                    id,
                    state: MemberState::Joining,
                    address: address.to_owned(),
                    disk_id: Some(disk_id.to_owned()),
                    index: None,
                };
                next.members.insert(ordinal, member);
                id
            }
        };
        Claim {
            id,
            updated: (next != *self).then_some(next),
        }
    }

    /// Checks the Raft ID of a replica.
    pub fn id_status(&self, cluster_id: &str, ordinal: u64, id: u64) -> IdStatus {
        let mut replaced = self.replaces.iter().chain(&self.replaced_earlier);
        if replaced.any(|lost| lost == cluster_id) {
            return IdStatus::Replaced;
        }
        if self.cluster_id != cluster_id {
            return IdStatus::OtherCluster;
        }
        let current = self.members.get(&ordinal);
        if current.is_some_and(|member| member.id == id) {
            IdStatus::Current
        } else {
            IdStatus::Replaced
        }
    }

    /// Returns the voters for an empty Raft log: all initial voters if `id` is one of them. Otherwise returns none, because
    /// the replica must wait until the leader adds it.
    pub fn initial_voters_for(&self, id: u64) -> Vec<u64> {
        if self.initial_voters.contains(&id) {
            self.initial_voters.clone()
        } else {
            Vec::new()
        }
    }

    /// Whether every replica has lost its disk and waits to join. No leader can be elected then; only a new cluster helps.
    ///
    /// This is never true while a majority of the voters has its disks. A new voter is still in the state `Joining` until the
    /// leader updates the table, but the leader changes nothing else before that (see [`plan`](super::plan())). So there is at
    /// most one such voter, and the voters that elected the leader remain.
    pub fn is_lost(&self) -> bool {
        let mut members = self.members.values();
        members.all(|member| member.state == MemberState::Joining)
    }

    /// The table without the ordinals from `replicas` on, whose pods are gone. It keeps them if no other one remains.
    pub(crate) fn within(&self, replicas: u64) -> Self {
        let mut wanted = self.clone();
        if self.members.range(..replicas).next().is_some() {
            wanted.members.split_off(&replicas);
        }
        wanted
    }

    /// Returns the replicas by Raft ID.
    pub fn directory(&self) -> BTreeMap<u64, Peer> {
        let peer = |(ordinal, member): (&u64, &Member)| {
            let peer = Peer {
                ordinal: *ordinal,
                address: member.address.clone(),
            };
            (member.id, peer)
        };
        self.members.iter().map(peer).collect()
    }

    /// Returns the ordinal of a current member.
    pub fn ordinal_of(&self, id: u64) -> Option<u64> {
        let mut members = self.members.iter();
        members.find_map(|(ordinal, member)| (member.id == id).then_some(*ordinal))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a failed unwrap is a failed test
    use super::*;

    fn bootstrap() -> MemberTable {
        MemberTable::bootstrap("c".into(), 3, |ordinal| format!("pod-{ordinal}:7001"))
    }

    fn claim(table: &MemberTable, ordinal: u64, disk_id: &str) -> (u64, MemberTable) {
        let claim = table.claim(ordinal, disk_id, &format!("pod-{ordinal}:7001"));
        (claim.id, claim.updated.unwrap_or_else(|| table.clone()))
    }

    #[test]
    fn a_second_disk_of_an_ordinal_gets_a_new_id() {
        let (id, table) = claim(&bootstrap(), 1, "a");
        assert_eq!(id, 2);
        assert_eq!(table.claim(1, "a", "pod-1:7001").updated, None);
        assert_eq!(table.initial_voters_for(id), [1, 2, 3]);

        let (id, table) = claim(&table, 1, "b");
        assert_eq!((id, table.next_id), (4, 5));
        assert_eq!(table.members[&1].state, MemberState::Joining);
        assert_eq!(table.initial_voters_for(id), [0; 0]);
        assert_eq!(table.id_status("c", 1, 2), IdStatus::Replaced);
        assert_eq!(table.id_status("c", 1, 4), IdStatus::Current);
        assert_eq!(table.id_status("d", 1, 4), IdStatus::OtherCluster);

        let (id, table) = claim(&table, 5, "c");
        assert_eq!((id, table.ordinal_of(5)), (5, Some(5)));
    }

    #[test]
    fn a_cluster_is_lost_when_all_its_members_are_joining() {
        let mut table = bootstrap();
        for ordinal in 0..3 {
            table = claim(&table, ordinal, "a").1;
        }
        for ordinal in 0..3 {
            assert!(!table.is_lost());
            table = claim(&table, ordinal, "b").1;
        }
        assert!(table.is_lost());
    }

    #[test]
    fn a_replacement_has_new_ids_and_invalidates_those_of_the_lost_cluster() {
        let mut table = bootstrap();
        for ordinal in 0..3 {
            table = claim(&table, ordinal, "a").1;
            table = claim(&table, ordinal, "b").1;
        }
        let replacement = table.replacement("d".into());
        assert_eq!(replacement.initial_voters, [7, 8, 9]);
        assert_eq!((replacement.next_id, replacement.is_lost()), (10, false));
        assert_eq!(replacement.id_status("c", 0, 4), IdStatus::Replaced);
        assert_eq!(replacement.id_status("d", 0, 7), IdStatus::Current);
        let (id, replacement) = claim(&replacement, 1, "c");
        assert_eq!(id, 8);
        assert_eq!(replacement.initial_voters_for(id), [7, 8, 9]);
        assert_eq!(replacement.members[&1].address, "pod-1:7001");
    }

    #[test]
    fn the_json_form_is_as_documented() {
        let (_, table) = claim(&bootstrap(), 0, "disk");
        let text = serde_json::to_string(&table).unwrap();
        let start = r#"{"clusterId":"c","nextId":4,"initialVoters":[1,2,3],"members":{"0":{"id":1,"state":"initial","address":"pod-0:7001","diskId":"disk"},"1":{"id":2"#;
        assert!(text.starts_with(start), "{text}");
        assert_eq!(serde_json::from_str::<MemberTable>(&text).unwrap(), table);
    }
}
