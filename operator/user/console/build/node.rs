//! Finds out whether this machine can build the page. xtask includes this file too, so that both agree.

use std::process::Command;

/// xtask sets this variable, so that Cargo runs the build script again only after Node.js was installed.
pub(crate) const HAS_NODE: &str = "SHARDWAY_HAS_NODE";

/// The error says what to install.
pub(crate) fn require() -> Result<(), &'static str> {
    let version = |program: &str| {
        let output = Command::new(program).arg("--version").output().ok()?;
        String::from_utf8(output.stdout).ok()
    };
    // Debian has npm in a package of its own.
    if version("node").is_some_and(|text| is_supported(&text)) && version("npm").is_some() {
        return Ok(());
    }
    Err("install Node.js 20.19, or 22.12 or newer, with npm")
}

/// Whether Vite runs with a version such as `v20.19.1`.
fn is_supported(version: &str) -> bool {
    let numbers = version.trim_start_matches('v').split('.');
    let mut numbers = numbers.map_while(|number| number.parse::<u32>().ok());
    matches!(
        numbers.next().zip(numbers.next()),
        Some((20, 19..) | (22, 12..) | (23.., _))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_versions_of_vite_are_supported() {
        for version in ["v20.19.0\n", "v22.12.0", "v24.0.1"] {
            assert!(is_supported(version), "{version}");
        }
        for version in ["v18.19.1", "v20.18.3", "v21.7.3", "v22.11.0", ""] {
            assert!(!is_supported(version), "{version}");
        }
    }
}
