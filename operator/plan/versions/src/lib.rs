//! Chooses the version of each object that is served, and translates it. [pure]
//!
//! ```text
//!   events --admit--> index --translate--> Translated --review--> Update --> the planner --> complete
//!             `--> held: the committed spec stays in the index        ^ ends the earlier versions that lack a restriction
//! ```
//!
//! The *live* version of an object is the one that the source has read. [`Versions`] serves another one for these reasons:
//!
//! | reason | it serves | module |
//! |---|---|---|
//! | the object is rejected, or its file cannot be read | its last valid spec | `specs` |
//! | the same, but no spec is stored, or the API server refuses what the spec refers to | its committed entries | `last_good` |
//! | rules of a route cannot be served | the last version without such rules | `fallbacks` |
//! | a batch is incomplete, a stage runs, or a pin exists | its committed spec | `decisions` |
//!
//! **Invariants**
//! - Only this crate changes the index and the translation. Other crates read them.
//! - Each [`Update`] has passed the review: no earlier version keeps a restriction of the live objects from a request.
//! - The committed entries of an object that cannot be read stay until the object can be read again.
//! - No update needs more than the committed format level.
//!
//! It deliberately does not know: addresses, ports, the placement of Gateways, Raft, sockets and clocks.

mod admitted;
mod authorizers;
mod batch_members;
mod decisions;
mod fallbacks;
mod holds;
mod kept;
mod kept_hostnames;
mod kept_listeners;
mod kept_policies;
mod last_good;
mod leading;
pub mod neighbourhood;
mod specs;
mod unreadable;
mod update;
mod versions;

pub use admitted::pool_names;
pub use decisions::{Notice, REVERTED, Selection, ShardsOf, Step, check_revision};
pub use kept::{KeptFacts, committed_fact, committed_gateway, committed_listener, pending_facts};
pub use update::{Translated, Update};
pub use versions::Versions;
