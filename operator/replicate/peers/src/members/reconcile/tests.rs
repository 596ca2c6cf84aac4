#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use parking_lot::Mutex;

use super::super::{Bootstrap, FileStore, MemberState, join};
use super::*;

/// A Raft group that accepts every change.
struct FakeGroup {
    members: Mutex<Vec<MemberStatus>>,
    leads: bool,
}

impl FakeGroup {
    fn new(leads: bool, voters: &[u64]) -> Arc<Self> {
        let members = voters.iter().map(|id| member(*id, true)).collect();
        Arc::new(Self {
            members: Mutex::new(members),
            leads,
        })
    }

    fn voters(&self) -> Vec<u64> {
        let members = self.members.lock();
        let voters = members.iter().filter(|member| member.voter);
        voters.map(|member| member.id).collect()
    }
}

fn member(id: u64, voter: bool) -> MemberStatus {
    MemberStatus {
        id,
        voter,
        matched: Some(1),
        active: Some(true),
    }
}

impl RaftGroup for FakeGroup {
    fn leads(&self) -> bool {
        self.leads
    }

    fn has_leader(&self) -> bool {
        self.leads
    }

    fn commit(&self) -> u64 {
        0
    }

    fn members(&self) -> Vec<MemberStatus> {
        self.members.lock().clone()
    }

    fn change(&self, change: MembershipChange) -> BoxFuture<'_, Result<(), MembershipError>> {
        let mut members = self.members.lock();
        match change {
            MembershipChange::AddLearner(id) => members.push(member(id, false)),
            MembershipChange::Promote(id) => {
                let found = members.iter_mut().find(|member| member.id == id);
                found.unwrap().voter = true;
            }
            MembershipChange::Remove(id) => members.retain(|member| member.id != id),
        }
        Box::pin(std::future::ready(Ok(())))
    }
}

/// The store and the disks of all replicas.
struct Cluster {
    folder: tempfile::TempDir,
    store: FileStore,
}

impl Cluster {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let store = FileStore::new(folder.path().join("members.json"));
        Self { folder, store }
    }

    fn record(&self, ordinal: u64) -> PathBuf {
        self.folder.path().join(format!("record-{ordinal}"))
    }

    async fn join(&self, ordinal: u64) -> Membership {
        let bootstrap = Bootstrap {
            replicas: 3,
            address: &|ordinal| format!("pod-{ordinal}:7001"),
        };
        join(&self.record(ordinal), &self.store, ordinal, &bootstrap)
            .await
            .unwrap()
    }

    fn reconciler(
        &self,
        ordinal: u64,
        membership: Membership,
        group: &Arc<FakeGroup>,
    ) -> Reconciler {
        Reconciler {
            ordinal,
            membership,
            record: self.record(ordinal),
            store: Arc::new(self.store.clone()),
            directory: Directory::new(std::collections::BTreeMap::new()),
            group: Arc::clone(group) as Arc<dyn RaftGroup>,
            replicas: watch::channel(3).1,
            interval: Duration::from_millis(10),
        }
    }

    async fn table(&self) -> MemberTable {
        self.store.get().await.unwrap().unwrap().table
    }
}

#[tokio::test]
async fn the_leader_replaces_the_member_of_a_lost_disk() {
    let cluster = Cluster::new();
    let first = cluster.join(0).await;
    for ordinal in 1..3 {
        cluster.join(ordinal).await;
    }
    let group = FakeGroup::new(true, &[1, 2, 3]);
    let reconciler = cluster.reconciler(0, first, &group);
    let directory = reconciler.directory.clone();
    let task = api_telemetry::task::spawn("reconciler", reconciler.run());

    std::fs::remove_file(cluster.record(2)).unwrap();
    assert_eq!(cluster.join(2).await.id, 4);
    let start = Instant::now();
    while group.voters() != [1, 2, 4]
        || cluster.table().await.members[&2].state != MemberState::Voter
        || directory.peer(3).is_some()
    {
        assert!(!task.is_finished() && start.elapsed() < Duration::from_secs(20));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    assert_eq!(directory.peer(4).unwrap().address, "pod-2:7001");
    let record = LocalRecord::load(&cluster.record(0)).unwrap().unwrap();
    assert!(record.table.unwrap().ordinal_of(4).is_some());
}

#[tokio::test]
async fn a_replica_stops_when_its_id_is_replaced() {
    let cluster = Cluster::new();
    let first = cluster.join(0).await;
    let group = FakeGroup::new(false, &[1, 2, 3]);
    let reconciler = cluster.reconciler(0, first, &group);
    std::fs::remove_file(cluster.record(0)).unwrap();
    cluster.join(0).await;
    reconciler.run().await;
}

#[tokio::test]
async fn a_deleted_table_is_restored_and_skips_ids() {
    let cluster = Cluster::new();
    let first = cluster.join(0).await;
    let table = cluster.table().await;
    let group = FakeGroup::new(true, &[1, 2, 3]);
    let reconciler = cluster.reconciler(0, first, &group);
    std::fs::remove_file(cluster.folder.path().join("members.json")).unwrap();
    let _task = api_telemetry::task::spawn("reconciler", reconciler.run());
    let start = Instant::now();
    while cluster.store.get().await.unwrap().is_none() {
        assert!(start.elapsed() < Duration::from_secs(20));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    let restored = cluster.table().await;
    assert_eq!(restored.next_id, table.next_id + SKIPPED_IDS);
    assert_eq!(restored.members, table.members);
    assert_eq!(restored.cluster_id, table.cluster_id);
}

#[tokio::test]
async fn a_cluster_is_replaced_after_all_disks_are_lost() {
    let cluster = Cluster::new();
    let mut old = Vec::new();
    for ordinal in 0..3 {
        cluster.join(ordinal).await;
        std::fs::remove_file(cluster.record(ordinal)).unwrap();
    }
    let group = FakeGroup::new(false, &[]);
    for ordinal in 0..3 {
        let joined = cluster.join(ordinal).await;
        assert_eq!(joined.initial_voters, [0; 0]);
        old.push(joined);
    }
    let running = old.iter().zip(0..).map(|(joined, ordinal)| {
        let reconciler = cluster.reconciler(ordinal, joined.clone(), &group);
        reconciler.run()
    });
    futures::future::join_all(running).await;
    for ordinal in 0..3 {
        std::fs::remove_file(cluster.record(ordinal)).unwrap();
        let new = cluster.join(ordinal).await;
        assert_ne!(new.cluster_id, old[0].cluster_id);
        assert_eq!(new.initial_voters, [7, 8, 9]);
        assert_eq!(new.id, 7 + ordinal);
    }
}

#[tokio::test]
async fn a_changed_address_is_published() {
    let cluster = Cluster::new();
    let mut first = cluster.join(0).await;
    first.address = "elsewhere:7001".into();
    let group = FakeGroup::new(false, &[1, 2, 3]);
    let reconciler = cluster.reconciler(0, first, &group);
    let directory = reconciler.directory.clone();
    let _task = api_telemetry::task::spawn("reconciler", reconciler.run());
    let start = Instant::now();
    while directory
        .peer(1)
        .is_none_or(|peer| peer.address != "elsewhere:7001")
    {
        assert!(start.elapsed() < Duration::from_secs(20));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    assert_eq!(cluster.table().await.members[&0].address, "elsewhere:7001");
}
