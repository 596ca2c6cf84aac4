//! Computes the views of the admin API that the console shows: Gateways, routes and what they use, tenants, and the effects of drafts.
//!
//! ```text
//!   request --> a thread of the admin endpoint --Inspection--> the pipeline's task: copies a bounded part of its objects
//!                 searches, sorts, translates drafts  <--------'
//! ```
//!
//! **Invariants**
//! - The operator keeps no second copy of its objects for views. One inspection reads at most a few thousand, so changes keep flowing.
//! - Each view takes a [`Scope`](api_admin::Scope). An object outside it gives the same result as one that does not exist.
//! - A draft changes nothing, and makes the operator read no Secret.
//!
//! It deliberately does not know: HTTP, users and their rights, the log.

mod advice;
mod attachments;
mod causes;
mod certificates;
mod choices;
mod draft;
mod edits;
mod entries;
mod exposure;
mod findings;
mod frequent;
mod gateways;
mod health;
mod holds;
mod hosts;
mod incidents;
mod inspector;
mod inventory;
mod issuers;
mod marks;
mod migration;
mod outages;
mod picture;
mod plan;
mod problem_counts;
mod receipts;
mod redirects;
mod references;
mod refused_certificates;
mod responses;
mod rollouts;
mod routes;
mod scanners;
mod search;
mod stops;
mod tenants;
mod traffic;

pub use causes::{cut_off_cause, defect_cause, manifest_cause};
pub use draft::Drafts;
pub use edits::add_edits;
pub use entries::{active_gateway, public_ports};
pub use exposure::Exposures;
pub use incidents::{Incidents, Observation, Unsaved};
pub use inspector::{Busy, Inspection, Inspections, Inspector, Objects, Propagated, inspections};
pub use issuers::issuer_finding;
pub use marks::Orphans;
pub use outages::Audience;
pub use problem_counts::{Impact, ProblemClass, ProblemCounts};
pub use receipts::Written;
pub use rollouts::{manifest_at, revision_diff};
pub use search::Search;
