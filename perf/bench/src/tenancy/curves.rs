//! `curves`: records the CPU that a shard measures under six shapes of load. The tests of the autoscaler replay the output.

use std::f64::consts::PI;
use std::time::{Duration, Instant};

use super::noise::at_rate;
use super::{address, joined, start_shard};
use crate::http::Client;
use crate::manifests::{ONE_RULE, catch_all, gateway, service};
use crate::{backend, proc};

const SECONDS: u32 = 240;
const SECOND: Duration = Duration::from_secs(1);
/// Requests per second at level 1.
const BASE_PER_SEC: f64 = 100.0;

/// The level of the load in a second.
type Shape = fn(f64) -> f64;

const SHAPES: [(&str, Shape); 6] = [
    ("step", |t| if t < 30.0 { 1.0 } else { 5.0 }),
    ("ramp", |t| 1.0 + 7.0 * (t / 180.0).min(1.0)),
    ("diurnal", |t| {
        1.0 + 5.0 * (t / f64::from(SECONDS) * PI).sin().powi(2)
    }),
    (
        "spike",
        |t| if (30.0..40.0).contains(&t) { 5.0 } else { 1.0 },
    ),
    ("square", |t| if t % 60.0 < 30.0 { 1.0 } else { 5.0 }),
    ("hot-tenant", |t| {
        if (30.0..100.0).contains(&t) {
            12.0
        } else {
            1.0
        }
    }),
];

/// Prints a line for each shape: its name, then the CPU of its tenant in each second, in microseconds.
pub(crate) fn curves() -> anyhow::Result<()> {
    let endpoint = backend::start(1024, || {})?;
    let manifests = SHAPES.map(|(name, _)| {
        gateway(name, name) + &service(name, "b", &endpoint) + &catch_all(name, name, "r", ONE_RULE)
    });
    let system = &start_shard(manifests.concat(), SHAPES.len())?;
    proc::pin_this_process("1")?;
    let record = |name: &str, shape: Shape| {
        let mut client = Client::open(address(system, name)?)?;
        let (mut line, mut before) = (vec![name.to_owned()], 0.0);
        for second in 0..SECONDS {
            let per_sec = (BASE_PER_SEC * shape(second.into())) as u32;
            at_rate(per_sec, Instant::now() + SECOND, |_| {
                client.status("a.test").map(drop)
            })?;
            let total =
                system.labelled_metric(0, "shardway_proxy_tenant_cpu_seconds_total", name)?;
            line.push(format!(
                "{:.0}",
                1e6 * (total - std::mem::replace(&mut before, total))
            ));
        }
        Ok(line.join(" "))
    };
    std::thread::scope(|scope| {
        for thread in SHAPES.map(|(name, shape)| scope.spawn(move || record(name, shape))) {
            println!("{}", joined(thread.join())?);
        }
        Ok(())
    })
}
