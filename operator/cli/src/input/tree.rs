//! The files of one side.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use anyhow::{Context, bail, ensure};
use operator_objects::manifest::{Budget, Manifest};
use operator_objects::{Document, ManifestError};
use serde_json::Value;
use tempfile::TempDir;

use super::remote::Charts;

/// Largest depth of subfolders.
const DEPTH_MAX: usize = 64;
/// Hidden files are left out, as by kubectl, except those that change what Flux or Argo CD applies.
const HIDDEN_SETTINGS: [&str; 2] = [".sourceignore", ".argocd-source"];

/// Paths in the user's folders, or in a copy of a repository.
pub(super) struct Tree {
    /// The existing paths that the user has named.
    pub(super) paths: Vec<PathBuf>,
    /// The root of their repository.
    pub(super) root: Option<PathBuf>,
    /// Both sides share them.
    pub(super) charts: Rc<Charts>,
    /// The folders whose files may be read.
    bounds: Vec<PathBuf>,
    reads_standard_input: bool,
    copy: Option<TempDir>,
    budget: RefCell<Budget>,
}

/// A manifest, or the output of a renderer.
pub(crate) struct File {
    /// Equal on both sides.
    pub(crate) name: String,
    /// The path for messages.
    pub(crate) shown: String,
    pub(crate) text: String,
    pub(crate) documents: Vec<Result<Document, ManifestError>>,
    pub(crate) role: Role,
    /// Whether it is a part of a rendered repository.
    pub(crate) is_rendered: bool,
}

/// How the text of a [`File`] relates to what is applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    /// It is applied as it is.
    Applied,
    /// It is compared as written, although a renderer can change it or leave it out.
    Template,
    /// Its renderer has failed, so it is not compared.
    Unrendered,
}

impl Tree {
    pub(super) fn in_place(named: &[PathBuf], is_rendered: bool) -> anyhow::Result<Self> {
        let mut paths = Vec::new();
        for path in named.iter().filter(|path| *path != Path::new("-")) {
            fs::metadata(path)
                .with_context(|| format!("read the manifests in {}", path.display()))?;
            // A pipe has no canonical path.
            let target = path.canonicalize().unwrap_or_else(|_| path.clone());
            let written = normalized(&std::path::absolute(path)?);
            if let Some(root) = written.parent().and_then(repository_of) {
                ensure!(
                    is_inside(&target, &root.canonicalize()?),
                    "{} is a link that leaves its repository; pass its target",
                    path.display()
                );
            }
            paths.push(target);
        }
        let mut bounds: Vec<PathBuf> = paths
            .iter()
            .filter_map(|path| repository_of(path))
            .collect();
        let root = bounds.first().cloned();
        // Plain folders can consist of links, as for `kubectl apply`.
        if bounds.is_empty() && !is_rendered {
            bounds.push("/".into());
        }
        bounds.extend(paths.iter().cloned());
        Ok(Self {
            root,
            bounds,
            reads_standard_input: named.iter().any(|path| path == Path::new("-")),
            paths,
            copy: None,
            charts: Rc::default(),
            budget: RefCell::default(),
        })
    }

    /// `paths` are relative to the copy, which can lack them.
    pub(super) fn of_copy(copy: TempDir, paths: &[PathBuf]) -> anyhow::Result<Self> {
        let root = copy.path().canonicalize()?;
        let paths = paths
            .iter()
            .filter_map(|path| root.join(path).canonicalize().ok());
        Ok(Self {
            paths: paths.collect(),
            bounds: vec![root.clone()],
            root: Some(root),
            reads_standard_input: false,
            copy: Some(copy),
            charts: Rc::default(),
            budget: RefCell::default(),
        })
    }

    fn is_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// Whether a path may be read, after all its links.
    pub(super) fn contains(&self, path: &Path) -> bool {
        let Ok(target) = path.canonicalize() else {
            return self.paths.iter().any(|pipe| pipe == path);
        };
        self.bounds.iter().any(|bound| is_inside(&target, bound))
    }

    pub(super) fn ensure_contains(&self, path: &Path) -> anyhow::Result<()> {
        let bound = if self.root.is_some() {
            "the repository"
        } else {
            "the folders that you have passed"
        };
        ensure!(
            self.contains(path),
            "{} is outside {bound}",
            self.shown(path)
        );
        Ok(())
    }

