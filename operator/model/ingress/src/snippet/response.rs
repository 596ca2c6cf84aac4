//! The headers of a response, after the directives of all blocks around its location.

use super::Snippet;
use crate::headers::HeaderChanges;

/// `add_header`.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct AddedHeader {
    pub(super) name: String,
    pub(super) value: String,
    /// Whether it has `always`.
    pub(super) is_for_errors: bool,
}

pub(crate) struct ResponseHeaders {
    /// The changes of an error.
    pub(crate) of_errors: HeaderChanges,
    /// The changes of another response.
    pub(crate) of_successes: HeaderChanges,
    /// The changes that turn the first result into the second.
    pub(crate) difference: HeaderChanges,
}

impl ResponseHeaders {
    /// `blocks` has the snippets of each block, the outermost first. `first` precedes all their changes.
    pub(crate) fn of(first: HeaderChanges, blocks: &[&[&Snippet]]) -> Self {
        let all = || blocks.iter().flat_map(|snippets| snippets.iter());
        let mut of_errors = first;
        for changes in all()
            .map(|one| &one.hidden)
            .chain(all().map(|one| &one.replaced))
        {
            of_errors.extend(changes);
        }
        let (mut of_successes, mut only_added) = (of_errors.clone(), HeaderChanges::default());
        if let Some(value) = all()
            .rev()
            .find_map(|one| one.expires.as_ref())
            .filter(|value| !value.is_empty())
        {
            of_successes.set("cache-control", value);
        }
        // A block inherits `add_header` only if it has none.
        let innermost = blocks
            .iter()
            .rfind(|snippets| snippets.iter().any(|one| !one.added.is_empty()));
        for header in innermost
            .into_iter()
            .flat_map(|snippets| snippets.iter())
            .flat_map(|one| &one.added)
        {
            of_successes.add(&header.name, &header.value);
            match header.is_for_errors {
                true => of_errors.add(&header.name, &header.value),
                false => only_added.add(&header.name, &header.value),
            }
        }
        Self {
            difference: of_successes.after(&of_errors, &only_added),
            of_errors,
            of_successes,
        }
    }
}
