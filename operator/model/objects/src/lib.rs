//! Reads manifests into the objects that the index stores: the work of an API server between `kubectl apply` and a watch.
//!
//! ```text
//!   text --manifest--> Document --schema--> valid, defaulted --decode--> spec::Object
//!                          `-----------------------------------------> spec::Rejected
//! ```
//!
//! **Invariants**
//! - A manifest gives the same object from a folder as from a cluster: the CRDs' own schemas and CEL rules validate and
//!   default it, and unknown fields are errors.
//! - An invalid document is one [`spec::Rejected`] that names the object, the field and the fix. It does not affect others.
//! - An object of a kind that Shardway does not use is not validated.
//! - Only [`decode`] and [`endpoints`] use generated types.
//!
//! [`schema::not_evaluated`] lists the parts of the schemas that are not evaluated.
//!
//! It deliberately does not know: files, clusters, relations between objects.

mod abridge;
mod batch;
pub mod certificate;
pub mod decode;
pub mod endpoints;
mod hint;
pub mod manifest;
pub mod schema;
mod selector;
pub mod spec;
pub mod stored;
mod typed;
mod unread;
mod unused;
pub mod version;

pub use abridge::abridge;
pub use batch::{Batch, FileLine, Problem, controls_text, one_line};
pub use decode::{Decoded, decode, decode_admitted};
pub use hint::hint;
pub use manifest::{Document, ManifestError, Provenance};
pub use unread::Unread;
pub use unused::{Unused, renamed_kind};
