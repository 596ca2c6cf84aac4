//! The architectures of a release, and their names in the tools.

use std::fmt;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use anyhow::{Context, bail};

/// An architecture. Images, Debian and the files of a release use the same names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Arch {
    Amd64,
    Arm64,
}

impl Arch {
    pub(crate) const ALL: [Self; 2] = [Self::Amd64, Self::Arm64];

    /// Reads the architecture from the ELF header of a program.
    pub(crate) fn of_program(file: &Path) -> anyhow::Result<Self> {
        let mut header = [0; 20];
        File::open(file)
            .and_then(|mut file| file.read_exact(&mut header))
            .with_context(|| format!("read the program {}", file.display()))?;
        match (&header[..4], &header[18..]) {
            (b"\x7fELF", [62, 0]) => Ok(Self::Amd64),
            (b"\x7fELF", [183, 0]) => Ok(Self::Arm64),
            _ => bail!("{} is not a program for amd64 or arm64", file.display()),
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Amd64 => "amd64",
            Self::Arm64 => "arm64",
        }
    }

    /// Whether this machine runs the programs without an emulator.
    pub(crate) fn is_native(self) -> bool {
        self.cpu() == std::env::consts::ARCH
    }

    pub(crate) fn rust_target(self) -> String {
        format!("{}-unknown-linux-gnu", self.cpu())
    }

    /// Prefix of gcc and binutils, and the name of the folder of libraries.
    pub(crate) fn triplet(self) -> String {
        format!("{}-linux-gnu", self.cpu())
    }

    pub(crate) fn qemu(self) -> String {
        format!("qemu-{}", self.cpu())
    }

    /// Path of the dynamic loader, without the first slash.
    pub(crate) fn loader(self) -> &'static str {
        match self {
            Self::Amd64 => "lib64/ld-linux-x86-64.so.2",
            Self::Arm64 => "lib/ld-linux-aarch64.so.1",
        }
    }

    fn cpu(self) -> &'static str {
        match self {
            Self::Amd64 => "x86_64",
            Self::Arm64 => "aarch64",
        }
    }
}

impl fmt::Display for Arch {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.name())
    }
}
