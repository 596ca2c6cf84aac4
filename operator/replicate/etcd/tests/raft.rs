//! The store Raft, with messages that pass from thread to thread.

use std::sync::{Arc, Weak};

use operator_consensus::{Config, Log, Node, Outbox};
use parking_lot::{Mutex, RwLock};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::group::{List, SNAPSHOT_AFTER, Store, copy_data};

pub(crate) struct Raft {
    root: TempDir,
    network: Network,
}

/// A node, and whether it is deaf.
type Link = (Weak<Node<()>>, bool);

#[derive(Clone, Default)]
struct Network(Arc<Mutex<[Link; 3]>>);

impl Outbox for Network {
    fn send(&mut self, to: u64, message: Vec<u8>) {
        let (node, is_deaf) = self.0.lock()[to as usize - 1].clone();
        if let Some(node) = node.upgrade().filter(|_| !is_deaf) {
            let _ = node.step(message);
        }
    }

    fn send_snapshot(&mut self, to: u64, message: Vec<u8>) {
        self.send(to, message);
    }
}

impl Store for Raft {
    fn create() -> Option<Self> {
        Some(Self {
            root: tempfile::tempdir().unwrap(),
            network: Network::default(),
        })
    }

    fn start(&self, _: &Runtime, replica: usize, list: List) -> Arc<dyn Log<()>> {
        let folder = self.root.path().join(format!("data/{replica}"));
        let config = Config {
            snapshot_after_entries: SNAPSHOT_AFTER,
            catch_up_entries_max: 0,
            ..Config::member(folder, replica as u64 + 1, vec![1, 2, 3])
        };
        let node = operator_consensus::start_with_peers(
            config,
            Arc::new(RwLock::new(list)),
            self.network.clone(),
            drop,
        );
        let node = Arc::new(node.unwrap());
        self.network.0.lock()[replica].0 = Arc::downgrade(&node);
        node
    }

    fn drop_responses(&self, replica: usize, drops: bool) {
        self.network.0.lock()[replica].1 = drops;
    }

    fn copy_data(&mut self, is_restore: bool) {
        copy_data(self.root.path(), is_restore);
    }
}
