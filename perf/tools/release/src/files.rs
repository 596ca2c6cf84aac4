//! Operations on files, with the path in each error.

use std::fs;
use std::path::Path;
use std::process::Command;

use anyhow::Context;
use perf_cluster::run::output;

pub(crate) fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    fs::read(file).with_context(|| format!("read {}", file.display()))
}

pub(crate) fn read_text(file: &Path) -> anyhow::Result<String> {
    Ok(String::from_utf8_lossy(&read(file)?).into_owned())
}

pub(crate) fn write(file: &Path, content: impl AsRef<[u8]>) -> anyhow::Result<()> {
    fs::create_dir_all(file.parent().unwrap_or(file))
        .and_then(|()| fs::write(file, content))
        .with_context(|| format!("write {}", file.display()))
}

/// Creates a folder, or removes its content.
pub(crate) fn empty_folder(folder: &Path) -> anyhow::Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).with_context(|| format!("remove {}", folder.display()))?;
    }
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))
}

/// Sorted relative paths of the files below a folder. Hidden names are left out: `.shardway` contains private keys.
pub(crate) fn below(folder: &Path) -> anyhow::Result<Vec<String>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("list {}", folder.display()))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') {
            continue;
        }
        if entry.file_type()?.is_dir() {
            let inner = below(&entry.path())?;
            paths.extend(inner.iter().map(|path| format!("{name}/{path}")));
        } else {
            paths.push(name);
        }
    }
    paths.sort();
    Ok(paths)
}

/// Unpacks a tar archive, which can be compressed, with the permissions that it records.
pub(crate) fn unpack(archive: &Path, folder: &Path) -> anyhow::Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("create {}", folder.display()))?;
    let mut tar = Command::new("tar");
    output(tar.arg("-xpf").arg(archive).arg("-C").arg(folder)).map(drop)
}