    /// The folder that Flux or Argo CD names by its path in the repository.
    pub(super) fn folder(&self, path: &str) -> Option<PathBuf> {
        let named = self.paths.iter().filter(|_| !self.is_copy());
        named.chain(&self.root).find_map(|root| {
            let folder = root
                .join(path.trim_start_matches('/'))
                .canonicalize()
                .ok()?;
            (folder.is_dir() && folder.starts_with(root) && self.contains(&folder))
                .then_some(folder)
        })
    }

    /// A name that the same file has on the other side.
    pub(super) fn name(&self, path: &Path) -> String {
        let named = self.paths.iter().filter(|_| !self.is_copy());
        let mut starts = named.chain(&self.root);
        text_of(
            starts
                .find_map(|start| path.strip_prefix(start).ok())
                .unwrap_or(path),
        )
    }

    /// The path as the user knows it.
    pub(super) fn shown(&self, path: &Path) -> String {
        if self.is_copy() {
            return self.name(path);
        }
        let current = std::env::current_dir().unwrap_or_default();
        text_of(path.strip_prefix(current).unwrap_or(path))
    }

    /// All files at or below the named paths.
    pub(super) fn files(&self) -> anyhow::Result<BTreeSet<PathBuf>> {
        let mut files = BTreeSet::new();
        for path in &self.paths {
            files.extend(self.files_below(path)?);
        }
        Ok(files)
    }

    /// The files that [`Tree::files`] leaves out.
    pub(super) fn hidden_files(&self) -> anyhow::Result<BTreeSet<PathBuf>> {
        let mut all = BTreeSet::new();
        for path in &self.paths {
            all.extend(self.walk(path, |name| name != ".git")?);
        }
        Ok(&all - &self.files()?)
    }

    /// The hidden files, as far as a program may apply them.
    pub(super) fn hidden_manifests(&self) -> anyhow::Result<BTreeSet<PathBuf>> {
        let hidden = self.hidden_files()?;
        let charts = folders_with(&hidden, &["Chart.yaml"]);
        let has_objects = |file: &Path| {
            self.is_manifest(file)
                && self
                    .text(file)
                    .is_ok_and(|text| text.contains("apiVersion") || text.contains("resources:"))
        };
        let hidden = hidden.into_iter();
        Ok(hidden
            .filter(|file| is_in(file, &charts) || has_objects(file))
            .collect())
    }

    /// The files at or below a path, without hidden ones.
    pub(super) fn files_below(&self, path: &Path) -> anyhow::Result<BTreeSet<PathBuf>> {
        self.walk(path, |name| {
            !name.starts_with('.') || HIDDEN_SETTINGS.iter().any(|own| name.starts_with(own))
        })
    }

    /// Follows symbolic links. One that leaves the tree is listed as a file.
    fn walk(&self, path: &Path, is_listed: fn(&str) -> bool) -> anyhow::Result<BTreeSet<PathBuf>> {
        if !path.is_dir() {
            return Ok([path.to_owned()].into());
        }
        let (mut files, mut seen) = (BTreeSet::new(), BTreeSet::from([path.to_owned()]));
        let mut folders = vec![(path.to_owned(), 0)];
        while let Some((folder, depth)) = folders.pop() {
            let failure = || format!("read the manifests in {}", folder.display());
            ensure!(
                depth <= DEPTH_MAX,
                "{}: more than {DEPTH_MAX} levels deep",
                failure()
            );
            for entry in fs::read_dir(&folder).with_context(failure)? {
                let entry = entry.with_context(failure)?;
                if !is_listed(&entry.file_name().to_string_lossy()) {
                    continue;
                }
                let path = entry.path();
                if path.is_file() || (path.is_symlink() && !self.contains(&path)) {
                    files.insert(path);
                } else if let Ok(below) = path.canonicalize()
                    && below.is_dir()
                    && seen.insert(below.clone())
                {
                    folders.push((below, depth + 1));
                }
            }
        }
        Ok(files)
    }

    /// Whether a file is read as YAML or JSON.
    pub(super) fn is_manifest(&self, path: &Path) -> bool {
        (has_extension(path, &["yaml", "yml", "json"]) && self.contains(path))
            || self.paths.iter().any(|named| named == path)
    }

    pub(super) fn text(&self, path: &Path) -> anyhow::Result<String> {
        self.ensure_contains(path)?;
        let text = fs::File::open(path).and_then(api_yaml::read);
        text.with_context(|| format!("read {}", self.shown(path)))
    }

