//! What a running system reports about itself, by its admin endpoints and `/proc`.

use std::fs;
use std::net::SocketAddr;
use std::time::{Duration, Instant, UNIX_EPOCH};

use anyhow::{Context, bail};
use serde_json::Value;

use super::System;
use crate::manifests::Workload;
use crate::{http, proc};

/// Longest wait for any condition, for each replica: they share the processors. A cold start of 100,000 routes takes up to two minutes.
const WAIT_MAX: Duration = Duration::from_secs(300);
/// Pause between two checks of a condition.
const POLL_EVERY: Duration = Duration::from_millis(50);
/// The operators are idle when they use less than a fiftieth of a processor per replica for this long. At rest, the timers and heartbeats of
/// a follower use 0.6% with 1,000 routes, and 1.7% with 100,000.
const IDLE_FOR: Duration = Duration::from_millis(1500);
/// Pause before shards are asked whether they serve a change. Most changes are served by then, so the question delays few of them.
const ASK_AFTER: Duration = Duration::from_millis(20);

/// What must be served.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Expected {
    pub(crate) gateways: usize,
    pub(crate) routes: usize,
}

impl Expected {
    pub(crate) fn of(workload: Workload) -> Self {
        Self {
            gateways: workload.gateways,
            routes: workload.routes,
        }
    }
}

impl System {
    /// Number of the replica that leads, if there is one.
    pub(crate) fn leader(&self) -> Option<usize> {
        let running = self
            .operators
            .iter()
            .enumerate()
            .filter(|(_, operator)| operator.is_some());
        running.map(|(ordinal, _)| ordinal).find(|ordinal| {
            let info = self.ask(*ordinal, "/api/v1/info");
            info.is_ok_and(|info| info["raft"]["role"] == "leader")
        })
    }

