//! The profile `up` inherits from `dev`, but must optimise nothing that delays its first build.

use std::collections::BTreeSet;
use std::fs;

use crate::workspace::root;

/// The packages that a table of the manifest lists with this level of optimisation.
fn packages<'a>(manifest: &'a str, table: &str, level: u8) -> BTreeSet<&'a str> {
    let lines = manifest.lines().skip_while(|line| *line != table).skip(1);
    let entries = lines.take_while(|line| !line.starts_with('['));
    let setting = format!(" = {{ opt-level = {level}");
    let names = entries.filter_map(|line| Some(line.split_once(&setting)?.0));
    names.collect()
}

#[test]
fn the_profile_up_resets_each_package_that_dev_optimises() {
    let manifest = fs::read_to_string(root().join("Cargo.toml")).unwrap();
    let mut optimised = packages(&manifest, "[profile.dev.package]", 1);
    // `up` does not build it.
    optimised.remove("operator-sim");
    assert!(optimised.contains("api"), "{optimised:?}");
    assert_eq!(packages(&manifest, "[profile.up.package]", 0), optimised);
}
