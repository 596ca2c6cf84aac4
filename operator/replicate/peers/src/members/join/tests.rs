#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures::future::BoxFuture;

use super::super::{FileStore, MemberState};
use super::*;

fn bootstrap() -> Bootstrap<'static> {
    Bootstrap {
        replicas: 3,
        address: &|ordinal| format!("pod-{ordinal}:7001"),
    }
}

#[tokio::test]
async fn replicas_that_start_together_create_one_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let store = Arc::new(FileStore::new(folder.path().join("members.json")));
    let path = |ordinal: u64| folder.path().join(format!("record-{ordinal}"));
    let memberships = futures::future::join_all((0..3).map(|ordinal| {
        let (store, path) = (Arc::clone(&store), path(ordinal));
        async move { join(&path, &*store, ordinal, &bootstrap()).await.unwrap() }
    }))
    .await;
    for (ordinal, membership) in memberships.iter().enumerate() {
        assert_eq!(membership.id, ordinal as u64 + 1);
        assert_eq!(membership.initial_voters, [1, 2, 3]);
        assert_eq!(membership.cluster_id, memberships[0].cluster_id);
    }
    assert_eq!(memberships[0].cluster_id.len(), 32);

    std::fs::remove_file(path(1)).unwrap();
    let new_disk = join(&path(1), &*store, 1, &bootstrap()).await.unwrap();
    assert_eq!((new_disk.id, new_disk.initial_voters), (4, vec![]));
    assert_eq!(new_disk.table.members[&1].state, MemberState::Joining);
}

/// Fails after `succeeding` calls. A failed write changes the table nevertheless.
struct FailingStore {
    store: FileStore,
    calls: AtomicUsize,
    succeeding: usize,
}

impl FailingStore {
    fn fail<T>(&self, result: Result<T, StoreError>) -> Result<T, StoreError> {
        let call = self.calls.fetch_add(1, Ordering::Relaxed);
        if call < self.succeeding {
            return result;
        }
        Err(StoreError::File {
            action: "read",
            path: "members.json".into(),
            source: std::io::Error::other("disk failure"),
        })
    }
}

impl MemberStore for FailingStore {
    fn get(&self) -> BoxFuture<'_, Result<Option<VersionedTable>, StoreError>> {
        Box::pin(async { self.fail(self.store.get().await) })
    }

    fn put<'a>(
        &'a self,
        table: &'a MemberTable,
        version: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), StoreError>> {
        Box::pin(async move { self.fail(self.store.put(table, version).await) })
    }
}

#[tokio::test]
async fn an_interrupted_claim_is_completed_with_the_same_id() {
    for succeeding in 0..2 {
        let folder = tempfile::tempdir().unwrap();
        let store = FileStore::new(folder.path().join("members.json"));
        let failing = FailingStore {
            store: store.clone(),
            calls: AtomicUsize::new(0),
            succeeding,
        };
        let path = folder.path().join("record");
        join(&path, &failing, 0, &bootstrap()).await.unwrap_err();
        let joined = join(&path, &store, 0, &bootstrap()).await.unwrap();
        assert_eq!((joined.id, joined.table.next_id), (1, 4), "{succeeding}");
    }
}

#[tokio::test]
async fn a_replica_with_a_local_record_does_not_need_the_store() {
    let folder = tempfile::tempdir().unwrap();
    let store = FileStore::new(folder.path().join("members.json"));
    let path = folder.path().join("record");
    let joined = join(&path, &store, 0, &bootstrap()).await.unwrap();
    let failing = FailingStore {
        store,
        calls: AtomicUsize::new(0),
        succeeding: 0,
    };
    let again = join(&path, &failing, 0, &bootstrap()).await.unwrap();
    assert_eq!(again, joined);
    assert_eq!(failing.calls.load(Ordering::Relaxed), 0);
}
