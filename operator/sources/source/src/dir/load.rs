//! Reads a folder once, without watching it.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use api::Timestamp;
use operator_objects::manifest::Budget;
use operator_objects::{Batch, Document, FileLine, Problem};

use super::files::{Listing, read, unreadable};
use crate::folder::{Content, Folder, parse};

/// The folder cannot be listed.
#[derive(Debug, thiserror::Error)]
#[error("read the manifests in {}", folder.display())]
pub struct OpenError {
    folder: PathBuf,
    #[source]
    source: io::Error,
}

impl OpenError {
    pub(super) fn new(folder: &Path, source: io::Error) -> Self {
        Self {
            folder: folder.to_owned(),
            source,
        }
    }
}

/// Manifests that are read once, without an operator.
#[derive(Default)]
pub struct Manifests {
    files: Vec<(Arc<Path>, Content)>,
    skipped: Vec<Problem>,
    budget: Budget,
    /// Files without this text are left out.
    required_text: &'static str,
}

impl Manifests {
    /// Parses only the files that contain a text, such as a rare kind. A large folder takes seconds otherwise.
    pub fn containing(required_text: &'static str) -> Self {
        Self {
            required_text,
            ..Self::default()
        }
    }

    /// Adds a file, or all manifests below a folder. Problems name each file by a path that begins with `path`.
    ///
    /// # Errors
    /// [`OpenError`] if `path` does not exist or cannot be listed.
    pub fn add_path(&mut self, path: &Path) -> Result<(), OpenError> {
        let metadata = fs::metadata(path).map_err(|source| OpenError::new(path, source))?;
        let mut files = vec![(path.to_owned(), metadata.len())];
        if metadata.is_dir() {
            let listing = list(path)?;
            self.files.extend(
                listing.unreadable.into_iter().map(|(folder, problem)| {
                    (path.join(folder).into(), Content::Unreadable(problem))
                }),
            );
            self.skipped
                .extend(listing.skipped.iter().map(|(file, reason)| Problem {
                    origin: Some(FileLine {
                        file: path.join(file),
                        line: 1,
                    }),
                    object: None,
                    message: format!("ignored: {reason}"),
                    is_error: false,
                }));
            files = listing
                .files
                .iter()
                .map(|(file, stamp)| (path.join(file), stamp.size))
                .collect();
        }
        for (file, size) in files {
            self.add(&file, read(&file, size));
        }
        Ok(())
    }

    /// Adds a text as if it were a file of this name.
    pub fn add_text(&mut self, name: &str, text: String) {
        self.add(Path::new(name), Ok(text));
    }

    /// Adds a stream as if it were a file of this name, with the same limit for its size.
    pub fn add_stream(&mut self, name: &str, stream: impl io::Read) {
        self.add(Path::new(name), api_yaml::read(stream));
    }

    fn add(&mut self, path: &Path, text: io::Result<String>) {
        let content = match text {
            Ok(text) if !text.contains(self.required_text) => return,
            Ok(text) => {
                let manifest = parse(&text, &mut self.budget);
                Content::Parsed(text, manifest)
            }
            Err(error) => unreadable(path, &error),
        };
        self.files.push((path.into(), content));
    }

    /// Notes about files in the folders that may be meant as manifests, but are not read.
    pub fn skipped(&self) -> &[Problem] {
        &self.skipped
    }

    /// The documents that can be parsed, as they are written, with their files.
    pub fn documents(&self) -> impl Iterator<Item = (&Path, Document)> {
        self.files.iter().flat_map(|(path, content)| {
            let documents = match content {
                Content::Parsed(_, manifest) => &manifest.documents[..],
                _ => &[],
            };
            documents
                .iter()
                .flatten()
                .map(move |document| (&**path, document.clone()))
        })
    }

    /// The files that cannot be read, or that have a document that cannot be parsed.
    pub fn damaged_files(&self) -> impl Iterator<Item = &Path> {
        let is_damaged = |content: &Content| match content {
            Content::Parsed(_, manifest) => manifest.documents.iter().any(Result::is_err),
            _ => true,
        };
        let damaged = self
            .files
            .iter()
            .filter(move |(_, content)| is_damaged(content));
        damaged.map(|(path, _)| &**path)
    }

    /// The text of each file that can be read.
    pub fn texts(&self) -> impl Iterator<Item = (&Path, &str)> {
        self.files
            .iter()
            .filter_map(|(path, content)| match content {
                Content::Parsed(text, _) => Some((&**path, text.as_str())),
                _ => None,
            })
    }

    /// Validates and decodes the objects. Their generation is 1 and their creation time 0.
    pub fn load(self) -> Batch {
        Folder::default().update(self.files, &|_| false, Timestamp(0))
    }
}

/// [`Manifests::load`] of a folder.
///
/// # Errors
/// [`OpenError`] if the folder cannot be listed.
pub fn load_folder(root: &Path) -> Result<Batch, OpenError> {
    let mut manifests = Manifests::default();
    manifests.add_path(root)?;
    Ok(manifests.load())
}

fn list(root: &Path) -> Result<Listing, OpenError> {
    fs::read_dir(root).map_err(|source| OpenError::new(root, source))?;
    Ok(Listing::of(root))
}
