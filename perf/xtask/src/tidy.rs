//! Rules about the structure of the checkout that no compiler checks.
#![cfg(test)]
#![allow(clippy::unwrap_used)] // a failed unwrap is a failed test

mod cycles;
mod packages;
mod purity;
mod source;

use std::fs;

use crate::workspace::root;

#[test]
fn every_relative_link_of_the_readme_has_a_target() {
    let text = fs::read_to_string(root().join("README.md")).unwrap();
    for link in text
        .split("](")
        .skip(1)
        .filter_map(|rest| rest.split(')').next())
    {
        if let Some(heading) = link.strip_prefix('#') {
            let is_target = |line: &str| {
                line.starts_with('#') && line.to_lowercase().replace(' ', "-").ends_with(heading)
            };
            assert!(text.lines().any(is_target), "{link}");
        } else if !link.starts_with("http") {
            assert!(root().join(link).exists(), "{link}");
        }
    }
}
