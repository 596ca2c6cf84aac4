//! The rules and dashboards for Prometheus, as tables. [pure]
//!
//! ```text
//!   rules::file ------------------------> helm/shardway/monitoring/rules.yaml
//!   DASHBOARDS --grafana()--------------> helm/shardway/monitoring/grafana/*.json
//!              '-perses()---------------> helm/shardway/monitoring/perses/*.json
//! ```
//! `REWRITE=1 cargo test --package api-monitoring` writes these files.
//!
//! **Invariants**
//! - Queries use only metrics of `api-telemetry` and recorded series.
//! - Each alert has a page in `runbooks/` and a test for promtool.
//! - The number of rules does not depend on the number of tenants.
//!
//! It deliberately does not know how Prometheus finds the processes: queries need only the label `instance`.
//! Those by pool and zone also need the name of the shard, in `instance` or in `pod`.

mod alerts;
mod dashboards;
mod grafana;
mod panel;
mod perses;
pub mod rules;

pub use dashboards::DASHBOARDS;
pub use panel::{Dashboard, Panel};
