//! What the reader says about a document.

/// A document, or the end of one, cannot be read.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct Error {
    /// Line in the file, from 1.
    pub line: usize,
    /// Cause and fix.
    pub message: String,
    /// Whether the file has exceeded its [`Budget`](crate::Budget). Then no further document can be read.
    pub exceeds_budget: bool,
}

impl Error {
    pub(crate) fn new(line: usize, message: impl Into<String>) -> Self {
        Self {
            line,
            message: message.into(),
            exceeds_budget: false,
        }
    }
}

/// A probable mistake in a document that can be read. The caller decides whether it matters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Remark {
    /// Line in the file, from 1.
    pub line: usize,
    /// Path of the field, such as `spec.rules[0].name`; empty for a remark about the text.
    pub field: String,
    /// The kind of mistake.
    pub cause: Cause,
    /// Cause and fix.
    pub message: String,
}

impl Remark {
    pub(crate) fn about_text(line: usize, message: impl Into<String>) -> Self {
        Self {
            line,
            field: String::new(),
            cause: Cause::Doubtful,
            message: message.into(),
        }
    }
}

/// The kind of a [`Remark`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cause {
    /// A mapping has a key twice, and the last value is used. Contains the earlier value if it is a string.
    Repeated(Option<String>),
    /// JSON cannot express the field, so the value lacks it.
    Invalid,
    /// The meaning is clear, but the author probably meant something else, or kubectl refuses the form.
    Doubtful,
}
