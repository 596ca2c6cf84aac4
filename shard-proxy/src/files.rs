//! The limit of open files. Each client connection needs two: its own and one to an endpoint.

/// Files for other purposes: the disk copy, the delta stream, the admin endpoint. They get at most a quarter of all.
const OTHERS: u64 = 1024;
/// Ports for which files are kept free, unless they would take more than a quarter of all. Each has a socket for each worker.
const PORTS: u64 = 8192;

/// Number of client connections that this limit allows.
fn connections(limit: u64, workers: usize) -> usize {
    let listening = PORTS.saturating_mul(workers as u64).min(limit / 4);
    usize::try_from((limit - OTHERS.min(limit / 4) - listening) / 2)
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
    let limit = api_telemetry::raise_open_files_limit();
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
    fn each_connection_needs_two_beside_the_listening_sockets() {
        assert_eq!(connections(101_024, 1), 45_904);
        assert_eq!(connections(1_048_576, 4), 507_392);
        assert_eq!(connections(20_000, 4), 6_988);
        assert_eq!(connections(4_096, 4), 1_024);
        assert_eq!(connections(1_024, 4), 256);
        assert_eq!(connections(1, 1), 1);
    }
}
