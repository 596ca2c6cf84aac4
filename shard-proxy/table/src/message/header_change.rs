//! A header from an authorizer, and how it combines with the lines that a message has.

use http::{HeaderName, HeaderValue};

/// Source: `envoy.config.core.v3.HeaderValueOption.HeaderAppendAction`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)] // the names say it
pub enum Action {
    Append,
    AddIfAbsent,
    Replace,
    ReplaceIfPresent,
}

/// One line.
#[derive(Debug, Clone)]
pub struct HeaderChange {
    /// What happens if the message has the header already.
    pub action: Action,
    /// Name.
    pub name: HeaderName,
    /// Value.
    pub value: HeaderValue,
}

impl HeaderChange {
    /// Whether it has an effect on a message that has or lacks the header.
    pub fn applies(&self, is_present: bool) -> bool {
        match self.action {
            Action::Append | Action::Replace => true,
            Action::AddIfAbsent => !is_present,
            Action::ReplaceIfPresent => is_present,
        }
    }
}
