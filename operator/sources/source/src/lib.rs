//! Reads objects from a folder of manifests, as an alternative to an API server.
//!
//! ```text
//!   folder --file events, scans--> changed files --Folder (pure)--> events, problems
//!                                                     ^ Records: uid, generation, creation time; on disk
//! ```
//!
//! **Invariants**
//! - The cost is proportional to the changes: an unchanged file is not read, an unchanged document is not decoded.
//! - If a file cannot be read or parsed, its objects keep their last good state.
//! - If several files define an object, the one that was read first is in use, also after a restart.
//! - An object is deleted only after its file is missing or empty for a while: editors may remove a file before they write it.
//! - A file is not read while a process writes it.
//! - The uid, generation and creation time of an object survive a restart.
//!
//! It deliberately does not know: relations between objects, except for the placeholders of `shardway up`.

mod digest;
mod dir;
mod folder;
mod placeholders;
mod records;

pub use digest::{content_hash, spec_hash};
pub use dir::{DirSource, Manifests, OpenError, load_folder};
pub use folder::NOT_AN_OBJECT;
pub use placeholders::{
    ADDITIONS_FILE, Additions, EARLIER_ADDITIONS_FILE, EchoBackend, PLACEHOLDER_LABEL,
    ParentReference, placeholder_listeners, placeholder_secret, placeholder_shared_address,
    unattached,
};
pub use records::{ObjectRecord, ObjectRecords, SaveError};
