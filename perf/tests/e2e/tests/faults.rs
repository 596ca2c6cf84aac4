//! Faults of disks, leaders and API servers: three real operators and two real shards, on fake API servers that can fall behind.
//! `runbooks/faults.md` lists the promises.

mod disks;
mod group;
mod invariants;
mod leaders;
mod link;
mod shards;
mod statuses;
mod stuck;
mod usage;
