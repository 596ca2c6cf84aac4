//! Faults of disks, leaders and API servers: three real operators and two real shards, on fake API servers that can fall behind.
//! `operator/design/faults.md` lists the promises.
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod api_server;
mod disks;
mod group;
mod invariants;
mod leaders;
mod link;
mod shards;
mod statuses;
mod store;
