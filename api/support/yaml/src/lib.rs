//! Reads YAML and JSON files as kubectl does. [pure]
//!
//! ```text
//!   bytes --read--> text --split--> Part --Tree::parse--> Tree --value--> JSON value, remarks
//! ```
//!
//! A library parses the syntax, except that of simple documents, which `shortcut` reads. This crate
//! adds what kubectl does differently from YAML 1.2: encodings, separators, streams of JSON, the types
//! of scalars, and merge keys.
//!
//! **Invariants**
//! - A value is the one that kubectl would send, or there is an [`Error`] or a [`Remark`]. A test of `operator-objects` compares with kubectl.
//! - The limits are checked before an alias is expanded.
//! - Messages are for the author of the file: they contain no names of the library.
//!
//! It deliberately does not know: files, kinds of objects.

mod budget;
mod characters;
mod explain;
mod parse;
mod report;
mod scalar;
mod shortcut;
mod split;
mod syntax;
mod text;
mod tree;
mod value;

pub use budget::{Budget, DEPTH_MAX, NODES_MAX};
pub use report::{Cause, Error, Remark};
pub use scalar::{Scalars, unquoted};
pub use split::{Part, is_blank, split};
pub use text::{BYTES_MAX, check_size, read};
pub use tree::Tree;

#[cfg(test)]
mod tests;
