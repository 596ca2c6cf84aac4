//! Creates images for tests: one layer with programs, and with the libraries of this machine.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Context;

use crate::oci;
use crate::run::output;
use crate::tar::Tar;

/// CA certificates of the system. Images have them at the same path.
const AUTHORITIES: &str = "/etc/ssl/certs/ca-certificates.crt";

/// The content of an image.
#[derive(Debug, Clone)]
pub(crate) struct Image {
    /// Names with tags.
    pub(crate) names: Vec<String>,
    /// Programs as (file, path in the image). The first one is the entrypoint.
    pub(crate) programs: Vec<(PathBuf, String)>,
    /// Whether to strip the programs and to add their shared libraries.
    pub(crate) of_rust: bool,
}

impl Image {
    /// An image of a statically linked Go program, in the root folder.
    pub(crate) fn of_go(names: Vec<String>, program: PathBuf) -> Self {
        let name = program.file_name().unwrap_or_default().to_string_lossy();
        let path = format!("/{name}");
        Self {
            names,
            programs: vec![(program, path)],
            of_rust: false,
        }
    }

    /// An image of Rust programs, in `/usr/local/bin`.
    pub(crate) fn of_rust(name: &str, programs: &[PathBuf]) -> Self {
        let programs = programs.iter().map(|program| {
            let file = program.file_name().unwrap_or_default().to_string_lossy();
            (program.clone(), format!("/usr/local/bin/{file}"))
        });
        Self {
            names: vec![name.to_owned()],
            programs: programs.collect(),
            of_rust: true,
        }
    }

    /// The archive. `scratch` is a folder for temporary files.
    ///
    /// # Errors
    /// Returns an error if a program cannot be read or stripped, or if a shared library is missing.
    pub(crate) fn archive(&self, scratch: &Path) -> anyhow::Result<Vec<u8>> {
        let layer = oci::Layer::plain(self.layer(scratch)?)?;
        let (_, entrypoint) = self.programs.first().context("the image has no program")?;
        let image = oci::Image {
            names: self.names.clone(),
            architecture: architecture(),
            entrypoint,
            layers: vec![&layer],
            labels: BTreeMap::new(),
            created: "1970-01-01T00:00:00Z",
        };
        Ok(image.archive()?.bytes)
    }

    fn layer(&self, scratch: &Path) -> anyhow::Result<Tar> {
        let mut tar = oci::system_files()?;
        if let Ok(authorities) = fs::read(AUTHORITIES) {
            tar.file(AUTHORITIES, 0o644, &authorities)?;
        }
        let mut loaded = Vec::new();
        for (program, path) in &self.programs {
            let content = if self.of_rust {
                loaded.extend(libraries(program)?);
                stripped(program, scratch)?
            } else {
                read(program)?
            };
            tar.file(path, 0o755, &content)?;
        }
        loaded.sort();
        loaded.dedup();
        for library in loaded {
            // The path is often a symbolic link. The archive has a file with this name instead.
            tar.file(&library, 0o755, &read(Path::new(&library))?)?;
        }
        Ok(tar)
    }
}

/// A program without symbols, which are most of its size.
fn stripped(program: &Path, scratch: &Path) -> anyhow::Result<Vec<u8>> {
    let file = scratch.join("stripped");
    output(Command::new("strip").arg("-o").arg(&file).arg(program))?;
    let content = read(&file)?;
    fs::remove_file(&file)?;
    Ok(content)
}

/// Paths of a program's shared libraries and of the dynamic loader; none for a static program.
fn libraries(program: &Path) -> anyhow::Result<Vec<String>> {
    let mut ldd = Command::new("ldd");
    let result = ldd.arg(program).output().context("start ldd")?;
    // It ends with an error for some static programs.
    let message = String::from_utf8_lossy(&result.stderr);
    if message.contains("not a dynamic executable") {
        return Ok(Vec::new());
    }
    if !result.status.success() {
        anyhow::bail!("{ldd:?} ended with {}: {message}", result.status);
    }
    parse_ldd(&String::from_utf8_lossy(&result.stdout))
}

/// Paths in the output of `ldd`. A line is `name => path (address)`, or `path (address)` for the loader.
fn parse_ldd(text: &str) -> anyhow::Result<Vec<String>> {
    let mut paths = Vec::new();
    for line in text.lines() {
        if line.contains("not found") {
            anyhow::bail!("missing library: {}", line.trim());
        }
        let place = line.split("=>").last().unwrap_or_default();
        let path = place.split_whitespace().next().unwrap_or_default();
        if path.starts_with('/') {
            paths.push(path.to_owned());
        }
    }
    Ok(paths)
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    fs::read(path).with_context(|| format!("read {}", path.display()))
}

/// The name of this machine's architecture in images.
fn architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn libraries_and_the_loader_are_read_from_the_output_of_ldd() {
        let text = "\tlinux-vdso.so.1 (0x00007ffc)\n\
                    \tlibgcc_s.so.1 => /lib/x86_64-linux-gnu/libgcc_s.so.1 (0x00007f)\n\
                    \t/lib64/ld-linux-x86-64.so.2 (0x00007f)\n";
        assert_eq!(
            parse_ldd(text).unwrap(),
            [
                "/lib/x86_64-linux-gnu/libgcc_s.so.1",
                "/lib64/ld-linux-x86-64.so.2"
            ]
        );
        assert!(parse_ldd("\tlibx.so => not found\n").is_err());
        assert!(parse_ldd("\tstatically linked\n").unwrap().is_empty());
    }

    #[test]
    fn a_static_program_has_no_libraries() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("static");
        // The smallest file that ldd recognises: an ELF header without segments.
        let mut header = vec![0x7f, b'E', b'L', b'F', 2, 1, 1];
        header.resize(64, 0);
        fs::write(&program, header).unwrap();
        assert!(libraries(&program).unwrap().is_empty());
    }

    #[test]
    fn equal_content_gives_equal_archives() {
        let folder = tempfile::tempdir().unwrap();
        let program = folder.path().join("program");
        fs::write(&program, b"content").unwrap();
        let image = Image::of_go(vec!["a:1".into(), "a:2".into()], program);
        let first = image.archive(folder.path()).unwrap();
        assert_eq!(first, image.archive(folder.path()).unwrap());
        let text = String::from_utf8_lossy(&first);
        assert!(text.contains(r#""RepoTags":["a:1","a:2"]"#));
        assert!(text.contains(r#""User":"65532:65532""#));
    }
}
