//! Finds the private keys in the stored copy of each shard.
//!
//! The values in that file are sealed, but the names of their Secrets are readable. Its free pages
//! keep what was removed, so a key that a shard has had for a moment is usually found too.

use std::collections::BTreeSet;
use std::fs;
use std::io::BufRead;

use super::kubelet::Kubelet;
use crate::edit::Tenant;
use crate::process::Process;

/// The keys that were found so far.
#[derive(Default)]
pub(super) struct Keys(BTreeSet<(Process, Tenant)>);

impl Keys {
    /// Reads all disks, and returns the keys that are new on them.
    pub(super) fn find_new(&mut self, kubelet: &Kubelet) -> Vec<(Process, Tenant)> {
        let found = Process::shards().flat_map(|shard| {
            let folder = kubelet.host(shard).disk.data().join(shard.to_string());
            // A shard without a pod has no file.
            let file = fs::read(folder.join("table.redb")).unwrap_or_default();
            owners(&file).into_iter().map(move |tenant| (shard, tenant))
        });
        found.filter(|key| self.0.insert(*key)).collect()
    }
}

fn owners(file: &[u8]) -> BTreeSet<Tenant> {
    // This search for one byte is fast also without optimisation.
    let pieces = BufRead::split(file, b'k').map_while(Result::ok);
    let owners = pieces.filter_map(|piece| {
        let name = piece.strip_prefix(b"ey-of-")?.utf8_chunks().next()?.valid();
        Tenant::parse(name.split_once("-tls")?.0)
    });
    owners.collect()
}
