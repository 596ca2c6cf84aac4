//! Decides what to commit: objects in, a delta against the committed snapshot out. [pure]
//!
//! ```text
//!   events --Index--> linked objects --Translation--> entries, facts, conditions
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
//! - The committed entries of an object that cannot be read stay until the object can be read again.
//! - A rejected object is translated from its last valid version, also after a restart. No plan needs more than the committed level.
//!
//! It deliberately does not know: Raft, shards' connections, the API server, sockets and clocks. Times are arguments, measured
//! from any fixed point.

mod adoption;
mod batch_members;
mod delta;
mod error_budgets;
mod excluded_ports;
mod fact_gc;
mod fallbacks;
mod held_hostnames;
mod holds;
mod intake;
mod kept;
mod kept_listeners;
mod kept_policies;
mod last_good;
mod load;
mod moves;
pub mod neighbourhood;
mod plan;
mod planner;
mod policy_facts;
mod port_release;
mod reconcile;
mod specs;
mod tenancy;
mod tenant_facts;
mod tenant_status;
pub mod versions;

pub use adoption::Location;
pub use delta::routes_of;
pub use excluded_ports::{ExcludedPorts, Unavailable};
pub use intake::Intake;
pub use kept::{committed_fact, committed_spec};
pub use plan::{Change, Plan, Translated};
pub use planner::{Planner, Settings};

#[cfg(test)]
mod tests;
