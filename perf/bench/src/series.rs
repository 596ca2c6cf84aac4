//! Changes that are made and measured one after the other.

use std::time::Duration;

use crate::bare::Bare;
use crate::proc;
use crate::system::System;

/// What one kind of change costs.
pub(crate) struct Series {
    /// From the new manifest to the swap of the table on the last shard.
    pub(crate) propagation: Quantiles,
    /// A bare round trip with a durable write, measured between the changes.
    pub(crate) bare: Quantiles,
    /// Processor time of all operators for each change, milliseconds.
    pub(crate) operator_ms: f64,
    /// Processor time of a shard that serves the Gateway, for each change, milliseconds. Includes the question for the time of the
    /// swap.
    pub(crate) shard_ms: f64,
}

/// Milliseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Quantiles {
    pub(crate) p50: f64,
    pub(crate) p99: f64,
}

impl Quantiles {
    pub(crate) fn of(times: Vec<Duration>) -> Self {
        let mut ms: Vec<f64> = times
            .iter()
            .map(|time| time.as_secs_f64() * 1000.0)
            .collect();
        ms.sort_by(f64::total_cmp);
        Self {
            p50: proc::quantile(&ms, 0.5),
            p99: proc::quantile(&ms, 0.99),
        }
    }
}

impl Series {
    /// Writes `samples` manifests. `manifest` returns the file name and the text of each.
    pub(crate) fn measure(
        system: &System,
        samples: usize,
        manifest: impl Fn(usize) -> (String, String),
    ) -> anyhow::Result<Self> {
        let mut bare = Bare::new(system.folder())?;
        let (mut times, mut bares) = (Vec::new(), Vec::new());
        let cpu = || (system.operator_cpu(), proc::cpu(&system.shards()));
        let before = cpu();
        for sample in 0..samples {
            bares.push(bare.round()?);
            let (file, text) = manifest(sample);
            times.push(system.change(&file, &text)?);
        }
        let after = cpu();
        let each = |before: Duration, after: Duration, of: usize| {
            after.saturating_sub(before).as_secs_f64() * 1000.0 / (samples.max(1) * of) as f64
        };
        Ok(Self {
            propagation: Quantiles::of(times),
            bare: Quantiles::of(bares),
            operator_ms: each(before.0, after.0, 1),
            shard_ms: each(before.1, after.1, system.shards_per_gateway()),
        })
    }
}
