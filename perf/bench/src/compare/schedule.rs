//! Measures proxies in turns, and prints their figures and ratios.

use crate::peers::Peer;
use crate::proc::{cpu, quantile};
use crate::verdict;

/// The column of the shard that `cargo install` builds.
pub(super) const INSTALLED: &str = "Shardway";
/// The column of the shard that `cargo xtask release` builds.
pub(super) const PROFILE_GUIDED: &str = "Shardway, profile-guided";
/// What the ratio of the installed shard may exceed a limit by, as long as no peer is then better.
const INSTALLED_MARGIN: f64 = 0.1;

/// How long and how often each proxy is measured.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Schedule {
    /// Seconds of each round
    #[arg(long, default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) seconds: u64,
    /// Rounds of each proxy and scenario, in turns
    #[arg(long, default_value_t = 5, value_parser = crate::manifests::at_least_one)]
    pub(super) rounds: usize,
}

/// The highest ratios of the profile-guided shard's figure to that of the best peer.
#[derive(Debug, Clone, Copy)]
pub(super) struct Limits {
    pub(super) must: f64,
    pub(super) goal: f64,
}

impl Limits {
    pub(super) const fn new(must: f64, goal: f64) -> Self {
        Self { must, goal }
    }

    fn must_of_installed(self) -> f64 {
        (self.must + INSTALLED_MARGIN).min(1.0).max(self.must)
    }
}

/// Uses a proxy for some seconds, and returns its figure. Lower is better.
type Measure<'a> = dyn Fn(&Peer, u64) -> anyhow::Result<f64> + 'a;

/// One row of a table.
pub(super) struct Scenario<'a> {
    pub(super) name: &'a str,
    pub(super) limits: Limits,
    pub(super) measure: Box<Measure<'a>>,
}

impl<'a> Scenario<'a> {
    /// Measures microseconds of CPU. `run` uses a proxy for some seconds, and returns the number of units. A failure is an error.
    pub(super) fn new(
        name: &'a str,
        limits: Limits,
        run: impl Fn(&Peer, u64) -> anyhow::Result<u64> + 'a,
    ) -> Self {
        Self {
            name,
            limits,
            measure: Box::new(move |proxy, seconds| cpu_of_unit(proxy, seconds, &run)),
        }
    }
}

impl Schedule {
    /// Measures the proxies, of which the builds of Shardway are the first, and prints a table with this title.
    pub(super) fn compare(
        self,
        title: &str,
        proxies: &[Peer],
        scenarios: &[Scenario<'_>],
    ) -> anyhow::Result<()> {
        let is_ours = |proxy: &&Peer| [INSTALLED, PROFILE_GUIDED].contains(&proxy.name);
        let ours = proxies.iter().take_while(is_ours).count();
        let mut head = vec![title];
        head.extend(proxies.iter().map(|proxy| proxy.name));
        head.extend(&["ratio to the best peer", "ratio, profile-guided"][..ours]);
        head.extend(["must", "goal"]);
        println!("\n| {} |\n|{}", head.join(" | "), "---|".repeat(head.len()));
        let mut verdicts = Vec::new();
        for scenario in scenarios {
            let measured = self.in_turns(proxies, &scenario.measure)?;
            let ratios = ratios(&measured[..ours], &measured[ours..]);
            let limits = [scenario.limits.must_of_installed(), scenario.limits.must];
            let (must, goal) = (limits[0], scenario.limits.goal);
            let figures = measured.iter().map(|rounds| median(rounds));
            let figures = figures.chain(ratios.iter().copied()).chain([must, goal]);
            let cells = Vec::from_iter(figures.map(|figure| format!("{figure:.2}")));
            println!("| {} | {} |", scenario.name, cells.join(" | "));
            for ((proxy, ratio), limit) in proxies.iter().zip(ratios).zip(limits) {
                let name = format!("{}: {} / the best peer", scenario.name, proxy.name);
                verdicts.push((name, ratio, (limit * 100.0).round() / 100.0));
            }
        }
        println!();
        for (name, ratio, limit) in verdicts {
            verdict(&name, ratio, limit);
        }
        Ok(())
    }

    /// The median CPU of each proxy for one unit, microseconds.
    pub(crate) fn medians(
        self,
        proxies: &[Peer],
        run: impl Fn(&Peer, u64) -> anyhow::Result<u64>,
    ) -> anyhow::Result<Vec<f64>> {
        let measured =
            self.in_turns(proxies, |proxy, seconds| cpu_of_unit(proxy, seconds, &run))?;
        Ok(measured.iter().map(|rounds| median(rounds)).collect())
    }

    /// The figures of each proxy, by round.
    fn in_turns(
        self,
        proxies: &[Peer],
        measure: impl Fn(&Peer, u64) -> anyhow::Result<f64>,
    ) -> anyhow::Result<Vec<Vec<f64>>> {
        // Opens the connections to the backend, and fills the caches.
        for proxy in proxies {
            measure(proxy, 1)?;
        }
        let mut measured = vec![Vec::new(); proxies.len()];
        for _ in 0..self.rounds {
            for (proxy, measured) in proxies.iter().zip(&mut measured) {
                measured.push(measure(proxy, self.seconds)?);
            }
        }
        Ok(measured)
    }
}

fn cpu_of_unit(
    proxy: &Peer,
    seconds: u64,
    run: impl Fn(&Peer, u64) -> anyhow::Result<u64>,
) -> anyhow::Result<f64> {
    let before = cpu(&[proxy.pid]);
    let units = run(proxy, seconds)?;
    let spent = cpu(&[proxy.pid]) - before;
    Ok(spent.as_secs_f64() * 1e6 / units as f64)
}

/// The ratio of each of `ours` to the peer with the lowest median. It is the median of the rounds' ratios, because the speed of a machine
/// changes between rounds.
pub(super) fn ratios(ours: &[Vec<f64>], peers: &[Vec<f64>]) -> Vec<f64> {
    let best = peers.iter().min_by(|a, b| median(a).total_cmp(&median(b)));
    let ratio = |own: &Vec<f64>| {
        let pairs = own.iter().zip(best.into_iter().flatten());
        median(&Vec::from_iter(pairs.map(|(own, best)| own / best)))
    };
    ours.iter().map(ratio).collect()
}

pub(super) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    quantile(&sorted, 0.5)
}

#[cfg(test)]
mod tests {
    use super::ratios;

    #[test]
    fn a_ratio_compares_each_round_with_the_same_round_of_the_best_peer() {
        let ours = [vec![5.0, 30.0, 20.0]];
        let peers = [vec![1.0, 90.0, 90.0], vec![10.0, 20.0, 40.0]];
        assert_eq!(ratios(&ours, &peers), [0.5]);
    }
}
