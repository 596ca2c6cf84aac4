//! Parses and decodes the next files on other threads. That is nine tenths of reading a folder.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::num::NonZero;
use std::path::Path;
use std::sync::{Arc, mpsc};
use std::thread;

use api::{Kind, Timestamp};
use operator_objects::manifest::{Budget, Manifest};
use operator_objects::{Decoded, Document, Provenance, Unused, decode};
use serde_json::Value;

use super::parse::parse_with;
use super::{Change, Content, parse};
use crate::digest::Digest;
use crate::records::ObjectRecords;

/// Fewer files are not worth a thread.
const FILES_MIN: usize = 16;
/// Each thread holds up to two files, whose documents need many times the memory of their text.
const THREADS_MAX: usize = 4;
/// A larger file is parsed in its turn, so that only one of them is in memory.
const FILE_BYTES_MAX: usize = 2 * 1024 * 1024;

/// The work for one document that does not depend on the files before it.
#[derive(Debug)]
pub(crate) struct Prepared {
    pub(super) content: Digest,
    pub(super) spec: Digest,
    /// The object, if it gets this provenance. An earlier file with the same object can change that. `None` for an unchanged document.
    pub(super) decoded: Option<(Provenance, Decoded)>,
}

/// By the position of the document in its file.
pub(crate) type PreparedDocuments = BTreeMap<usize, Prepared>;

/// Gives a route its fields again, which [`prepare_text`] has dropped.
pub(super) struct DroppedFields<'t> {
    text: &'t str,
    /// Few files need it: those with a duplicate, or with an object that has moved.
    parsed_again: OnceCell<Manifest>,
}

impl<'t> DroppedFields<'t> {
    pub(super) fn of(text: &'t str) -> Self {
        Self {
            text,
            parsed_again: OnceCell::new(),
        }
    }

    /// `position` is that of the document in its file. A document with fields stays as it is.
    pub(super) fn restore(&self, position: usize, document: &mut Document) {
        if !document.object.is_null() {
            return;
        }
        let parse_again = || parse(self.text, &mut Budget::default());
        if let Ok(whole) = &self.parsed_again.get_or_init(parse_again).documents[position] {
            document.object.clone_from(&whole.object);
        }
    }
}

/// Calls `read` for each change in order, possibly with [`Content::Prepared`] instead of [`Content::Text`]. Without `records`, it only parses.
pub(super) fn prepare_ahead(
    changes: Vec<Change>,
    records: Option<&ObjectRecords>,
    now: Timestamp,
    mut read: impl FnMut(Arc<Path>, Content),
) {
    if changes.len() < FILES_MIN {
        for (path, content) in changes {
            read(path, content);
        }
        return;
    }
    let threads = thread::available_parallelism()
        .map_or(1, NonZero::get)
        .min(THREADS_MAX);
    let mut shares = Vec::from_iter((0..threads).map(|_| Vec::new()));
    for (position, change) in changes.into_iter().enumerate() {
        shares[position % threads].push(change);
    }
    thread::scope(|scope| {
        let results = Vec::from_iter(shares.into_iter().map(|share| {
            let (sender, results) = mpsc::sync_channel(1);
            // Sending fails only after a panic of another thread, which the scope passes on.
            scope.spawn(move || {
                share.into_iter().try_for_each(|(path, content)| {
                    sender
                        .send((path, prepare_file(content, records, now)))
                        .ok()
                })
            });
            results
        }));
        for (path, content) in results.iter().cycle().map_while(|next| next.recv().ok()) {
            read(path, content);
        }
    });
}

fn prepare_file(content: Content, records: Option<&ObjectRecords>, now: Timestamp) -> Content {
    let (manifest, text) = match content {
        Content::Text(text) if text.len() <= FILE_BYTES_MAX => match records {
            Some(records) => return prepare_text(text, records, now),
            None => (parse(&text, &mut Budget::default()), text),
        },
        Content::Parsed(text, manifest) => (manifest, text),
        other => return other,
    };
    let prepared = records.map(|records| prepare_documents(&manifest, records, now));
    Content::Prepared(text, manifest, prepared.unwrap_or_default())
}

/// Prepares each route as soon as it is parsed, and drops its fields. Routes are most of a large
/// folder, and the fields of a whole file would not fit into the CPU's cache.
fn prepare_text(text: String, records: &ObjectRecords, now: Timestamp) -> Content {
    let mut routes = Vec::new();
    let manifest = parse_with(&text, &mut Budget::default(), &mut |document| {
        if Kind::named(&document.group, &document.kind).is_some_and(|kind| kind.route().is_some()) {
            routes.push(prepare_document(document, records, now));
            document.object = Value::Null;
        }
    });
    let mut routes = routes.into_iter();
    let prepared = used_documents(&manifest).filter_map(|(position, document)| {
        let prepared = if document.object.is_null() {
            routes.next()?
        } else {
            prepare_document(document, records, now)
        };
        Some((position, prepared))
    });
    let prepared = prepared.collect();
    Content::Prepared(text, manifest, prepared)
}

pub(super) fn prepare_documents(
    manifest: &Manifest,
    records: &ObjectRecords,
    now: Timestamp,
) -> PreparedDocuments {
    used_documents(manifest)
        .map(|(position, document)| (position, prepare_document(document, records, now)))
        .collect()
}

/// The valid documents of the kinds that Shardway reads, with their positions.
fn used_documents(manifest: &Manifest) -> impl Iterator<Item = (usize, &Document)> {
    let documents = manifest.documents.iter().enumerate();
    documents
        .filter_map(|(position, document)| Some((position, document.as_ref().ok()?)))
        .filter(|(_, document)| Unused::of(&document.group, &document.kind).is_none())
}

fn prepare_document(document: &Document, records: &ObjectRecords, now: Timestamp) -> Prepared {
    let (content, spec) = (
        Digest::of(&document.object),
        Digest::of_spec(&document.object),
    );
    let provenance = records.next_provenance(&document.key(), content, spec, now);
    let decoded = provenance.map(|provenance| {
        let decoded = decode(document, &provenance);
        (provenance, decoded)
    });
    Prepared {
        content,
        spec,
        decoded,
    }
}
