//! The output of a source of objects: events for the index, problems for the user.

use std::borrow::Cow;
use std::path::PathBuf;

use api::ObjectKey;

use crate::Unread;
use crate::spec::Event;

/// Changes since the last batch.
#[derive(Debug, Default)]
pub struct Batch {
    /// For the index, in order.
    pub events: Vec<Event>,
    /// Objects that changed, for the change log.
    pub changed: Vec<ObjectKey>,
    /// Those of them that are new, if the source knows it.
    pub added: Vec<ObjectKey>,
    /// All problems that exist now, not only new ones.
    pub problems: Vec<Problem>,
    /// Objects that may exist, but have not been read.
    pub unread: Unread,
}

/// An error or a note about a manifest or about the source itself.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Problem {
    /// Position in a manifest; `None` if the problem is not in a file.
    pub origin: Option<FileLine>,
    /// The object, if it is known.
    pub object: Option<ObjectKey>,
    /// Cause and fix.
    pub message: String,
    /// True for an error, false for a note, for example about an ignored kind.
    pub is_error: bool,
}

impl Problem {
    /// Its text without the number of the line; `None` if it is in no file.
    pub fn identity(&self) -> Option<String> {
        let file = self.origin.as_ref()?.file.display();
        let rest = Self {
            origin: None,
            ..self.clone()
        };
        Some(format!("{file}: {rest}"))
    }
}

impl std::fmt::Display for Problem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if let Some(origin) = &self.origin {
            write!(f, "{origin}: ")?;
        }
        if let Some(object) = &self.object {
            write!(f, "{}: ", one_line(&object.to_string()))?;
        }
        f.write_str(&one_line(&self.message))
    }
}

/// A position in a manifest.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileLine {
    /// Path relative to the folder of manifests.
    pub file: PathBuf,
    /// Line, from 1.
    pub line: usize,
}

impl std::fmt::Display for FileLine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{}:{}",
            one_line(&self.file.to_string_lossy()),
            self.line
        )
    }
}

/// Replaces each character that [`controls_text`] by a space. Messages quote manifests, which must not add lines or escape sequences to a terminal or a log.
pub fn one_line(text: &str) -> Cow<'_, str> {
    match text.contains(controls_text) {
        true => text.replace(controls_text, " ").into(),
        false => text.into(),
    }
}

/// Control characters, the separators of lines and paragraphs, and the characters that reorder text (Unicode's property Bidi_Control).
pub fn controls_text(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
