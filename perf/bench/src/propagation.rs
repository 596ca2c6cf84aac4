//! `propagation` and `hosts`: how long a new route takes to be served by all of its shards, and what it costs.

use crate::manifests::{ONE_RULE, Workload, class, gateway, namespace, route, service};
use crate::series::Series;
use crate::system::{Expected, Size, System};
use crate::{backend, proc, verdict};

/// Operator and shards of both benchmarks.
const SIZE: Size = Size {
    operators: 1,
    shards: 2,
    cpu: None,
};

/// Measures new routes beside each number of existing routes.
pub(crate) fn propagation(sizes: &[usize], samples: usize) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let endpoint = backend::start(2, || {})?;
    let mut first_size = None;
    for routes in sizes {
        let workload = Workload::of_routes(*routes);
        let system = System::start(&workload.files(&endpoint), SIZE)?;
        system.wait_until_served(Expected::of(workload))?;
        system.wait_until_idle()?;
        let series = Series::measure(&system, samples, |sample| {
            let name = format!("new{sample}");
            (
                format!("{name}.yaml"),
                route(&namespace(0), "g0", &name, ONE_RULE),
            )
        })?;
        let (change, bare) = (series.propagation, series.bare);
        println!(
            "propagation: {samples} new routes, one by one, beside {routes} routes on {} Gateways, 2 shards",
            workload.gateways
        );
        println!(
            "  file renamed -> table swapped on both shards: p50 {:.2} ms, p99 {:.2} ms",
            change.p50, change.p99
        );
        println!(
            "  bare RPC + fdatasync in the same run:         p50 {:.2} ms, p99 {:.2} ms",
            bare.p50, bare.p99
        );
        println!(
            "  CPU for each change: operator {:.2} ms, shard {:.2} ms",
            series.operator_ms, series.shard_ms
        );
        verdict("p50 / bare p50", change.p50 / bare.p50, 8.0);
        verdict("p99 / bare p99", change.p99 / bare.p99, 8.0);
        verdict("operator CPU for each change, ms", series.operator_ms, 2.0);
        match first_size {
            None => first_size = Some((change.p99, series.operator_ms)),
            Some((p99, operator_ms)) => {
                let name = |figure: &str| format!("{figure} / that at {} routes", sizes[0]);
                verdict(&name("p99"), change.p99 / p99, 5.0);
                verdict(&name("operator CPU"), series.operator_ms / operator_ms, 1.5);
            }
        }
    }
    Ok(())
}

/// Measures the memory of a shard with many host names on one Gateway, and its processor time for one more.
pub(crate) fn hosts(count: usize, samples: usize) -> anyhow::Result<()> {
    let endpoint = backend::start(2, || {})?;
    let one = |name: &str| route("bench", "web", name, ONE_RULE);
    let routes: String = (0..count)
        .map(|number| one(&format!("r{number}")))
        .collect();
    let base = gateway("bench", "web") + &service("bench", "b", &endpoint);
    let files = [
        class(),
        ("base.yaml".into(), base),
        ("routes.yaml".into(), routes),
    ];
    let system = System::start(&files, SIZE)?;
    system.wait_until_served(Expected {
        gateways: 1,
        routes: count,
    })?;
    system.wait_until_idle()?;
    let rss = |pids: &[u32]| {
        pids.iter()
            .map(|pid| proc::rss_mib(*pid))
            .fold(0.0, f64::max)
    };
    let shard_rss = rss(&system.shards());
    let series = Series::measure(&system, samples, |sample| {
        let name = format!("new{sample}");
        (format!("{name}.yaml"), one(&name))
    })?;
    println!(
        "hosts: {count} host names with a route each on one Gateway, {samples} more one by one, 2 shards"
    );
    println!(
        "  shard: RSS {shard_rss:.1} MiB, CPU for each change {:.3} ms; operator: RSS {:.1} MiB, CPU {:.2} ms",
        series.shard_ms,
        rss(&system.operators()),
        series.operator_ms
    );
    verdict("shard RSS, MiB", shard_rss, 30.0);
    verdict("shard CPU for each change, ms", series.shard_ms, 1.0);
    Ok(())
}
