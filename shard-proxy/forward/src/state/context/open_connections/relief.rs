//! Chooses the connections that end while the memory is nearly used up.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::Hash;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::{ConnectionState, OpenConnections, Worker};
use crate::base::cause::ConnectionCause;

/// One in this number of connections ends in each step while the memory is nearly used up.
const RELIEF_DIVISOR: usize = 16;

/// While the memory is nearly used up, a worker ends no small connection of a tenant that needs less there than the largest tenant of any
/// worker, divided by this number. It would release almost nothing.
const RELEVANT_DIVISOR: u64 = 8;
/// Largest memory of a small connection, bytes.
const SMALL_BYTES: u64 = 4 * REQUEST_BYTES;

/// Memory that a connection or a request needs at least, bytes.
const REQUEST_BYTES: u64 = 32 * 1024;

impl ConnectionState {
    /// An estimate of the memory that the connection needs here and in the kernel, bytes.
    fn memory(&self, queued_bytes: fn(RawFd) -> u64) -> u64 {
        let queued = self.descriptor.get().map_or(0, queued_bytes);
        queued + self.held_bytes.get() + (1 + u64::from(self.requests.get())) * REQUEST_BYTES
    }
}

impl OpenConnections {
    /// Closes the connections that have been idle for this long, of the tenants that have at least their part of all connections, by weight.
    pub(crate) fn close_idle(&self, worker: &Worker, idle_max: Duration) {
        let tenants = worker
            .shares
            .with_connections()
            .into_iter()
            .filter(|tenant| tenant.open() > 0);
        let (open, weights) = tenants.fold((0, 0), |(open, weights), tenant| {
            (
                open + tenant.open(),
                weights + tenant.account.weight() as usize,
            )
        });
        let all = self.all.borrow().clone();
        for connection in all
            .iter()
            .filter(|of| !of.is_busy() && of.last_end.get().elapsed() > idle_max)
        {
            let tenant = connection.tenant();
            if tenant.open() * weights >= open * tenant.account.weight() as usize {
                connection.close(worker, ConnectionCause::Memory);
            }
        }
    }

    /// Releases memory: closes a part of all connections, those that need the most. `largest_tenant` is the memory of the largest tenant
    /// of all workers, bytes. While it is unknown, this only measures that of this worker.
    pub(crate) fn relieve(&self, worker: &Worker, largest_tenant: Option<u64>) {
        let Some(limit) = worker.config.memory else {
            return;
        };
        // Otherwise, the memory of connections that ended in the last step would still count.
        (limit.release)();
        let all = self.all.borrow().clone();
        let memory = all.iter().map(|connection| {
            let bytes = connection.memory(limit.queued_bytes);
            (Arc::as_ptr(&connection.tenant()), bytes)
        });
        let memory: Vec<_> = memory.collect();
        let tenants = by_tenant(&memory);
        let largest_here = tenants.values().max().copied().unwrap_or(0);
        let measured = &worker.stats.largest_tenant_bytes;
        measured.store(largest_here, Ordering::Relaxed);
        let Some(largest_tenant) = largest_tenant else {
            return;
        };
        let relevant_bytes = largest_tenant.max(largest_here) / RELEVANT_DIVISOR;
        let closing = all.len().div_ceil(RELIEF_DIVISOR);
        let largest = largest_first(&memory, &tenants, relevant_bytes);
        for connection in largest.into_iter().take(closing).map(|index| &all[index]) {
            if let Some(descriptor) = connection.descriptor.get() {
                (limit.discard_on_close)(descriptor, connection.peer);
            }
            connection.cut_off();
            connection.close(worker, ConnectionCause::Memory);
        }
    }
}

/// The memory of each tenant's connections.
fn by_tenant<T: Copy + Eq + Hash>(connections: &[(T, u64)]) -> HashMap<T, u64> {
    let mut tenants = HashMap::new();
    for (tenant, bytes) in connections {
        *tenants.entry(*tenant).or_default() += bytes;
    }
    tenants
}

/// Sorts connections by their memory, and returns their indexes. Of connections that need about the same, those of the tenant that needs the
/// most are first. Small connections of tenants that need less than `relevant_bytes` are not among them.
fn largest_first<T: Copy + Eq + Hash>(
    connections: &[(T, u64)],
    tenants: &HashMap<T, u64>,
    relevant_bytes: u64,
) -> Vec<usize> {
    let of_tenant = |index: usize| tenants.get(&connections[index].0).copied().unwrap_or(0);
    let ends =
        |index: &usize| connections[*index].1 > SMALL_BYTES || of_tenant(*index) >= relevant_bytes;
    let mut indexes: Vec<usize> = (0..connections.len()).filter(ends).collect();
    indexes.sort_by_cached_key(|index| {
        let bytes = connections[*index].1;
        Reverse((bytes.checked_ilog2(), of_tenant(*index), bytes))
    });
    indexes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The connections in the order in which they end.
    fn order(connections: &[(&str, u64)], relevant_bytes: u64) -> Vec<usize> {
        largest_first(connections, &by_tenant(connections), relevant_bytes)
    }

    #[test]
    fn connections_that_need_the_most_memory_end_first() {
        // A few full buffers weigh more than the many idle connections of another tenant.
        let (full, idle) = (("few", 4_000_000), ("many", 32_768));
        assert_eq!(order(&[idle, idle, full, idle], 0), [2, 0, 1, 3]);
        // Of equal connections, those of the tenant with the most.
        let (other, more) = (("few", 32_768), ("many", 33_000));
        assert_eq!(order(&[other, idle, more], 0), [2, 1, 0]);
    }

    #[test]
    fn no_connection_ends_of_a_tenant_that_needs_little() {
        // The busy connection needs more than each of the others, but ending it would not help.
        let (busy, idle) = (("other", 65_536), ("evil", 32_768));
        let mut connections = vec![busy];
        connections.extend([idle; 100]);
        assert_eq!(order(&connections, 100_000), Vec::from_iter(1..=100));
        // The largest tenant is on another worker.
        assert!(order(&[busy], 100_000).is_empty());
        // A connection with full buffers always counts.
        assert_eq!(order(&[idle, ("other", 4_000_000)], u64::MAX), [1]);
    }
}
