//! The stages for the console's page.

use std::path::PathBuf;

use perf_testing::Counterpart;

use super::counterparts;
use super::stages::Stages;
use crate::workspace::run;
use crate::{npm, page};

/// Builds the page. It must come before the build of the programs, which embed the page.
pub(super) fn build(stages: &mut Stages) -> Result<(), String> {
    const NAME: &str = "page: build";
    match npm::require_node() {
        Ok(()) => stages.require(NAME, page::build)?,
        Err(reason) => stages.skip(NAME, reason),
    }
    Ok(())
}

/// The stages that need neither a browser nor the programs.
pub(super) fn check(stages: &mut Stages) -> Result<(), String> {
    for (name, script) in [
        ("page: lints", "lint"),
        ("page: types", "check"),
        ("page: unit tests", "test:unit"),
    ] {
        match npm::require_node() {
            Ok(()) => stages.run(name, || run(page::script(script)?))?,
            Err(reason) => stages.skip(name, reason),
        }
    }
    Ok(())
}

/// Installs what the browser tests need, and returns their variables. Without one of these, the tests report that they are skipped.
pub(super) fn variables() -> Vec<(&'static str, PathBuf)> {
    counterparts::variables([
        (Counterpart::Chromium, counterparts::chromium()),
        (Counterpart::Page, page::install()),
    ])
}
