//! One shard with the tenants `noisy` and `victim`. It has one worker, and all its threads share CPU 0.

use std::net::SocketAddr;

use crate::http::Client;
use crate::manifests::{ONE_RULE, catch_all, class, gateway, service};
use crate::series::Quantiles;
use crate::system::{Expected, Settings, Size, System};
use crate::tenancy::{Victim, joined};
use crate::{backend, proc, verdict};

/// The shard's limit.
const MEMORY_MIB_MAX: f64 = 1024.0;

pub(super) struct Site {
    pub(super) system: System,
    pub(super) noisy: SocketAddr,
}

impl Site {
    /// `manifests` has the policy and the Service `b` for the Gateway `noisy`.
    pub(super) fn start(mut manifests: String) -> anyhow::Result<Self> {
        manifests += &service("victim", "b", &backend::start(1024, || {})?);
        manifests.extend(
            ["noisy", "victim"]
                .map(|name| gateway(name, name) + &catch_all(name, name, "r", ONE_RULE)),
        );
        let size = Size {
            operators: 1,
            shards: 1,
            cpu: Some(0),
        };
        let settings = Settings {
            shard_flags: vec![format!("--memory-mib-max={MEMORY_MIB_MAX}")],
            ..Settings::default()
        };
        let system =
            System::start_with(&[class(), ("all.yaml".into(), manifests)], size, settings)?;
        system.wait_until_served(Expected {
            gateways: 2,
            routes: 2,
        })?;
        let noisy = system.shards_of("noisy")?[0];
        Ok(Self { system, noisy })
    }

    /// Measures the victim alone, and then until `flood` returns its description.
    pub(super) fn measure(
        &self,
        flood: impl FnOnce() -> anyhow::Result<String> + Send,
    ) -> anyhow::Result<()> {
        let address = self.system.shards_of("victim")?[0];
        let (mut alone, mut beside) = (Victim::default(), Victim::default());
        alone.measure(&mut Client::open(address)?)?;
        let description = std::thread::scope(|scope| {
            let flood = scope.spawn(flood);
            while !flood.is_finished() {
                // New connections must work too.
                beside.measure(&mut Client::open(address)?)?;
            }
            joined(flood.join())
        })?;
        let (errors, requests) = (alone.errors + beside.errors, beside.times.len());
        let slowest = beside.times.iter().max().copied().unwrap_or_default();
        let (alone, beside) = (Quantiles::of(alone.times), Quantiles::of(beside.times));
        println!("{description}");
        println!(
            "  {requests} requests of the victim: p50 {:.2} ms, p99 {:.2} ms, slowest {slowest:.0?}; alone: {:.2} ms, {:.2} ms",
            beside.p50, beside.p99, alone.p50, alone.p99
        );
        verdict("errors of the victim", errors.into(), 0.0);
        verdict(
            "peak RSS of the shard, MiB",
            proc::peak_mib(self.system.shards()[0]),
            MEMORY_MIB_MAX,
        );
        Ok(())
    }
}
