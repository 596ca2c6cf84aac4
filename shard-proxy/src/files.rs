//! The limit of open files. Each client connection needs two: its own and one to an endpoint.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Files for other purposes: the disk copy, the delta stream, the admin endpoint.
const OTHERS: u64 = 1024;
/// Ports for which files are kept free, unless they would take more than a quarter of all. Each has a socket for each worker.
const PORTS: u64 = 8192;

/// Raises the soft limit to the hard limit, which needs no privilege. Many systems start processes with a soft limit of 1,024.
/// Returns the new limit, `u64::MAX` if there is none.
pub(crate) fn raise_limit() -> u64 {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum {
        let raised = Rlimit {
            current: limit.maximum,
            maximum: limit.maximum,
        };
        if let Err(error) = setrlimit(Resource::Nofile, raised) {
            tracing::warn!(%error, "limit of open files cannot be raised");
        }
    }
    getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX)
}

/// Number of client connections that this limit allows.
fn connections(limit: u64, workers: usize) -> usize {
    let listening = PORTS.saturating_mul(workers as u64).min(limit / 4);
    usize::try_from(limit.saturating_sub(OTHERS + listening) / 2)
        .unwrap_or(usize::MAX)
        .max(1)
}

/// The two bounds on the number of client connections.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ConnectionLimit {
    /// `--connections-max`, or its default.
    pub(crate) configured: usize,
    /// What the limit of open files allows. A flood of connections must not use up the files for other purposes.
    pub(crate) by_open_files: usize,
}

impl ConnectionLimit {
    pub(crate) fn effective(self) -> usize {
        self.configured.min(self.by_open_files)
    }
}

/// Raises the limit, and logs if it allows fewer connections than `connections_max`.
pub(crate) fn prepare(connections_max: usize, workers: usize) -> ConnectionLimit {
    let limit = raise_limit();
    let possible = connections(limit, workers);
    if possible < connections_max {
        tracing::info!(
            limit,
            possible,
            connections_max,
            "the limit of open files allows fewer connections than connections-max; raise it with ulimit -n"
        );
    }
    ConnectionLimit {
        configured: connections_max,
        by_open_files: possible,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_soft_limit_is_raised_to_the_hard_one() {
        let before = getrlimit(Resource::Nofile);
        let low = Rlimit {
            current: Some(before.current.unwrap_or(4096).min(512)),
            maximum: before.maximum,
        };
        assert!(setrlimit(Resource::Nofile, low).is_ok());
        assert_eq!(raise_limit(), before.maximum.unwrap_or(u64::MAX));
        assert_eq!(getrlimit(Resource::Nofile).current, before.maximum);
    }

    #[test]
    fn each_connection_needs_two_beside_the_listening_sockets() {
        assert_eq!(connections(101_024, 1), 45_904);
        assert_eq!(connections(1_048_576, 4), 507_392);
        assert_eq!(connections(20_000, 4), 6_988);
        assert_eq!(connections(100, 1), 1);
    }
}
