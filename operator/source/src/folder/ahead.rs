//! Parses the next files on another thread. Parsing is about a third of reading a folder.

use std::path::Path;
use std::sync::{Arc, mpsc};

use operator_objects::manifest::Budget;

use super::{Change, Content, parse};

/// Fewer files are not worth a thread.
const FILES_MIN: usize = 16;

/// Calls `read` for each change in order, possibly with [`Content::Parsed`] instead of [`Content::Text`]. At most three files are parsed
/// at a time, because their documents need many times the memory of their text.
pub(super) fn parse_ahead(changes: Vec<Change>, mut read: impl FnMut(Arc<Path>, Content)) {
    if changes.len() < FILES_MIN {
        for (path, content) in changes {
            read(path, content);
        }
        return;
    }
    let (sender, parsed) = mpsc::sync_channel(1);
    std::thread::scope(|scope| {
        scope.spawn(move || {
            let mut changes = changes.into_iter();
            // It fails only if `read` has panicked.
            let _ = changes
                .try_for_each(|(path, content)| sender.send((path, parsed_content(content))).ok());
        });
        for (path, content) in parsed {
            read(path, content);
        }
    });
}

fn parsed_content(content: Content) -> Content {
    match content {
        Content::Text(text) => {
            let manifest = parse(&text, &mut Budget::default());
            Content::Parsed(text, manifest)
        }
        other => other,
    }
}
