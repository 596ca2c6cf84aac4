//! Writes the tarball: the programs, and the documents at their paths in the repository, so that links and commands work.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use perf_cluster::oci;
use perf_cluster::tar::Tar;

use crate::arch::Arch;
use crate::programs::Program;
use crate::release::{Release, top_folder};
use crate::{files, notices};

/// The folder of the programs that `shardway up` starts.
pub(crate) const LIBEXEC: &str = "libexec/shardway";
const FILES: [&str; 3] = ["README.md", "LICENSE", "CHANGELOG.md"];
const FOLDERS: [&str; 3] = ["docs", "runbooks", "api/examples"];
/// This folder comes from the packaged chart, which names the images of the release.
const CHART: &str = "helm/shardway";

pub(crate) fn write(
    release: &Release,
    arch: Arch,
    programs: &[Program],
    notices: &str,
) -> anyhow::Result<()> {
    let top = top_folder(arch);
    let mut tar = Tar::modified_at(release.time_secs);
    for Program { name, bytes, .. } in programs {
        // Only `shardway` belongs in the PATH of a user. Under the name `operator`, it is the operator.
        match *name {
            "shardway" => tar.file(&format!("{top}/bin/{name}"), 0o755, bytes)?,
            "operator" => tar.symlink(&format!("{top}/{LIBEXEC}/{name}"), "../../bin/shardway")?,
            _ => tar.file(&format!("{top}/{LIBEXEC}/{name}"), 0o755, bytes)?,
        }
    }
    tar.file(
        &format!("{top}/{}", notices::FILE),
        0o644,
        notices.as_bytes(),
    )?;
    for path in documents(&release.root)? {
        let file = release.root.join(&path);
        let is_script = file.metadata()?.permissions().mode() & 0o100 != 0;
        let mode = if is_script { 0o755 } else { 0o644 };
        tar.file(&format!("{top}/{path}"), mode, &files::read(&file)?)?;
    }
    let chart = tempfile::tempdir()?;
    files::unpack(&release.chart(), chart.path())?;
    for path in files::below(chart.path())? {
        let content = files::read(&chart.path().join(&path))?;
        tar.file(&format!("{top}/helm/{path}"), 0o644, &content)?;
    }
    let compressed = oci::gzip(&tar.finish(), release.gzip_level)?;
    files::write(&release.tarball(arch), compressed)
}

/// The fixed files and folders, and the files that their pages link to, directly or through other pages.
fn documents(root: &Path) -> anyhow::Result<BTreeSet<String>> {
    let mut waiting: Vec<String> = FILES.map(str::to_owned).into();
    for folder in FOLDERS {
        waiting.extend(paths_below(root, folder)?);
    }
    let mut found = BTreeSet::new();
    while let Some(page) = waiting.pop() {
        let file = root.join(&page);
        let is_new = file.exists() && !page.starts_with(CHART) && found.insert(page.clone());
        if !is_new || !page.ends_with(".md") {
            continue;
        }
        for link in links(&page, &files::read_text(&file)?) {
            let is_folder = root.join(&link).is_dir();
            let all = match is_folder {
                true => paths_below(root, &link)?,
                false => vec![link],
            };
            // A reader needs pages and pictures. Source code is included only if a link of the README would otherwise break.
            let (needed, rest): (Vec<_>, Vec<_>) =
                all.into_iter().partition(|path| match is_folder {
                    true => path.ends_with(".md"),
                    false => !path.ends_with(".rs") && !path.ends_with(".go"),
                });
            let would_break = needed.is_empty() && page == "README.md";
            waiting.extend(if would_break { rest } else { needed });
        }
    }
    Ok(found)
}

fn paths_below(root: &Path, folder: &str) -> anyhow::Result<Vec<String>> {
    let paths = files::below(&root.join(folder))?.into_iter();
    // A release has installed the packages of the page.
    let paths = paths.filter(|path| !path.split('/').any(|name| name == "node_modules"));
    Ok(paths.map(|path| format!("{folder}/{path}")).collect())
}

/// The targets of the relative links of a page, as paths from the root. Links that leave the root are left out.
pub(crate) fn links(page: &str, text: &str) -> Vec<String> {
    let targets = ["](", "src=\""]
        .into_iter()
        .flat_map(|start| text.split(start).skip(1));
    let targets = targets.filter_map(|rest| rest.split([')', '#', '"', ' ']).next());
    let relative = targets.filter(|target| !target.is_empty() && !target.contains(':'));
    let resolve = |target: &str| {
        let mut path: Vec<&str> = page.split('/').collect();
        path.pop();
        for part in target.split('/') {
            match part {
                "" | "." => {}
                ".." => path.truncate(path.len().checked_sub(1)?),
                name => path.push(name),
            }
        }
        (!path.is_empty()).then(|| path.join("/"))
    };
    relative.filter_map(resolve).collect()
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a failed unwrap is a failed test
mod tests {
    use super::*;

    #[test]
    fn linked_pages_are_included_and_private_state_is_not() {
        let root = tempfile::tempdir().unwrap();
        let readme = "[a](design/a.md#top) [web](https://a.test/b) [out](../x) [c](code) [d](go)";
        for (path, text) in [
            ("README.md", readme),
            (
                "design/a.md",
                "![](../pictures/b.png) [back](../README.md) [d](../code/main.rs)",
            ),
            ("design/unlinked.md", ""),
            ("pictures/b.png", ""),
            ("code/README.md", ""),
            ("code/main.rs", ""),
            ("code/node_modules/a/README.md", ""),
            ("go/a.go", ""),
            ("docs/reference/a.md", ""),
            ("runbooks/a.md", ""),
            ("api/examples/a/a.yaml", ""),
            ("api/examples/a/.shardway/tls/key.pem", ""),
        ] {
            files::write(&root.path().join(path), text).unwrap();
        }
        let found = Vec::from_iter(documents(root.path()).unwrap());
        assert_eq!(
            found.join(" "),
            "README.md api/examples/a/a.yaml code/README.md design/a.md docs/reference/a.md go/a.go pictures/b.png runbooks/a.md"
        );
    }
}
