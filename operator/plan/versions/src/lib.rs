//! Chooses the version of each object that is served, and translates it. [pure]
//!
//! ```text
//!   Input --> Versions::apply --> Update --> the planner --plan--> Versions::finish
//!               |-- Leader: decides. It owns Holds, Batches, Stages, Rollbacks and the Review
//!               `-- Store: serves. It owns the index, the translation, Specs and LastGood
//! ```
//!
//! The *live* version of an object is the one that the source has read. [`Versions`] serves another
//! one for these reasons:
//!
//! | reason | it serves | module |
//! |---|---|---|
//! | the object is rejected, or its file cannot be read | its last valid spec | `store::specs` |
//! | such an object has no stored spec, or the API server refuses what the spec refers to | its committed entries | the crate `operator-last-good` |
//! | rules of a route cannot be served | the last version without such rules | `store::fallbacks` |
//! | a batch is incomplete, a stage runs, or a pin exists | its committed spec | `leader` |
//!
//! A staged edit takes several inputs. `Events` queues it, a `Step` starts its trial, `Reports`
//! judge it each second, and a later `Step` releases it and commits its spec.
//!
//! **Invariants**
//! - Only this crate changes the index and the translation. Other crates read them.
//! - Each [`Update`] has passed the review: no earlier version keeps a restriction of the live
//!   objects from a request.
//! - No update needs more than the committed format level.
//!
//! It deliberately does not know: addresses, ports, the placement of Gateways, Raft, sockets and
//! clocks.

mod batch_members;
mod batches;
mod context;
mod footprint;
mod holds;
mod leader;
mod mistakes;
mod review;
mod rollbacks;
mod stages;
mod store;
mod update;
mod versions;

pub use context::Clock;
pub use leader::{Forecast, HoldReport, Notice, REVERTED, Rehearsal, Wait};
pub use operator_last_good::committed::{
    committed_fact, committed_gateway, committed_listener, pool_names,
};
pub use operator_last_good::{Kept, KeptFacts, pending_facts};
pub use rollbacks::{Selection, check_revision};
pub use stages::ShardsOf;
pub use store::Environment;
pub use store::{ChangedTenants, References};
pub use update::{Finished, FollowUp, Input, Outcome, Update};
pub use versions::Versions;
