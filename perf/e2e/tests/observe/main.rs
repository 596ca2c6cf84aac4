//! Alerts, runbooks, dashboards and exports with the real programs. `cargo xtask observe --test` installs these and runs the tests.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod alerts;
mod dashboards;
mod exports;
mod observed;
