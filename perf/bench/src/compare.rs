//! Processor time of Shardway and other proxies for the same work, measured in turns and printed as a table.

mod grpc;
mod l4;
mod proxy;
mod tls;

use std::fmt::Write as _;

use crate::peers::Peer;
use crate::proc::{cpu, quantile};
use crate::verdict;

pub(crate) use self::grpc::grpc;
pub(crate) use self::l4::l4;
pub(crate) use self::proxy::proxy;
pub(crate) use self::tls::tls;

/// How long and how often each proxy is measured.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct Schedule {
    /// Seconds of each round
    #[arg(long, default_value_t = 2)]
    seconds: u64,
    /// Rounds of each proxy and scenario, in turns
    #[arg(long, default_value_t = 5)]
    rounds: usize,
}

/// Uses a proxy for some seconds, and returns the number of units. A failure is an error.
type Run<'a> = dyn Fn(&Peer, u64) -> anyhow::Result<u64> + 'a;

/// What is measured, and the goal for Shardway.
struct Scenario<'a> {
    name: &'a str,
    /// Our CPU divided by that of the peer.
    goal: f64,
    /// The only peer to compare with.
    peer: Option<&'a str>,
    run: Box<Run<'a>>,
}

impl<'a> Scenario<'a> {
    /// The best peer is compared.
    fn new(name: &'a str, goal: f64, run: impl Fn(&Peer, u64) -> anyhow::Result<u64> + 'a) -> Self {
        Self {
            name,
            goal,
            peer: None,
            run: Box::new(run),
        }
    }

    /// Compares with this peer instead of the best one.
    fn with_peer(self, peer: &'a str) -> Self {
        Self {
            peer: Some(peer),
            ..self
        }
    }
}

impl Schedule {
    /// Measures the proxies, of which Shardway is the first, and prints the microseconds for each `unit`.
    fn compare(
        self,
        unit: &str,
        proxies: &[Peer],
        scenarios: &[Scenario<'_>],
    ) -> anyhow::Result<()> {
        let mut table = format!("\n| CPU for each {unit}, us |");
        for proxy in proxies {
            write!(table, " {} |", proxy.name)?;
        }
        table += " ratio | goal |\n|---|";
        table += &"---|".repeat(proxies.len() + 2);
        let mut verdicts = Vec::new();
        for scenario in scenarios {
            let medians = self.medians(proxies, &scenario.run)?;
            write!(table, "\n| {} |", scenario.name)?;
            for median in &medians {
                write!(table, " {median:.2} |")?;
            }
            let peers = proxies.iter().zip(&medians).skip(1);
            let peers = peers.filter(|(of, _)| scenario.peer.is_none_or(|name| of.name == name));
            let best = peers.map(|(_, median)| *median).reduce(f64::min);
            // The peer may not be installed.
            let Some(ratio) = best.map(|best| medians[0] / best) else {
                write!(table, " | {} |", scenario.goal)?;
                continue;
            };
            write!(table, " {ratio:.2} | {} |", scenario.goal)?;
            let peer = scenario.peer.unwrap_or("the best peer");
            let name = format!("{}: CPU / that of {peer}", scenario.name);
            verdicts.push((name, ratio, scenario.goal));
        }
        println!("{table}\n");
        for (name, ratio, goal) in verdicts {
            verdict(&name, ratio, goal);
        }
        Ok(())
    }

    /// The median CPU of each proxy for one unit, microseconds.
    pub(crate) fn medians(
        self,
        proxies: &[Peer],
        run: impl Fn(&Peer, u64) -> anyhow::Result<u64>,
    ) -> anyhow::Result<Vec<f64>> {
        let mut measured = vec![Vec::new(); proxies.len()];
        for _ in 0..self.rounds {
            for (proxy, measured) in proxies.iter().zip(&mut measured) {
                run(proxy, 1)?;
                let before = cpu(&[proxy.pid]);
                let units = run(proxy, self.seconds)?;
                let spent = cpu(&[proxy.pid]) - before;
                measured.push(spent.as_secs_f64() * 1e6 / units as f64);
            }
        }
        let medians = measured.iter_mut().map(|values| {
            values.sort_by(f64::total_cmp);
            quantile(values, 0.5)
        });
        Ok(medians.collect())
    }
}
