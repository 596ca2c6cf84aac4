//! `policy-rates`: the requests that one rate limit admits over several shards. All cases run at once, each on its own Gateway.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};

use crate::http::Client;
use crate::manifests::{REDIRECT, catch_all, class, gateway, policy};
use crate::system::{Expected, Settings, Size, System};
use crate::tenancy::joined;
use crate::{proc, verdict};

const SHARDS: [usize; 4] = [1, 2, 4, 16];
/// The rate of the limit, and also its burst.
const LIMIT_PER_SEC: u32 = 100;
const LOADS: [Load; 4] = [
    Load {
        connections: 1,
        per_sec: 300,
    },
    Load {
        connections: 1000,
        per_sec: 300,
    },
    Load {
        connections: 1,
        per_sec: 80,
    },
    Load {
        connections: 1000,
        per_sec: 80,
    },
];
/// Pause of a client before it sends the requests that are due.
const TICK: Duration = Duration::from_millis(5);
/// Time for new shards to find each other.
pub(super) const SETTLE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
struct Load {
    connections: usize,
    per_sec: u32,
}

struct Outcome {
    sent: u32,
    admitted: u32,
    /// What one exact bucket would have admitted.
    exact: f64,
}

pub(crate) fn rates(seconds: u64) -> anyhow::Result<()> {
    proc::allow_many_files()?;
    let (mut systems, mut cases) = (Vec::new(), Vec::new());
    for shards in SHARDS {
        let system = start(shards)?;
        for load in LOADS {
            let addresses = system.shards_of(&load.gateway())?;
            ensure!(
                addresses.len() == shards,
                "a Gateway has {} of {shards} shards",
                addresses.len()
            );
            cases.push((load, addresses));
        }
        systems.push(system);
    }
    std::thread::sleep(SETTLE);
    let outcomes = std::thread::scope(|scope| {
        let threads = cases
            .iter()
            .map(|(load, shards)| scope.spawn(|| load.send(shards, Duration::from_secs(seconds))));
        Vec::from_iter(threads)
            .into_iter()
            .map(|thread| joined(thread.join()))
            .collect::<anyhow::Result<Vec<_>>>()
    })?;
    println!(
        "a limit of {LIMIT_PER_SEC} requests/s with a burst of {LIMIT_PER_SEC}, for {seconds} s\n"
    );
    println!(
        "| shards | connections | sent | admitted | exact | deviation |\n|---|---|---|---|---|---|"
    );
    let (mut deviation_max, mut refused) = (0.0_f64, 0);
    for (
        (load, shards),
        Outcome {
            sent,
            admitted,
            exact,
        },
    ) in cases.iter().zip(outcomes)
    {
        let deviation = (f64::from(admitted) / exact - 1.0) * 100.0;
        println!(
            "| {} | {} | {sent} | {admitted} | {exact:.0} | {deviation:+.2}% |",
            shards.len(),
            load.connections
        );
        ensure!(
            u64::from(sent) * 100 >= u64::from(load.per_sec) * seconds * 95,
            "this machine is too busy for {} requests/s",
            load.per_sec
        );
        if load.per_sec < LIMIT_PER_SEC {
            refused += sent - admitted;
        } else {
            ensure!(admitted < sent, "the limit is not in effect");
            deviation_max = deviation_max.max(deviation.abs());
        }
    }
    println!();
    verdict("largest deviation under overload, %", deviation_max, 1.0);
    verdict("responses 429 at 80% of the rate", refused.into(), 0.0);
    Ok(())
}

fn start(shards: usize) -> anyhow::Result<System> {
    let limit = format!(
        "rateLimits: [{{name: l, rate: {{count: {LIMIT_PER_SEC}, interval: 1s}}, by: [{{type: ClientIP}}]}}]"
    );
    let mut manifests = String::new();
    manifests.extend(LOADS.map(Load::gateway).map(|name| {
        gateway("bench", &name)
            + &catch_all("bench", &name, &name, REDIRECT)
            + &policy("TrafficPolicy", "bench", &name, &limit)
    }));
    let size = Size {
        operators: 1,
        shards,
        cpu: None,
    };
    let settings = Settings {
        uses_all_shards: true,
        ..Settings::default()
    };
    let system = System::start_with(&[class(), ("all.yaml".into(), manifests)], size, settings)?;
    system.wait_until_served(Expected {
        gateways: LOADS.len(),
        routes: LOADS.len(),
    })?;
    Ok(system)
}

impl Load {
    fn gateway(self) -> String {
        format!("c{}-r{}", self.connections, self.per_sec)
    }

    /// Uses the connections in turn. They are spread evenly over the shards. A slow response does not lower the rate.
    fn send(self, shards: &[SocketAddr], duration: Duration) -> anyhow::Result<Outcome> {
        let (began, mut clients, mut admitted) = (Instant::now(), Vec::new(), 0);
        let mut sent = 0;
        while began.elapsed() < duration {
            let due = (began.elapsed().as_secs_f64() * f64::from(self.per_sec)) as u32 + 1;
            let indexes = (sent..due).map(|number| number as usize % self.connections);
            for index in indexes.clone() {
                // Not earlier, because a shard closes a connection whose first request is late.
                if index == clients.len() {
                    clients.push(Client::open(shards[index % shards.len()])?);
                }
                clients[index].write(b"GET / HTTP/1.1\r\nhost: a.test\r\n\r\n")?;
            }
            for index in indexes {
                match clients[index].receive()?.0 {
                    302 => admitted += 1,
                    429 => {}
                    status => bail!("{} answered {status}", self.gateway()),
                }
            }
            sent = due;
            std::thread::sleep(TICK);
        }
        let allowed = f64::from(LIMIT_PER_SEC) * (1.0 + duration.as_secs_f64());
        Ok(Outcome {
            sent,
            admitted,
            exact: allowed.min(sent.into()),
        })
    }
}
