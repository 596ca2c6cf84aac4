//! A header from an authorizer, and how it combines with the lines that a message has. [pure]

use http::{HeaderMap, HeaderName, HeaderValue};

use crate::headers::is_framing;

/// Source: `envoy.config.core.v3.HeaderValueOption.HeaderAppendAction`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Append,
    AddIfAbsent,
    Replace,
    ReplaceIfPresent,
}

#[derive(Debug)]
pub(crate) struct HeaderChange {
    pub(crate) action: Action,
    pub(crate) name: HeaderName,
    pub(crate) value: HeaderValue,
}

/// What the authorizers of a request change in its response.
#[derive(Debug, Default)]
pub(crate) struct ResponseChanges(pub(crate) Vec<HeaderChange>);

impl HeaderChange {
    /// Whether it has an effect on a message that has or lacks the header.
    pub(crate) fn applies(&self, is_present: bool) -> bool {
        match self.action {
            Action::Append | Action::Replace => true,
            Action::AddIfAbsent => !is_present,
            Action::ReplaceIfPresent => is_present,
        }
    }
}

impl ResponseChanges {
    #[cold]
    pub(crate) fn apply(self, headers: &mut HeaderMap) {
        for change in self.0 {
            if is_framing(&change.name) || !change.applies(headers.contains_key(&change.name)) {
                continue;
            }
            if change.action == Action::Append {
                headers.append(change.name, change.value);
            } else {
                headers.insert(change.name, change.value);
            }
        }
    }
}