    /// Reads a JSON page of an operator's admin endpoint.
    pub(crate) fn ask(&self, ordinal: usize, path: &str) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&http::get(
            self.operator_admin(ordinal)?,
            path,
        )?)?)
    }

    pub(crate) fn operator_admin(&self, ordinal: usize) -> anyhow::Result<SocketAddr> {
        let file = self.path(&format!("operator-{ordinal}/operator.json"));
        let info: Value = serde_json::from_str(&fs::read_to_string(file)?)?;
        Ok(info["admin"].as_str().context("admin address")?.parse()?)
    }

    /// A metric of the tables of a shard. It costs less than a scrape.
    pub(crate) fn shard_metric(&self, shard: usize, name: &str) -> anyhow::Result<f64> {
        Ok(http::metric(
            &self.shard_page(shard, "/metrics/tables")?,
            name,
            "",
        ))
    }

    /// A metric's sum over its labels that contain `label`, from a shard.
    pub(crate) fn labelled_metric(
        &self,
        shard: usize,
        name: &str,
        label: &str,
    ) -> anyhow::Result<f64> {
        Ok(http::metric(&self.scrape(shard)?, name, label))
    }

    /// How often a shard has counted an event of policies.
    pub(crate) fn policy_events(&self, shard: usize, event: &str) -> anyhow::Result<f64> {
        self.labelled_metric(shard, "shardway_proxy_policy_events_total", event)
    }

    /// All metrics of a shard.
    pub(crate) fn scrape(&self, shard: usize) -> anyhow::Result<String> {
        self.shard_page(shard, "/metrics")
    }

    fn shard_page(&self, shard: usize, path: &str) -> anyhow::Result<String> {
        let shard = self.shard_number(shard);
        let address = fs::read_to_string(self.data().join(format!("shard-{shard}/admin.addr")))?;
        http::get(address.parse()?, path)
    }

    /// Waits until a condition holds. Errors count as "not yet".
    pub(crate) fn wait_for<T>(
        &self,
        what: &str,
        mut check: impl FnMut() -> anyhow::Result<Option<T>>,
    ) -> anyhow::Result<T> {
        let wait_max = WAIT_MAX * self.size.operators as u32;
        let until = Instant::now() + wait_max;
        let mut last = None;
        while Instant::now() < until {
            match check() {
                Ok(Some(found)) => return Ok(found),
                Ok(None) => {}
                Err(error) => last = Some(error),
            }
            std::thread::sleep(POLL_EVERY);
        }
        let log = fs::read_to_string(self.path("operator-0.log")).unwrap_or_default();
        let end = log.lines().rev().take(5).collect::<Vec<_>>().join("\n");
        bail!(
            "waited {} s for {what}; last error: {last:?}; end of the operator's log:\n{end}",
            wait_max.as_secs()
        )
    }

    /// Waits until all shards serve what is in the folder.
    pub(crate) fn wait_until_served(&self, expected: Expected) -> anyhow::Result<()> {
        self.wait_for("all Gateways to be served", || {
            let Some(leader) = self.leader() else {
                return Ok(None);
            };
            let metrics = http::get(self.operator_admin(leader)?, "/metrics")?;
            let is = |name: &str, label: &str, count: usize| {
                http::metric(&metrics, name, label) as usize == count
            };
            if !is("shardway_objects", "\"Gateway\"", expected.gateways)
                || !is("shardway_objects", "\"HTTPRoute\"", expected.routes)
                || !is("shardway_distribute_rollouts_waiting", "", 0)
            {
                return Ok(None);
            }
            let mut served = 0;
            for shard in 0..self.size.shards {
                served += self.shard_metric(shard, "shardway_proxy_table_gateways")? as usize;
            }
            Ok((served == expected.gateways * self.shards_per_gateway()).then_some(()))
        })
    }

    /// Waits until the operators have nothing to do, so that the next measurement does not include the end of their start.
    pub(crate) fn wait_until_idle(&self) -> anyhow::Result<()> {
        let cpu_max = IDLE_FOR / 50 * self.operators().len() as u32;
        self.wait_for("the operators to be idle", || {
            let before = self.operator_cpu();
            std::thread::sleep(IDLE_FOR);
            Ok((self.operator_cpu().saturating_sub(before) < cpu_max).then_some(()))
        })
    }

    /// Processor time of all operators.
    pub(crate) fn operator_cpu(&self) -> Duration {
        proc::cpu(&self.operators())
    }

    /// Where each port of each Gateway is served.
    pub(crate) fn bindings(&self) -> anyhow::Result<Vec<Binding>> {
        let leader = self.leader().context("no operator leads")?;
        let bindings = self.ask(leader, "/api/v1/bindings")?;
        let bindings = bindings.as_array().into_iter().flatten();
        bindings.map(|binding| self.binding(binding)).collect()
    }

    /// The address of each shard of a Gateway with one port.
    pub(crate) fn shards_of(&self, gateway: &str) -> anyhow::Result<Vec<SocketAddr>> {
        let binding = self
            .bindings()?
            .into_iter()
            .find(|binding| binding.name == gateway);
        Ok(binding
            .with_context(|| format!("find Gateway {gateway}"))?
            .shards)
    }

    fn binding(&self, binding: &Value) -> anyhow::Result<Binding> {
        let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
        let public = format!(
            "{}:{}",
            text(&binding["addresses"][0]),
            binding["publicPort"]
        );
        let shards = binding["shards"].as_array().into_iter().flatten();
        let shards = shards.filter_map(Value::as_u64).map(|shard| {
            format!(
                "{}:{}",
                self.shard_ip(self.shard_place(shard as usize)),
                binding["targetPort"]
            )
            .parse()
        });
        Ok(Binding {
            name: text(&binding["name"]),
            public: public
                .parse()
                .with_context(|| format!("read the address {public}"))?,
            shards: shards.collect::<Result<_, _>>()?,
        })
    }

    /// Writes a manifest, and returns the time until the last shard of the Gateway has swapped its table.
    ///
    /// The shards record the time of the swap themselves, and are asked for it afterwards.
    pub(crate) fn change(&self, name: &str, text: &str) -> anyhow::Result<Duration> {
        let began = UNIX_EPOCH.elapsed()?;
        self.write(name, text)?;
        let until = Instant::now() + WAIT_MAX;
        loop {
            std::thread::sleep(ASK_AFTER);
            let mut swaps = Vec::new();
            for shard in 0..self.size.shards {
                let at =
                    self.shard_metric(shard, "shardway_proxy_table_activated_timestamp_seconds")?;
                let at = Duration::from_secs_f64(at);
                swaps.extend(at.checked_sub(began));
            }
            if swaps.len() >= self.shards_per_gateway() {
                return Ok(swaps.into_iter().max().unwrap_or_default());
            }
            if Instant::now() > until {
                bail!("{name} is not served after {} s", WAIT_MAX.as_secs());
            }
        }
    }
}

/// Where a port of a Gateway is served.
#[derive(Debug, Clone)]
pub(crate) struct Binding {
    pub(crate) name: String,
    /// Address of the Gateway.
    pub(crate) public: SocketAddr,
    /// Address of each of its shards.
    pub(crate) shards: Vec<SocketAddr>,
}
