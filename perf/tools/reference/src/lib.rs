//! Generates the pages in `docs/reference` for CRD fields, flags, conditions and annotations. The tests compare the pages, and
//! rewrite them with `REWRITE=1`.
//!
//! ```text
//! CRDs of the chart ---------------------------> crds
//! programs --help --> help --------------------> flags
//! Rust sources --> source (items, literals) ---> flags (hidden ones), conditions, annotations
//! `api::condition::Reason` --> cases ----------> conditions
//! all of these, and the chart's schema --------> names, which each release must keep
//! ```
//!
//! **Invariants**
//! - A page depends only on the checkout. All modules are pure; the tests read the files and run the programs.
//! - A name in production code that a page lacks is an error, and so is a documented name that the code does not use.
//!
//! The module [`annotations`] describes the doc comments that it reads.
//!
//! The crate deliberately links none of our crates except `api`: most names are private constants or literals, and only the source text has
//! their comments. So the crate cannot know whether a comment is true, or see a name that the code assembles from arbitrary parts.

#![cfg_attr(test, allow(clippy::unwrap_used))] // a failed unwrap is a failed test

pub mod annotations;
pub mod conditions;
pub mod crds;
pub mod flags;
pub mod help;
mod markdown;
pub mod names;
mod source;

pub use source::{Source, without_test_modules};

/// Fails with one line for each problem, if there are any.
fn ensure_none(problems: &[String]) -> anyhow::Result<()> {
    anyhow::ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}
