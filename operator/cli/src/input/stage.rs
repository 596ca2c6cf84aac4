//! The folder in which a renderer runs. It gets checked copies, and never the repository itself.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Component, Path, PathBuf};
use std::{fs, io};

use anyhow::{Context, bail, ensure};
use serde_json::Value;

use super::tree::Tree;
use crate::objects::plain;

/// The files of one run. Links can repeat a folder without end.
const FILES_MAX: usize = 100_000;

/// Describes the files of one run. A *place* is an absolute path without `..`, which
/// [`Stage::write`] puts below a temporary folder.
#[derive(Default)]
pub(super) struct Stage {
    /// The files of the repository that the run depends on.
    pub(super) inputs: BTreeSet<PathBuf>,
    /// By the folder of their chart or Kustomization.
    pub(super) omitted: BTreeMap<PathBuf, Omitted>,
    /// The archive of a remote chart for each place.
    pub(super) archives: BTreeMap<PathBuf, PathBuf>,
    /// Why the renderer must not run.
    pub(super) refusal: Option<String>,
    /// Whether the cause of a refusal can hide further inputs. A missing file hides none.
    pub(super) is_incomplete: bool,
    /// The original for each place.
    copies: BTreeMap<PathBuf, PathBuf>,
    /// The checked settings for each place.
    settings: BTreeMap<PathBuf, Value>,
}

/// The parts that need a download or another program, and all that can change their output.
#[derive(Default, Clone)]
pub(super) struct Omitted {
    pub(super) names: BTreeSet<String>,
    pub(super) settings: Vec<Value>,
    pub(super) files: BTreeSet<PathBuf>,
}

impl Stage {
    /// Records that the run depends on a file. A link counts by its name and by its target.
    pub(super) fn depend_on(&mut self, file: &Path, tree: &Tree) -> anyhow::Result<()> {
        tree.ensure_contains(file)?;
        let folder = file.parent().and_then(|folder| folder.canonicalize().ok());
        let own = folder.zip(file.file_name());
        self.inputs
            .extend(own.map(|(folder, name)| folder.join(name)));
        self.inputs.extend(file.canonicalize());
        Ok(())
    }

    pub(super) fn copy(&mut self, file: &Path, place: PathBuf, tree: &Tree) -> anyhow::Result<()> {
        ensure!(self.len() < FILES_MAX, "it has more than {FILES_MAX} files");
        self.depend_on(file, tree)?;
        self.copies.insert(place, file.to_owned());
        Ok(())
    }

    /// Settings are written as JSON, so the renderer cannot read more in them than was checked.
    pub(super) fn add_settings(&mut self, place: PathBuf, settings: Value) {
        self.settings.insert(place, settings);
    }

    /// Adds a file that is data for the renderer, and never its settings.
    pub(super) fn add_text(&mut self, place: PathBuf, text: String) {
        self.settings.insert(place, text.into());
    }

    pub(super) fn len(&self) -> usize {
        self.copies.len() + self.settings.len()
    }

    /// Keeps the first error. The caller goes on, so that [`Stage::inputs`] becomes complete.
    pub(super) fn refuse_on<T>(&mut self, result: anyhow::Result<T>) -> Option<T> {
        let refuse = |error: anyhow::Error| {
            let cause = error.downcast_ref::<io::Error>();
            self.is_incomplete |= cause.is_none_or(|cause| cause.kind() != io::ErrorKind::NotFound);
            self.refusal.get_or_insert(format!("{error:#}"));
        };
        result.map_err(refuse).ok()
    }

    /// Writes plain files: none is a link or is executable.
    pub(super) fn write(&self, scratch: &Path) -> anyhow::Result<()> {
        if let Some(refusal) = &self.refusal {
            bail!("{refusal}");
        }
        let write = |place: &Path, content: &[u8]| -> anyhow::Result<()> {
            let file = below(scratch, place);
            fs::create_dir_all(file.parent().unwrap_or(scratch))?;
            fs::write(file, content).context("write a temporary file")
        };
        for (place, original) in self.copies.iter().chain(&self.archives) {
            write(place, &fs::read(original)?)?;
        }
        // Last, so that no unchecked copy takes their place.
        for (place, settings) in &self.settings {
            write(place, plain(settings).as_bytes())?;
        }
        Ok(())
    }
}

/// The path of a place in the temporary folder.
pub(super) fn below(scratch: &Path, place: &Path) -> PathBuf {
    let names = place.components();
    let names = names.filter(|part| matches!(part, Component::Normal(_)));
    scratch.join(names.collect::<PathBuf>())
}
