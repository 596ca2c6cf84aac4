//! What this machine has of the things that xtask does not install. Each error says what to install.

use std::process::Command;

/// The first version that downloads the toolchain which a module asks for.
const GO_MINOR_MIN: u32 = 21;

pub(crate) fn go() -> Result<(), &'static str> {
    let output = Command::new("go")
        .args(["env", "GOVERSION"])
        .env("GOTOOLCHAIN", "local")
        .output();
    let version = output.map(|output| output.stdout).unwrap_or_default();
    is_supported_go(&String::from_utf8_lossy(&version))
        .then_some(())
        .ok_or("install Go 1.21 or newer")
}

/// Whether a version such as `go1.26.8` or `go1.27rc1` can build our modules.
fn is_supported_go(version: &str) -> bool {
    let minor = version.split_once("go1.").and_then(|(_, rest)| {
        let digits = rest.split(|letter: char| !letter.is_ascii_digit()).next()?;
        digits.parse::<u32>().ok()
    });
    minor.is_some_and(|minor| minor >= GO_MINOR_MIN)
}

/// Whether packages of conda-forge can be installed.
pub(crate) fn conda() -> Result<(), &'static str> {
    perf_conda::is_available()
        .then_some(())
        .ok_or("install micromamba, on Linux for amd64")
}

/// Whether Helm can be downloaded or built.
pub(crate) fn helm() -> Result<(), &'static str> {
    conda()
        .or_else(|_| go())
        .map_err(|_| "for Helm, install micromamba or Go 1.21 or newer")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_go_of_debian_12_and_ubuntu_22_04_is_too_old() {
        for version in ["go1.21.0\n", "go1.26.8", "go1.27rc1", "devel go1.28-0a1b"] {
            assert!(is_supported_go(version), "{version}");
        }
        for version in ["go1.19.8\n", "go1.18.1", "go1.9", "\n", ""] {
            assert!(!is_supported_go(version), "{version}");
        }
    }
}
