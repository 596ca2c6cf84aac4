//! Prints the figures of `pool`.

use std::cmp::Reverse;
use std::fmt::Write as _;
use std::time::Duration;

use super::Row;
use super::proxies::Proxy;
use crate::compare::schedule::{median, ratios};
use crate::series::Quantiles;
use crate::sites::Success;

/// The stalls that are printed for each proxy and row.
const STALLS: usize = 6;
/// Slow requests that were due within this time of each other count as one stall.
const STALL_LENGTH: Duration = Duration::from_millis(100);

/// What one proxy has done in the rounds of a row.
#[derive(Default)]
pub(super) struct Measured {
    /// For each round, the CPU for each request.
    pub(super) micros: Vec<f64>,
    pub(super) rounds: Vec<Vec<Success>>,
    pub(super) backend_connections: u64,
    /// After the last round, with its connections.
    pub(super) memory_mib: f64,
}

impl Measured {
    /// For each round, the p99 of the selected requests, in milliseconds.
    fn p99s(&self, is_selected: fn(&Success) -> bool) -> Vec<f64> {
        let p99 = |round: &Vec<Success>| {
            let selected = round.iter().filter(|success| is_selected(success));
            Quantiles::of(selected.map(|success| success.latency).collect()).p99
        };
        self.rounds.iter().map(p99).collect()
    }

    /// The slowest request of each of the longest stalls, with the index of its round.
    fn stalls(&self) -> Vec<(usize, Success)> {
        let mut requests = Vec::new();
        for (round, successes) in self.rounds.iter().enumerate() {
            requests.extend(successes.iter().map(|success| (round, *success)));
        }
        requests.sort_by_key(|(_, success)| Reverse(success.latency));
        let mut stalls: Vec<(usize, Success)> = Vec::new();
        for (round, success) in requests {
            let is_known = stalls.iter().any(|(known_round, known)| {
                *known_round == round && known.at.abs_diff(success.at) < STALL_LENGTH
            });
            if !is_known {
                stalls.push((round, success));
            }
            if stalls.len() == STALLS {
                break;
            }
        }
        stalls
    }
}

/// The ratios of the installed shard.
pub(super) struct Ratios {
    /// To the best peer.
    pub(super) cpu: f64,
    /// To nginx.
    pub(super) p99: f64,
}

/// A Markdown table with a column for each proxy, and one for the ratios of the shards.
pub(super) struct Table {
    /// The shards, then HAProxy, then nginx.
    proxies: Vec<Proxy>,
}

impl Table {
    /// Prints the head.
    pub(super) fn begin(proxies: Vec<Proxy>) -> Self {
        let names: Vec<&str> = proxies.iter().map(|proxy| proxy.name()).collect();
        let line = "---|".repeat(names.len() + 2);
        println!("\n| | {} | ratio |\n|{line}", names.join(" | "));
        Self { proxies }
    }

    pub(super) fn print_row(&self, name: &str, figures: &[f64], ratios: &[f64]) {
        let cells: Vec<String> = figures.iter().map(|cell| format!("{cell:.1}")).collect();
        let ratios: Vec<String> = ratios.iter().map(|ratio| format!("{ratio:.2}")).collect();
        println!("| {name} | {} | {} |", cells.join(" | "), ratios.join("; "));
    }

    pub(super) fn print_rows(&self, row: Row, measured: &[Measured]) -> Ratios {
        let shards = self.proxies.iter().filter(|proxy| proxy.is_shard()).count();
        let nginx = self.proxies.len() - 1;
        // `peers` is the first column among which the ratio takes the best one.
        let print_medians = |name: &str, peers: usize, of: &dyn Fn(&Measured) -> Vec<f64>| {
            let rounds: Vec<Vec<f64>> = measured.iter().map(of).collect();
            let medians: Vec<f64> = rounds.iter().map(|figures| median(figures)).collect();
            let ratios = ratios(&rounds[..shards], &rounds[peers..]);
            self.print_row(name, &medians, &ratios);
            ratios[0]
        };
        let title = format!("{}: us of CPU for each request, to the best peer", row.name);
        let cpu = print_medians(&title, shards, &|proxy| proxy.micros.clone());
        let memory: Vec<f64> = measured.iter().map(|proxy| proxy.memory_mib).collect();
        self.print_row("- MiB of memory", &memory, &[]);
        let per_thousand = |proxy: &Measured| {
            let requests: usize = proxy.rounds.iter().map(Vec::len).sum();
            1000.0 * proxy.backend_connections as f64 / requests as f64
        };
        let connections: Vec<f64> = measured.iter().map(per_thousand).collect();
        self.print_row(
            "- new backend connections for 1,000 requests",
            &connections,
            &[],
        );
        let p99 = print_medians("- p99 of the latency in ms, to nginx", nginx, &|proxy| {
            proxy.p99s(|_| true)
        });
        if row.has_changes {
            print_medians("- the same on reused connections", nginx, &|proxy| {
                proxy.p99s(|success| !success.has_connected)
            });
            print_medians("- the same on new connections", nginx, &|proxy| {
                proxy.p99s(|success| success.has_connected)
            });
        }
        Ratios { cpu, p99 }
    }

    /// A line for each proxy. Stalls at regular times point to a periodic task.
    pub(super) fn stalls(&self, name: &str, measured: &[Measured]) -> String {
        let mut text = format!("{name}: the longest stalls, as ms (round, second)\n");
        for (proxy, measured) in self.proxies.iter().zip(measured) {
            let _ = write!(text, "  {}:", proxy.name());
            for (round, success) in measured.stalls() {
                let millis = success.latency.as_secs_f64() * 1000.0;
                let second = success.at.as_secs_f64();
                let _ = write!(text, " {millis:.1} ({}, {second:.2})", round + 1);
            }
            text.push('\n');
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn success(at_millis: u64, latency_millis: u64) -> Success {
        Success {
            at: Duration::from_millis(at_millis),
            latency: Duration::from_millis(latency_millis),
            has_connected: false,
        }
    }

    #[test]
    fn the_requests_that_wait_in_one_stall_count_once() {
        let first = vec![success(1000, 30), success(1010, 20), success(2000, 5)];
        let measured = Measured {
            rounds: vec![first, vec![success(1005, 10)]],
            ..Measured::default()
        };
        let stalls = measured.stalls().into_iter();
        let stalls: Vec<_> = stalls
            .map(|(round, slowest)| (round, slowest.at.as_millis()))
            .collect();
        assert_eq!(stalls, [(0, 1000), (1, 1005), (0, 2000)]);
    }
}
