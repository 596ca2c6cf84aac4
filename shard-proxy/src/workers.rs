//! The default number of workers. Each port has a socket for each worker, so memory would otherwise grow with the size of the node.

/// `available` is the number of cores, or the CPU limit if that is lower.
pub(crate) fn default(available: usize) -> usize {
    let cores =
        rustix::thread::sched_getaffinity(None).map_or(available, |cores| cores.count() as usize);
    count(available, cores)
}

fn count(available: usize, cores: usize) -> usize {
    let has_limit = available < cores;
    if has_limit {
        available
    } else {
        available.min(api::DEFAULT_WORKERS_MAX)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_a_cpu_limit_gives_more_than_four_workers() {
        for (available, cores, expected) in [(2, 2, 2), (64, 64, 4), (8, 64, 8), (1, 64, 1)] {
            assert_eq!(super::count(available, cores), expected);
        }
    }
}
