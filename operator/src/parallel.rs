//! Threads for the pure conversion of Ingresses and translation of routes.

/// See `operator_index::Parallel`. It leaves out a job whose thread cannot start.
pub(crate) fn run(count: usize, job: &(dyn Fn(usize) + Sync)) {
    std::thread::scope(|scope| {
        for number in 1..count {
            let _ = std::thread::Builder::new().spawn_scoped(scope, move || job(number));
        }
        job(0);
    });
}
