//! Decides what to commit: objects in, a delta against the committed snapshot out. [pure]
//!
//! ```text
//!   events -------------- Versions -----------------> entries, facts, conditions
//!                                                         |
//!   committed snapshot -----------------------------> Planner --> Plan { delta, unreferenced facts }
//!                                                         |
//!   the shards' reports (ports, moves) --Allocator--> placements, bindings
//! ```
//!
//! **Invariants**
//! - A [`Plan`] contains only what differs from the committed snapshot. Planning the same input again gives an empty plan.
//! - Changes applied one by one lead to the same snapshot as [`Planner::reconcile`] on all objects at once. Only quotas and the
//!   hosts of Ingresses depend on who came first.
//! - A fact is removed only after no active entry refers to it (make before break).
//! - A port that cannot be served never holds back the other ports of its Gateway.
//!
//! It deliberately does not know: Raft, shards' connections, the API server, sockets and clocks. Times are arguments, measured
//! from any fixed point.

mod adoption;
mod delta;
mod division;
mod error_budgets;
mod excluded_ports;
mod fact_gc;
mod former_addresses;
mod guest_facts;
mod guests;
mod intake;
mod load;
mod moves;
mod parts;
mod plan;
mod planner;
mod policy_facts;
mod pool;
mod pool_changes;
mod pools;
mod port_release;
mod reconcile;
mod records;
mod removals;
mod shard_zones;
mod sharded_fronts;
mod sizes;
mod tenancy;
mod tenant_facts;
mod tenant_status;
mod usage;
mod version_notes;

pub use adoption::{Holders, Location};
pub use delta::routes_of;
pub use excluded_ports::{ExcludedPorts, Unavailable};
pub use former_addresses::NewAddress;
pub use intake::Intake;
pub use operator_versions::{committed_fact, committed_gateway};
pub use plan::{Change, Plan};
pub use planner::{Planner, Settings};
pub use pool::Pool;
pub use records::{HoldRecord, Records, RollbackRecord};
pub use removals::removals_without_shards;
pub use tenant_facts::ChangedOwners;
pub use tenant_status::TenantStatus;

#[cfg(test)]
mod tests;
