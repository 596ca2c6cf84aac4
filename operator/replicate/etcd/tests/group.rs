//! Three replicas of a list of texts, in either store.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use operator_consensus::{Log, ProposeError, StateMachine};
use parking_lot::Mutex;
use tokio::runtime::Runtime;

/// Entries after which each store takes a snapshot.
pub(crate) const SNAPSHOT_AFTER: u64 = 20;

/// The applied entries, and the number of begun ones. While a test holds the first lock, the log's thread hangs at its next entry.
#[derive(Clone, Default)]
pub(crate) struct List(
    pub(crate) Arc<Mutex<Vec<String>>>,
    pub(crate) Arc<Mutex<usize>>,
);

impl StateMachine for List {
    type Output = ();

    fn apply(&mut self, _: u64, data: &[u8]) {
        *self.1.lock() += 1;
        self.0
            .lock()
            .push(String::from_utf8_lossy(data).into_owned());
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.lock().join("\n").into_bytes()
    }

    fn restore(&mut self, bytes: &[u8]) -> Result<(), String> {
        *self.0.lock() = String::from_utf8_lossy(bytes)
            .lines()
            .map(str::to_owned)
            .collect();
        Ok(())
    }
}

/// A store, and its faults.
pub(crate) trait Store: Sized {
    /// `None` if it cannot run here.
    fn create() -> Option<Self>;
    fn start(&self, runtime: &Runtime, replica: usize, list: List) -> Arc<dyn Log<()>>;
    /// Whether a replica's requests take effect, but it gets no response.
    fn drop_responses(&self, replica: usize, drops: bool);
    /// Copies all stored data, or puts the copy back. No replica runs.
    fn copy_data(&mut self, is_restore: bool);
}

type Replica = (Arc<dyn Log<()>>, List);

pub(crate) struct Group<S> {
    pub(crate) replicas: [Option<Replica>; 3],
    pub(crate) store: S,
    pub(crate) runtime: Runtime,
}

impl<S: Store> Group<S> {
    pub(crate) fn start(store: S) -> Self {
        let mut group = Self {
            replicas: Default::default(),
            store,
            runtime: Runtime::new().unwrap(),
        };
        (0..3).for_each(|replica| group.start_replica(replica));
        group
    }

    pub(crate) fn start_replica(&mut self, replica: usize) {
        let list = List::default();
        self.replicas[replica] =
            Some((self.store.start(&self.runtime, replica, list.clone()), list));
    }

    pub(crate) fn stop(&mut self, replica: usize) {
        self.replicas[replica].take().unwrap().0.shutdown();
    }

    pub(crate) fn log(&self, replica: usize) -> Arc<dyn Log<()>> {
        Arc::clone(&self.replicas[replica].as_ref().unwrap().0)
    }

    pub(crate) fn list(&self, replica: usize) -> List {
        self.replicas[replica].as_ref().unwrap().1.clone()
    }

    /// The replicas that may write to the cluster now.
    pub(crate) fn lease_holders(&self) -> Vec<usize> {
        let has_lease = |log: &Arc<dyn Log<()>>| {
            let term = log.leadership().borrow().term;
            log.lease(term).is_some_and(|rest| !rest.is_zero())
        };
        (0..3)
            .filter(|at| {
                self.replicas[*at]
                    .as_ref()
                    .is_some_and(|(log, _)| has_lease(log))
            })
            .collect()
    }

    pub(crate) fn leader(&self) -> usize {
        wait_for("a leader", || self.lease_holders().pop())
    }

    pub(crate) fn propose(&self, replica: usize, text: &str) -> Result<u64, ProposeError> {
        Ok(self
            .runtime
            .block_on(self.log(replica).propose(text.into()))?
            .index)
    }

    /// Commits a text once, whichever replica leads.
    pub(crate) fn commit(&self, text: &str) {
        wait_for("the commit", || {
            let leader = self.leader();
            let is_there = self.list(leader).0.lock().iter().any(|entry| entry == text);
            (is_there || self.propose(leader, text).is_ok()).then_some(())
        });
    }

    pub(crate) fn wait_until_all_have(&self, expected: &[impl AsRef<str>]) {
        for (_, list) in self.replicas.iter().flatten() {
            let is_equal = || {
                list.0
                    .lock()
                    .iter()
                    .map(String::as_str)
                    .eq(expected.iter().map(AsRef::as_ref))
            };
            wait_for("the expected entries", || is_equal().then_some(()));
        }
    }
}

pub(crate) fn wait_for<T>(what: &str, mut check: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(90);
    loop {
        if let Some(found) = check() {
            return found;
        }
        assert!(Instant::now() < deadline, "timeout, waiting for {what}");
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Copies the folder `data` to `copy`, or back.
pub(crate) fn copy_data(root: &Path, is_restore: bool) {
    let (from, to) = if is_restore {
        ("copy", "data")
    } else {
        ("data", "copy")
    };
    let _ = std::fs::remove_dir_all(root.join(to));
    let copied = std::process::Command::new("cp")
        .args(["-a", from, to])
        .current_dir(root)
        .status();
    assert!(copied.unwrap().success());
}