    /// The fields of a file that configures a tool.
    pub(super) fn settings(&self, path: &Path) -> anyhow::Result<Value> {
        match operator_objects::manifest::parse(&self.text(path)?)
            .into_iter()
            .next()
        {
            None => Ok(Value::Object(Default::default())),
            Some(Ok(document)) => Ok(document.object),
            Some(Err(error)) => match error.fragment {
                Some(fragment) if fragment.object.is_object() => Ok(fragment.object),
                _ => bail!("{}:{}: {}", self.shown(path), error.line, error.message),
            },
        }
    }

    pub(super) fn read(&self, path: &Path) -> anyhow::Result<File> {
        Ok(self.parse(self.name(path), self.shown(path), self.text(path)?))
    }

    pub(super) fn read_standard_input(&self) -> anyhow::Result<Option<File>> {
        if !self.reads_standard_input {
            return Ok(None);
        }
        let text = api_yaml::read(std::io::stdin().lock()).context("read standard input")?;
        Ok(Some(self.parse(".".into(), "stdin".into(), text)))
    }

    pub(super) fn parse(&self, name: String, shown: String, text: String) -> File {
        File {
            documents: Manifest::read(&text, &mut self.budget.borrow_mut()).documents,
            name,
            shown,
            text,
            role: Role::Applied,
            is_rendered: false,
        }
    }
}

impl File {
    /// The documents that identify an object.
    pub(crate) fn objects(&self) -> impl Iterator<Item = &Document> + Clone {
        self.documents.iter().flatten()
    }
}

/// The value of a YAML text, or a list for several documents. Any other text stays a string.
pub(crate) fn parse_settings(text: &str) -> Value {
    let mut budget = api_yaml::Budget::default();
    let documents = api_yaml::split(text).map(|part| {
        let tree = api_yaml::Tree::parse(&part, api_yaml::Scalars::Typed, &mut budget).ok()?;
        let (value, remarks) = tree.value().ok()?;
        let is_complete = tree.rest.is_none() && remarks.is_empty() && !value.is_string();
        is_complete.then_some(value)
    });
    let Some(mut documents) = documents.collect::<Option<Vec<Value>>>() else {
        return text.replace('\r', "").into();
    };
    documents.retain(|document| !document.is_null());
    if documents.len() > 1 {
        documents.into()
    } else {
        documents.pop().unwrap_or_default()
    }
}

/// Resolves `..` without the file system, as Kustomize does.
pub(super) fn normalized(path: &Path) -> PathBuf {
    let mut result = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => _ = result.pop(),
            other => result.push(other),
        }
    }
    result
}

/// The folder `.git` can have a token, so it is outside.
fn is_inside(path: &Path, folder: &Path) -> bool {
    let inner = path.strip_prefix(folder);
    inner.is_ok_and(|inner| !inner.iter().any(|name| name.eq_ignore_ascii_case(".git")))
}

fn repository_of(path: &Path) -> Option<PathBuf> {
    let mut above = path.ancestors().filter(|above| above.is_absolute());
    above
        .find(|above| above.join(".git").exists())
        .map(Into::into)
}

/// Whether a file is for people, so that no program makes manifests from it.
pub(super) fn is_documentation(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    has_extension(
        path,
        &[
            "md", "rst", "adoc", "pdf", "png", "jpg", "jpeg", "gif", "svg", "webp",
        ],
    ) || ["README", "LICENSE", "CODEOWNERS", "OWNERS", "NOTES.txt"]
        .iter()
        .any(|start| name.starts_with(start) && !has_extension(path, &["yaml", "yml", "json"]))
}

/// The folders that have a file with one of these names.
pub(super) fn folders_with(files: &BTreeSet<PathBuf>, names: &[&str]) -> BTreeSet<PathBuf> {
    let named = files
        .iter()
        .filter(|file| names.iter().any(|name| file.ends_with(name)));
    named
        .filter_map(|file| Some(file.parent()?.to_owned()))
        .collect()
}

/// Whether a path is one of the folders, or below one.
pub(super) fn is_in(path: &Path, folders: &BTreeSet<PathBuf>) -> bool {
    path.ancestors().any(|above| folders.contains(above))
}

fn has_extension(path: &Path, extensions: &[&str]) -> bool {
    path.extension()
        .is_some_and(|own| extensions.iter().any(|extension| own == *extension))
}

fn text_of(path: &Path) -> String {
    if path.as_os_str().is_empty() {
        ".".to_owned()
    } else {
        path.to_string_lossy().into_owned()
    }
}
