//! Generates the pages in `docs/reference` for CRD fields, flags, conditions and annotations. The tests compare the pages, and
//! rewrite them with `REWRITE=1`.
//!
//! ```text
//! CRDs of the chart ---------------------------> crds
//! programs --help --> help --------------------> flags
//! Rust sources --> tokens --> source (items) --> flags (hidden ones), conditions, annotations
//! all of these, and the chart's schema --------> names, which each release must keep
//! ```
//!
//! **Invariants**
//! - A page depends only on the checkout. All modules are pure; the tests read the files and run the programs.
//! - A name in production code that a page lacks is an error, and so is a documented name that the code does not use.
//!
//! The modules [`conditions`] and [`annotations`] describe the doc comments that they read.
//!
//! The crate deliberately does not link our other crates: most names are private constants or literals, and only the source text has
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
mod tokens;

pub use source::{Source, without_test_modules};

/// Fails with one line for each problem, if there are any.
fn ensure_none(problems: &[String]) -> anyhow::Result<()> {
    anyhow::ensure!(problems.is_empty(), "{}", problems.join("\n"));
    Ok(())
}
